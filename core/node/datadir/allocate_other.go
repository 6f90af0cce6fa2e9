//go:build !linux || portable

package datadir

import "os"

// allocate makes an empty file occupy size bytes of the disk.
func allocate(f *os.File, size int64) error {
	_, err := f.Write(make([]byte, size))
	return bare(err)
}
