package log

import (
	"errors"
	"io"
	"io/fs"

	"github.com/quorate/quorate/core/log/logfile"
	"github.com/quorate/quorate/core/wal"
	"github.com/quorate/quorate/core/wal/disk"
)

var (
	// ErrOffsetOutOfRange says that the offset asked for lies before Start or after End.
	ErrOffsetOutOfRange = errors.New("offset out of range")
	// ErrFencedEpoch says that the leader epoch of an append is older than the one the
	// log has seen: the caller is no longer the leader. Nothing was written.
	ErrFencedEpoch = errors.New("leader epoch is fenced")
	// ErrNotContiguous says that a follower's batches begin before the log's end, or overlap.
	// Nothing was written.
	ErrNotContiguous = errors.New("batches do not follow the end of the log")
	// ErrFailed says that the disk failed. It is final: the kernel may have dropped
	// what could not be written, so trying again would prove nothing.
	ErrFailed = wal.ErrFailed
	// ErrDamaged is in the error for every file that had been on disk and cannot be used any
	// more, a *CorruptError for instance.
	ErrDamaged = disk.ErrDamaged
	// ErrClosed says that the log was closed or deleted.
	ErrClosed = wal.ErrClosed
	// ErrTopicID says that the directory belongs to another topic of the same name.
	ErrTopicID = errors.New("directory belongs to another topic id")
)

// CorruptError reports damage to data that had been durable.
type CorruptError = logfile.CorruptError

// isClosed tells if err came because files were closed meanwhile.
func isClosed(err error) bool { return errors.Is(err, fs.ErrClosed) }

func isNotExist(err error) bool { return errors.Is(err, fs.ErrNotExist) }

// joinClose closes c and returns both errors.
func joinClose(err error, c io.Closer) error { return errors.Join(err, c.Close()) }
