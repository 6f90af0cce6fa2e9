package log

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"path/filepath"
	"strings"

	"github.com/quorate/quorate/core/log/logfile"
	"github.com/quorate/quorate/core/wal/disk"
)

// goneSuffix ends the name of a directory that is awaiting removal:
// "topic-partition.<32 hex digits>-delete", as in Kafka.
const goneSuffix = "-delete"

// straySuffix marks a directory that was set aside, as in Kafka.
const straySuffix = "-stray"

// maxName is the maximum length of a file name, in bytes.
const maxName = 255

// GoneName returns a unique name that marks a partition directory for removal.
func GoneName(dir string) string { return suffixed(dir, goneSuffix) }

// StrayName returns a unique name for setting aside a partition directory that may still be needed.
// The broker never reads or removes such a directory.
func StrayName(dir string) string { return suffixed(dir, straySuffix) }

// suffixed returns a unique name that fits the file system's limit.
func suffixed(dir, suffix string) string {
	var id [16]byte
	_, _ = rand.Read(id[:]) // never fails (crypto/rand)
	end := "." + hex.EncodeToString(id[:]) + suffix
	name := filepath.Base(dir)
	return filepath.Join(filepath.Dir(dir), name[:min(len(name), maxName-len(end))]+end)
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
func (l *Log) Discard() error {
	defer l.compaction.shut()()
	return l.exclusively(func(maintainer) error {
		var err error
		if !l.health.closed.Swap(true) {
			err = closeAll(l.pub.view.Load().segments)
			l.journal.detach()
		}
		if rerr := l.dir.fsys.Rename(l.dir.path, GoneName(l.dir.path)); rerr != nil && !isNotExist(rerr) {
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
			err = errors.Join(err, fsys.RemoveAll(filepath.Join(dataDir, name)))
		}
	}
	return err
}

// isGone reports whether a directory is marked for removal. Earlier versions used the second suffix.
func isGone(name string) bool {
	return strings.HasSuffix(name, goneSuffix) && strings.Contains(name, ".") || strings.HasSuffix(name, logfile.DeletedSuffix)
}
