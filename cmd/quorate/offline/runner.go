// Package offline works on the metadata log of a stopped node: it exports the log, imports it into another backend,
// recovers it after the loss of a majority, and restores a backup.
//
// The backend and the generation of a node's log come from its data directory, and only an import takes its target
// from the config file. A new log is always generation 0.
//
// No operation deletes the former log. Package restore decides what a restore changes, and core/node/datadir switches
// between logs safely. Errors carry the exit code of the command.
package offline

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"time"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/server"
	"github.com/quorate/quorate/configs"
	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/node"
	"github.com/quorate/quorate/core/node/backup"
	"github.com/quorate/quorate/core/node/datadir"
)

// Runner runs a stopped node's backend without its broker.
type Runner struct {
	Timeout time.Duration // for the whole operation
	Linger  time.Duration // how long the backend keeps running afterwards, so that the other nodes can finish
}

// Export writes the committed metadata to a file. A majority of the nodes must do this at the same time.
func (o Runner) Export(ctx context.Context, cfg configs.Config, file string, stdout, stderr io.Writer) error {
	log, err := newLogger(cfg, stderr)
	if err != nil {
		return err
	}
	n, err := inspect(ctx, cfg)
	if err != nil {
		return cli.Exit(consensus.ExitConfig, err)
	}
	if n.replica.Observes() {
		return cli.Exit(consensus.ExitConfig, fmt.Errorf("node %d is an observer, and has no metadata log to export: run this on the voters only", cfg.Node.ID))
	}
	dir, err := datadir.OpenExisting(cfg.Node.DataDir, node.Identity(n.cfg))
	if err != nil {
		return cli.Exit(consensus.ExitConfig, err)
	}
	defer dir.Close()
	if next := n.logs.Next; next != nil { // the other nodes may have left this log
		return cli.Exit(consensus.ExitConfig, switchError(cfg.Node.ID, n.logs.Current.Backend, next.Backend))
	}
	spec, byPosition, err := n.currentSpec()
	if err != nil {
		return cli.Exit(consensus.ExitConfig, err)
	}
	return o.launch(ctx, spec, log, func(ctx context.Context, client consensus.Client) error {
		img, err := metadata.Export(ctx, byPosition(client), consensus.Metadata, log)
		if err == nil && img.Switch.Step != metadata.NoSwitch {
			return cli.Exit(consensus.ExitConfig, switchError(cfg.Node.ID, img.Switch.From, img.Switch.To))
		}
		if err == nil {
			err = backup.WriteExport(file, img)
		}
		if err != nil {
			return fmt.Errorf("export: %w", err)
		}
		fmt.Fprintf(stdout, "exported to %s: %s\n", file, backup.Inventory(img))
		return nil
	})
}

func newLogger(cfg configs.Config, stderr io.Writer) (*slog.Logger, error) {
	return server.NewLogger(cfg.Log, stderr, server.IsTerminal(stderr))
}

// quiet lowers the default log level, so that the log does not bury a report.
func quiet(cfg configs.Config) configs.Config {
	if cfg.Log.Level == "info" {
		cfg.Log.Level = "warn"
	}
	return cfg
}

// launch starts a backend, calls f with it, and lingers if f succeeds.
func (o Runner) launch(ctx context.Context, spec host.Spec, log *slog.Logger, f func(context.Context, consensus.Client) error) error {
	backend, err := host.Launch(ctx, spec, log)
	if err != nil {
		return server.WithExitCode(err)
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
	return errors.Join(err, server.WithExitCode(<-ended))
}

func (o Runner) stay(ctx context.Context) {
	timer := time.NewTimer(o.Linger)
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-timer.C:
	}
}
