// Package metadatarecovery works on the metadata log of a stopped node: it exports the log, recovers it after the loss of
// a majority, and restores it, also on another backend.
//
// The backend and the generation of a node's log come from its data directory, while a restore takes
// its target from the config file. A new log is always generation 0.
//
// No operation deletes the former log. Package restoreplan decides what a restore changes, and core/node/datadir switches
// between logs safely. The package prints nothing: it returns reports and errors.
package metadatarecovery

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/stalediskguard"
	"github.com/quorate/quorate/core/node/backend"
	"github.com/quorate/quorate/core/node/recoverysnapshot"
)

// Runner runs a stopped node's backend without its broker.
type Runner struct {
	Timeout time.Duration // for the whole operation
	Linger  time.Duration // how long the backend keeps running afterwards, so that the other nodes can finish
	// BuiltIn constructs the backends of this executable, which can read their logs without a process.
	BuiltIn map[string]func() consensus.Backend
	Log     *slog.Logger

	existingLog bool // launch opens the cluster's log, so a failure is a reason to leave the backend
	onStore     bool // a store keeps that log
}

// RefusedError is returned when the configuration, the data directory or the given file rules an operation out, so
// that repeating it would fail the same way.
type RefusedError struct{ Err error }

func (e *RefusedError) Error() string { return e.Err.Error() }
func (e *RefusedError) Unwrap() error { return e.Err }

func refused(err error) error { return &RefusedError{err} }

// launch starts a backend, calls f with it, and lingers if f succeeds.
func (o Runner) launch(ctx context.Context, spec host.Spec, log *slog.Logger, f func(context.Context, consensus.Client) error) error {
	launched, err := host.Launch(ctx, spec, log)
	if errors.Is(err, host.ErrLiveStore) {
		return errNeedsPeers
	}
	if err != nil && o.existingLog {
		err = backend.WithWayOut(err, spec, o.onStore)
	}
	if err != nil {
		return backend.Explain(err)
	}
	supervised, stop := context.WithCancel(context.WithoutCancel(ctx))
	ended := make(chan error, 1)
	go func() { ended <- launched.Run(supervised) }()
	waiting, cancel := context.WithTimeout(ctx, o.Timeout)
	defer cancel()
	err = f(waiting, launched)
	if err == nil {
		o.stay(ctx)
	}
	stop()
	return errors.Join(err, backend.Explain(<-ended))
}

// explainLaunch classifies the error of a backend that was launched to check its log.
func explainLaunch(err error) error {
	if errors.Is(err, stalediskguard.ErrRefused) {
		return refused(err)
	}
	return backend.Explain(err)
}

// keepCopy replaces the node's copy of the metadata once a new log is in place. That log has the metadata too, so a
// failure only warns.
func (o Runner) keepCopy(dataDir string, img *metadata.Image) {
	if err := recoverysnapshot.Replace(dataDir, img); err != nil {
		o.Log.Warn("cannot update this node's copy of the metadata; the node does that when it runs", "error", err)
	}
}

func (o Runner) stay(ctx context.Context) {
	timer := time.NewTimer(o.Linger)
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-timer.C:
	}
}
