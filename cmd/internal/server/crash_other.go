//go:build !linux

package server

import "os"

// crashWithoutReader is a no-op except on Linux.
func crashWithoutReader(*os.File) {}
