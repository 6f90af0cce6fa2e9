//go:build !linux

package raftwal

import "os"

// allocate extends f to size bytes, without reserving their space.
func allocate(f *os.File, size int64) error { return f.Truncate(size) }
