package wal

import (
	"errors"

	"github.com/quorate/quorate/core/storage/disk"
)

// VersionError is returned for files that a newer version of Quorate wrote. Nothing was
// changed.
type VersionError = disk.VersionError

var (
	// ErrFailed is returned after a disk error. It is permanent: the kernel may have dropped the data
	// it could not write, so a successful retry would prove nothing.
	ErrFailed = errors.New("log has failed")
	// ErrDamaged is wrapped by every error about a file that was durable and is now unusable.
	ErrDamaged = disk.ErrDamaged
	// ErrClosed is returned after a log was closed or deleted.
	ErrClosed = errors.New("log is closed")
)
