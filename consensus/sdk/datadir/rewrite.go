package datadir

import (
	"io"
	"os"
)

// Rewritable is a file that Rewrite can make durable.
type Rewritable interface {
	io.ReaderAt
	io.WriterAt
	// Forget drops the clean pages of a range from the page cache.
	Forget(off, n int64) error
}

// File adapts an os.File to Rewritable.
type File struct{ *os.File }

// Forget implements Rewritable.
func (f File) Forget(off, n int64) error { return Forget(f.File, off, n) }

// rewriteWindow is how many bytes Rewrite handles at once. It is a multiple of Linux's
// largest page cache unit, because a partly covered unit is not dropped.
const rewriteWindow = 2 << 20

// Rewrite writes the bytes of a file between two offsets again, as they are, so that the
// next sync makes them durable. A sync alone does not, if an earlier process has failed to
// write them: Linux marks such pages clean and still returns their new content to readers.
//
// Writing to such a page is not enough either. ext4 remembers with it that its block has been
// initialized, which was to happen after the write that failed; after a power cut the block
// reads as zeros. So the page is dropped from the cache before it is written.
func Rewrite(f Rewritable, from, to int64) error {
	if from >= to {
		return nil
	}
	buf := make([]byte, min(rewriteWindow, to-from))
	for at := from; at < to; {
		window := at - at%rewriteWindow
		b := buf[:min(window+rewriteWindow, to)-at]
		if _, err := io.ReadFull(io.NewSectionReader(f, at, int64(len(b))), b); err != nil {
			return err
		}
		if err := f.Forget(window, rewriteWindow); err != nil {
			return err
		}
		if _, err := f.WriteAt(b, at); err != nil {
			return err
		}
		at += int64(len(b))
	}
	return nil
}
