package disk

import "io"

// sector is the unit in which a disk fails to read.
const sector = 4 << 10

// Forgiving returns a reader that reads the bad sectors of r as zeros.
func Forgiving(r io.ReaderAt) io.ReaderAt { return forgiving{r} }

type forgiving struct{ io.ReaderAt }

func (f forgiving) ReadAt(p []byte, off int64) (int, error) {
	if n, err := f.ReaderAt.ReadAt(p, off); !IsUnreadable(err) {
		return n, err
	}
	for at := 0; at < len(p); {
		part := p[at:min(len(p), at+sector-int((off+int64(at))%sector))]
		if n, err := f.ReaderAt.ReadAt(part, off+int64(at)); IsUnreadable(err) {
			clear(part)
		} else if err != nil {
			return at + n, err
		}
		at += len(part)
	}
	return len(p), nil
}
