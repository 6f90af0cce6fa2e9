package log

import (
	"errors"
	"io"
	"io/fs"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/core/storage/wal"
)

var (
	// ErrOffsetOutOfRange is returned for an offset before Start or after End.
	ErrOffsetOutOfRange = errors.New("offset out of range")
	// ErrFencedEpoch is returned for an append from an outdated leader epoch. Nothing was written.
	ErrFencedEpoch = errors.New("leader epoch is fenced")
	// ErrNotContiguous is returned when a follower's batches overlap the log or each other. Nothing
	// was written.
	ErrNotContiguous = errors.New("batches are not contiguous with the end of the log")
	// ErrFailed is returned after a disk error in this log or in the commit log. It is permanent.
	ErrFailed = wal.ErrFailed
	// ErrDamaged is wrapped by every error about a file that was durable and is now unusable, such as
	// a *CorruptError.
	ErrDamaged = disk.ErrDamaged
	// ErrClosed is returned after the log was closed or deleted.
	ErrClosed = wal.ErrClosed
	// ErrTopicID is returned when the directory belongs to another topic of the same name.
	ErrTopicID = errors.New("directory belongs to another topic id")
)

// CorruptError reports damage to data that had been durable.
type CorruptError = logfile.CorruptError

// isClosed reports whether err comes from a file that was closed concurrently.
func isClosed(err error) bool { return errors.Is(err, fs.ErrClosed) }

func isNotExist(err error) bool { return errors.Is(err, fs.ErrNotExist) }

// joinClose closes c and returns both errors.
func joinClose(err error, c io.Closer) error { return errors.Join(err, c.Close()) }
