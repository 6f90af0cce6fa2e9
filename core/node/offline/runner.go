// Package offline works on the metadata log of a stopped node: it exports the log, imports it into another backend,
// recovers it after the loss of a majority, and restores a backup.
//
// The backend and the generation of a node's log come from its data directory, and only an import takes its target
// from the config file. A new log is always generation 0.
//
// No operation deletes the former log. Package restoreplan decides what a restore changes, and core/node/datadir switches
// between logs safely. The package prints nothing: it returns reports and errors.
package offline

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/core/cluster/identity"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/node"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/core/node/metafile"
	"github.com/quorate/quorate/core/node/outfile"
)

// Runner runs a stopped node's backend without its broker.
type Runner struct {
	Timeout time.Duration // for the whole operation
	Linger  time.Duration // how long the backend keeps running afterwards, so that the other nodes can finish
	// BuiltIn constructs the backends of this executable, which can read their logs without a process.
	BuiltIn map[string]func() consensus.Backend
	Log     *slog.Logger
}

// RefusedError is returned when the configuration, the data directory or the given file rules an operation out, so
// that repeating it would fail the same way.
type RefusedError struct{ Err error }

func (e *RefusedError) Error() string { return e.Err.Error() }
func (e *RefusedError) Unwrap() error { return e.Err }

func refused(err error) error { return &RefusedError{err} }

// Export writes the committed metadata to a file. A majority of the nodes must do this at the same time.
// It calls done with a summary of the metadata as soon as the file is written, and then lingers.
func (o Runner) Export(ctx context.Context, cfg configs.Config, file *outfile.File, done func(inventory string)) error {
	n, err := o.inspect(ctx, cfg)
	if err != nil {
		return refused(err)
	}
	if n.replica.Observes() {
		return refused(fmt.Errorf("node %d is an observer, and has no metadata log to export: run this on the voters only", cfg.Node.ID))
	}
	dir, err := datadir.OpenExisting(cfg.Node.DataDir, node.Identity(n.cfg))
	if err != nil {
		return refused(err)
	}
	defer dir.Close()
	if next := n.logs.Next; next != nil { // the other nodes may have left this log
		return refused(switchError(cfg.Node.ID, n.logs.Current.Backend, next.Backend))
	}
	moved, err := identity.HasMoved(dir.Path, cfg.Cluster.Advertise)
	if err != nil {
		return err
	}
	if moved {
		return refused(fmt.Errorf("node %d has not run at %s yet, and its backend would dial the former addresses: start the moved cluster once; if this is a copy, run quorate consensus snapshot save against the original", cfg.Node.ID, cfg.Cluster.Advertise))
	}
	spec, byPosition, err := n.currentSpec()
	if err != nil {
		return refused(err)
	}
	return o.launch(ctx, spec, o.Log, func(ctx context.Context, client consensus.Client) error {
		img, err := metadata.Export(ctx, byPosition(client), consensus.Metadata, o.Log)
		if err == nil && img.Switch.Step != metadata.NoSwitch {
			return refused(switchError(cfg.Node.ID, img.Switch.From, img.Switch.To))
		}
		if err == nil {
			err = metafile.WriteExport(ctx, file, img)
		}
		if err != nil {
			return fmt.Errorf("export: %w", err)
		}
		done(metafile.Inventory(img))
		return nil
	})
}

// launch starts a backend, calls f with it, and lingers if f succeeds.
func (o Runner) launch(ctx context.Context, spec host.Spec, log *slog.Logger, f func(context.Context, consensus.Client) error) error {
	backend, err := host.Launch(ctx, spec, log)
	if errors.Is(err, host.ErrLiveStore) {
		return errNeedsPeers
	}
	if err != nil {
		return node.ExplainBackend(err)
	}
	supervised, stop := context.WithCancel(context.WithoutCancel(ctx))
	ended := make(chan error, 1)
	go func() { ended <- backend.Run(supervised) }()
	waiting, cancel := context.WithTimeout(ctx, o.Timeout)
	defer cancel()
	err = f(waiting, backend)
	if err == nil {
		o.stay(ctx)
	}
	stop()
	return errors.Join(err, node.ExplainBackend(<-ended))
}

func (o Runner) stay(ctx context.Context) {
	timer := time.NewTimer(o.Linger)
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-timer.C:
	}
}
