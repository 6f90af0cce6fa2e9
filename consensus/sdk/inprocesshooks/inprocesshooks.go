// Package inprocesshooks describes the surroundings of a backend that shares its process with other code, as in a test.
package inprocesshooks

import (
	"context"
	"log/slog"
	"net"
)

// Environment replaces what a backend otherwise takes from its process. A nil field keeps the behaviour of a plugin.
type Environment struct {
	// Log replaces slog.Default.
	Log *slog.Logger
	// Dial opens the connections to peers.
	Dial func(ctx context.Context, address string) (net.Conn, error)
	// Fatal is called in place of os.Exit when the backend cannot continue. It must not block, and the caller must then
	// stop the backend.
	Fatal func(why error)
}

// Logger returns Log, or else the present slog.Default.
func (e Environment) Logger() *slog.Logger {
	if e.Log == nil {
		return slog.Default()
	}
	return e.Log
}
