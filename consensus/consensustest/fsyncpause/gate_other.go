//go:build !linux || !(amd64 || arm64)

package fsyncpause

import "time"

// Gate is a stub on this platform.
type Gate struct{}

// New returns ErrUnsupported.
func New() (*Gate, error) { return nil, ErrUnsupported }

// Args returns nil.
func (*Gate) Args(string, ...string) []string { return nil }

// Ready returns ErrUnsupported.
func (*Gate) Ready() error { return ErrUnsupported }

// Shut does nothing.
func (*Gate) Shut() {}

// ShutFor does nothing.
func (*Gate) ShutFor(int) {}

// Open does nothing.
func (*Gate) Open() {}

// Delay does nothing.
func (*Gate) Delay(time.Duration) {}

// CountSyncs does nothing.
func (*Gate) CountSyncs() {}

// Fail does nothing.
func (*Gate) Fail(string) {}

// Synced returns nil.
func (*Gate) Synced() map[string]int { return nil }

// Waiting returns 0.
func (*Gate) Waiting() int { return 0 }

// Close does nothing.
func (*Gate) Close() {}

// Exec returns ErrUnsupported.
func Exec([]string) error { return ErrUnsupported }

// Bypass returns nothing.
func Bypass(int) string { return "" }
