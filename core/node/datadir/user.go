package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/core/node/outputfile"
)

// CheckUser fails unless this process has the user that the node runs as. Offline commands call it first, because the
// node could not use the files of another user.
func CheckUser(path string) error {
	if owner, _, other := otherUser(path); other {
		return wrongUser(path, owner)
	}
	return nil
}

// CheckUserAtStart is like CheckUser, but lets a node take over a directory where that looks intended. It then returns
// the former owner, for a warning.
func CheckUserAtStart(path string) (former string, err error) {
	owner, used, other := otherUser(path)
	switch {
	case !other, isKafkas(path): // Check refuses that, whoever owns it
		return "", nil
	case os.Geteuid() != 0 && unix.Access(filepath.Join(path, metaFile), unix.R_OK|unix.W_OK) == nil: // the owner has opened it
	case !used && !isServiceAccount(owner.User): // such as a person's empty directory, mounted into a container
	default:
		return "", wrongUser(path, owner)
	}
	return owner.String(), nil
}

// isKafkas reports whether a directory holds the data of Apache Kafka.
func isKafkas(path string) bool {
	found, readErr := readProperties(filepath.Join(path, metaFile))
	_, err := os.Stat(filepath.Join(path, kafkaMetadataLog))
	return readErr == nil && err == nil && found[backendKey] == ""
}

// isServiceAccount reports whether an id is in the range that Linux distributions give to services, or is "nobody".
func isServiceAccount(id int) bool { return id < 1000 || id == 65534 }

// otherUser returns the user that a data directory is meant for, whether a node has used it, and whether that is another
// user than this process has. A directory that cannot be examined is left to the step that opens it.
func otherUser(path string) (owner outputfile.Owner, used, other bool) {
	top, err := os.Stat(path)
	if err != nil || !top.IsDir() || isGroupVolume(top) {
		return owner, false, false
	}
	owner = outputfile.OwnerOf(top)
	meta, err := os.Stat(filepath.Join(path, metaFile))
	if err == nil {
		owner = outputfile.OwnerOf(meta)
	}
	if used = !errors.Is(err, fs.ErrNotExist); !used && os.Geteuid() != 0 {
		return owner, false, false // the permissions decide
	}
	if run, err := os.Lstat(filepath.Join(path, "run")); err == nil && outputfile.OwnerOf(run).User == os.Geteuid() {
		return owner, used, false // the node last ran as this user
	}
	return owner, used, owner.User != os.Geteuid() && !createsFilesOf(path, owner)
}

// isGroupVolume reports whether a directory is opened to one of this process's groups as Kubernetes does it for fsGroup,
// which it repeats for whichever user comes next.
func isGroupVolume(dir fs.FileInfo) bool {
	const opened = fs.ModeSetgid | 0o070
	groups, err := os.Getgroups()
	return err == nil && dir.Mode()&opened == opened && slices.Contains(append(groups, os.Getegid()), outputfile.OwnerOf(dir).Group)
}

// createsFilesOf reports whether new files get this owner anyway, as on network file systems that map users.
func createsFilesOf(dir string, owner outputfile.Owner) bool {
	probe, err := os.CreateTemp(dir, ".probe.*")
	if err != nil {
		return false
	}
	defer os.Remove(probe.Name())
	defer probe.Close()
	info, err := probe.Stat()
	return err == nil && outputfile.OwnerOf(info).User == owner.User
}

func wrongUser(path string, owner outputfile.Owner) error {
	return fmt.Errorf("data directory %s belongs to %s, but this process runs as %s; nothing was changed: run it as the owner (sudo -u '#%d'), or, if the node is to run as this user from now on, run chown -R %d on the directory",
		path, owner, outputfile.Owner{User: os.Geteuid()}, owner.User, os.Geteuid())
}

// createLockForOwner creates a missing lock file as the owner of the data, so that the superuser leaves none of its own.
func createLockForOwner(path string) error {
	if _, used, other := otherUser(path); !used || !other || os.Geteuid() != 0 {
		return nil
	}
	meta, err := os.Stat(filepath.Join(path, metaFile))
	if err != nil {
		return err
	}
	lock, err := os.OpenFile(filepath.Join(path, lockFile), os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o640)
	if errors.Is(err, fs.ErrExist) {
		return nil
	} else if err != nil {
		return err
	}
	return errors.Join(outputfile.Give(lock, meta), lock.Close())
}
