//go:build !linux

package main

import "os"

// crashWithoutReader is a no-op except on Linux.
func crashWithoutReader(*os.File) {}
