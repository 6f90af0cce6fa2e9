package log

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log/logfile"
)

// goneSuffix ends the name of a directory that is awaiting removal:
// "topic-partition.<32 hex digits>-delete", as in Kafka.
const goneSuffix = "-delete"

// straySuffix marks a directory that was set aside, as in Kafka.
const straySuffix = "-stray"

// maxName is the maximum length of a file name, in bytes.
const maxName = 255

// tagDigits is the length of the hexadecimal tag before a suffix. Its first half is random, and its
// second half is a checksum of everything before it.
const tagDigits = 32

// GoneName returns a unique name that marks a partition directory for removal.
func GoneName(dir string) string { return suffixed(dir, goneSuffix) }

// StrayName returns a unique name for setting aside a partition directory that may still be needed.
// The broker never reads or removes such a directory.
func StrayName(dir string) string { return suffixed(dir, straySuffix) }

// NameBeforeStray returns the name that a directory had before [StrayName]. ok is false for other
// names, and for those that may have been shortened.
func NameBeforeStray(name string) (former string, ok bool) {
	tagged, ok := strings.CutSuffix(name, straySuffix)
	dot := len(tagged) - tagDigits - 1
	if !ok || len(name) >= maxName || dot <= 0 || tagged[dot] != '.' {
		return "", false
	}
	return tagged[:dot], true
}

// suffixed returns a unique name that fits the file system's limit.
func suffixed(dir, suffix string) string {
	var id [tagDigits / 4]byte
	_, _ = rand.Read(id[:]) // never fails (crypto/rand)
	name := filepath.Base(dir)
	name = name[:min(len(name), maxName-1-tagDigits-len(suffix))] + "." + hex.EncodeToString(id[:])
	return filepath.Join(filepath.Dir(dir), name+nameChecksum(name)+suffix)
}

func nameChecksum(name string) string {
	sum := sha256.Sum256([]byte(name))
	return hex.EncodeToString(sum[:tagDigits/4])
}

// Delete closes the log and durably renames its directory, after which a new log may be created in its
// place. [RemoveDeleted] removes the files. Delete also works on a failed or closed log.
func (l *Log) Delete() error {
	if err := l.Discard(); err != nil {
		return err
	}
	return l.dir.fsys.SyncDir(filepath.Dir(l.dir.path))
}

// Discard is like Delete, but a power cut may restore the log until the caller syncs the parent
// directory.
func (l *Log) Discard() error { return l.DiscardAs(GoneName(l.dir.path)) }

// DiscardAs is like Discard, with a name from [GoneName] that the caller can pass to [RemoveGone].
func (l *Log) DiscardAs(gone string) error {
	defer l.compaction.shut()()
	return l.exclusively(func(maintainer) error {
		l.journal.drain()
		var err error
		if !l.health.closed.Swap(true) {
			err = closeAll(l.pub.view.Load().segments)
			l.journal.detach()
		}
		if rerr := l.dir.fsys.Rename(l.dir.path, gone); rerr != nil && !isNotExist(rerr) {
			return errors.Join(err, rerr)
		}
		l.journal.drop()
		return err
	})
}

// RemoveDeleted removes the files of deleted logs in dataDir, including those left by a crash. It
// stops early, without an error, when ctx ends.
func RemoveDeleted(ctx context.Context, fsys disk.FS, dataDir string) error {
	names, err := fsys.ReadDir(dataDir)
	if err != nil {
		return err
	}
	for _, name := range names {
		if isGone(name) && ctx.Err() == nil {
			err = errors.Join(err, RemoveGone(fsys, filepath.Join(dataDir, name)))
		}
	}
	return err
}

// RemoveGone removes the directory of a deleted log. If the operator has put files there, it removes only
// the log's own and sets the directory aside. A symbolic link is set aside and not followed.
func RemoveGone(fsys disk.FS, dir string) error {
	aside := strings.TrimSuffix(dir, goneSuffix) + straySuffix
	if IsSymlink(dir) {
		return fsys.Rename(dir, aside)
	}
	names, err := fsys.ReadDir(dir)
	if isNotExist(err) {
		return nil
	}
	if err != nil {
		return err
	}
	all := len(names)
	own := slices.DeleteFunc(names, func(name string) bool { return !logfile.IsOwn(name) })
	if len(own) == all {
		return fsys.RemoveAll(dir)
	}
	for _, name := range own {
		if err := fsys.Remove(filepath.Join(dir, name)); err != nil {
			return err
		}
	}
	return fsys.Rename(dir, aside)
}

// IsSymlink reports whether path is a symbolic link. It bypasses disk.FS, because simulated file systems
// have no links.
func IsSymlink(path string) bool {
	info, err := os.Lstat(path)
	return err == nil && info.Mode()&fs.ModeSymlink != 0
}

// isGone reports whether GoneName made a name. The checksum tells it from an operator's name of the
// same form.
func isGone(name string) bool {
	tagged, ok := strings.CutSuffix(name, goneSuffix)
	at := len(tagged) - tagDigits/2
	return ok && at > 0 && tagged[at:] == nameChecksum(tagged[:at])
}
