package ring

import (
	"errors"
	"fmt"
)

// Config is the size of a ring.
type Config struct {
	// SegmentBytes is the size of the largest files. Default 256 MiB.
	SegmentBytes int64
	// SizeBytes limits the total size of the files created by Prepare. Commit still creates a file
	// when it needs one, so the caller has to watch Used. Default 1 GiB.
	SizeBytes int64
}

// firstFileBytes is the size of the first file, which takes milliseconds to write and suffices for a quiet
// node.
const firstFileBytes = 4 << 20

// DefaultConfig returns the defaults.
func DefaultConfig() Config { return Config{SegmentBytes: 256 << 20, SizeBytes: 1 << 30} }

// Validate reports all problems with the config.
func (c Config) Validate() error {
	var errs []error
	if c.SegmentBytes < blockSize {
		errs = append(errs, fmt.Errorf("a commit log file must have at least %d bytes, not %d", blockSize, c.SegmentBytes))
	}
	if c.SizeBytes < 2*c.SegmentBytes {
		errs = append(errs, fmt.Errorf("the commit log of %d bytes must have room for two files of %d: one is written while the other is checkpointed", c.SizeBytes, c.SegmentBytes))
	}
	return errors.Join(errs...)
}
