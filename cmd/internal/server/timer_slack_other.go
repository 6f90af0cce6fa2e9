//go:build !linux

package server

// RelaxTimers is a no-op except on Linux.
func RelaxTimers() error { return nil }
