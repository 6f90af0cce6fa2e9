package durablefs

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

// Rewrite writes the bytes between two offsets back to the file unchanged, so that the next
// sync makes them durable. A sync alone is not enough if an earlier process failed to
// write them: Linux marks such pages clean and still returns their new content to readers.
//
// Writing to such a page is not enough either. ext4 records in the cached page that its block
// is initialized, although the initialization was to follow the failed write. After a power
// cut, the block reads as zeros. So the page is dropped from the cache before it is written.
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
