package cli

import (
	"errors"

	"github.com/quorate/quorate/core/parse"
)

// ByteSize is a flag for a number of bytes: 1000, 64KiB, 1MiB.
type ByteSize int

// String formats the size with its unit.
func (b *ByteSize) String() string { return parse.FormatSize(int64(*b)) }

// Type names the value in the help.
func (*ByteSize) Type() string { return "bytes" }

// Set parses a size.
func (b *ByteSize) Set(s string) error {
	n, err := parse.Size(s)
	if err != nil {
		return err
	}
	if n < 1 || n > 1<<30 {
		return errors.New("not a size between 1 and 1024MiB (examples: 1000, 16KiB, 1MiB)")
	}
	*b = ByteSize(n)
	return nil
}
