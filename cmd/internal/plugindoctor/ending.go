package plugindoctor

import (
	"context"
	"syscall"
	"time"
)

const (
	// signalWait is how long to wait for a signal to kill a plugin.
	signalWait = 500 * time.Millisecond
	// deathWait is the one second of rule L4 plus slack for busy machines.
	deathWait = 3 * time.Second
)

// signals sends the signals that terminals and systemd send to a whole process group (rule L5).
func (e *examination) signals(context.Context) (Finding, error) {
	for _, s := range []syscall.Signal{syscall.SIGTERM, syscall.SIGINT} {
		e.running.signal(s)
		if e.running.hasEnded(signalWait) {
			return bad(checkSignals, "ignore SIGTERM and SIGINT: the broker calls Stop; end a launcher script with exec", "it exits on %v (%s), before the broker can hand over", s, e.running.state()), nil
		}
	}
	return good(checkSignals, "it survives SIGTERM and SIGINT, which are meant for the broker"), nil
}

// hostDeath closes the pipe, as the system does when a broker dies (rule L4).
func (e *examination) hostDeath(context.Context) (Finding, error) {
	if e.running.hasEnded(0) {
		return Finding{}, nil // already reported
	}
	e.running.closePipe()
	if !e.running.hasEnded(deathWait) {
		return bad(checkHostDeath, "read the descriptor in QUORATE_PLUGIN_HOST_FD until EOF; then stop leading and exit with 0 within a second; a launcher must pass that descriptor on",
			"it keeps running without its broker"), nil
	}
	if code := e.running.raw.Wait(0).ExitCode(); code != 0 {
		return bad(checkHostDeath, "exit with 0: nothing went wrong", "it exits with %s when its broker is gone", e.running.state()), nil
	}
	return good(checkHostDeath, "it exits with 0 when its broker is gone"), nil
}
