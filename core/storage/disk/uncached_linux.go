//go:build !portable

package disk

import (
	"io"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/consensus/sdk/durablefs"
)

// uncachedBytes is the size of a direct read. The kernel does not read ahead of these.
const uncachedBytes = 256 << 10

// uncachedFile reads with O_DIRECT, through an aligned buffer.
type uncachedFile struct {
	osFile
	buffer []byte
}

func uncached(f osFile) File {
	if f.setFlags(unix.O_DIRECT) != nil {
		return f
	}
	return &uncachedFile{f, make([]byte, uncachedBytes)}
}

func (f osFile) setFlags(flags int) error {
	return f.control("fcntl", func(fd int) error {
		_, err := unix.FcntlInt(uintptr(fd), unix.F_SETFL, flags)
		return err
	})
}

func (f *uncachedFile) ReadAt(p []byte, at int64) (n int, err error) {
	for n < len(p) {
		from := at + int64(n)
		skip, got := int(from%BlockSize), 0
		blocks := f.buffer[:min(len(f.buffer), (skip+len(p)-n+BlockSize-1)&^(BlockSize-1))]
		err := f.control("read", func(fd int) (err error) {
			got, err = unix.Pread(fd, blocks, from-int64(skip))
			return err
		})
		switch {
		case durablefs.RefusesDirect(err) && f.setFlags(0) == nil:
			return f.osFile.ReadAt(p, at)
		case err != nil:
			return n, err
		case got <= skip:
			return n, io.EOF
		}
		n += copy(p[n:], blocks[skip:got])
	}
	return n, nil
}
