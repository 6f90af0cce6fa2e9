//go:build !linux

package host

// withTimerSlack calls start. Only Linux has timer slack.
func withTimerSlack(start func()) { start() }
