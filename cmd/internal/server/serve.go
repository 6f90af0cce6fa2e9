// Package server is the serve command and the built-in backends: all that a node's two processes run.
package server

import (
	"context"
	"errors"
	"log/slog"
	"os"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/core/cluster/stalediskguard"
	"github.com/quorate/quorate/core/node"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/core/storage/missingmount"
)

// NewServe returns the serve command. program is how quorate was invoked, for the greeting of --dev.
func NewServe(program string) *cobra.Command {
	var path, format, announce string
	var port uint16
	var dev, watch, unsafeTruncate, takeOver, lowerSecurity, allowUnmounted, inProcess bool
	cmd := &cobra.Command{
		Use:   "serve",
		Short: "Run a node",
		Long: `Run a node.

Its settings come from a config file, the environment and flags, of which the later override
the earlier. A node needs no file if the environment sets a key under node, cluster or
listeners, such as QUORATE_NODE__DATA_DIR for node/data_dir.

For tests, --dev --port 0 takes free ports and a temporary data directory, which is removed
when the node ends. With -o json, a node prints its addresses as one line once it serves.`,
		Example: `  quorate serve --dev
  quorate serve --dev --port 0 -o json
  quorate serve --config configs/examples/cluster/1.yaml`,
		Args: cli.Arguments(0, 0),
	}
	cmd.Flags().StringVarP(&path, "config", "c", "", "the config `file`")
	cmd.Flags().BoolVar(&dev, "dev", false, "a single node on 127.0.0.1:9092 with its data under ./data; no config file needed")
	cmd.Flags().Uint16Var(&port, "port", 9092, "the `port` for clients of --dev; 0 takes free ports, and a temporary directory unless --data-dir is set")
	cmd.Flags().StringVarP(&format, "output", "o", "text", "`format` of the addresses on standard output: text (only with --dev) or json")
	cmd.Flags().BoolVar(&watch, "watch", false, "reload the config file when it changes, as on SIGHUP")
	cmd.Flags().BoolVar(&unsafeTruncate, "unsafe-truncate", false, "truncate a damaged commit log or partition at the damage instead of refusing to start; later records are lost unless another replica has them")
	cmd.Flags().BoolVar(&takeOver, "take-over", false, "let an outdated data directory replace this node's lost one, which ran at another address; records that only that one had are lost")
	cmd.Flags().BoolVar(&lowerSecurity, "lower-security", false, "serve data that was secured although these settings turn off its TLS, logins or ACLs")
	cmd.Flags().BoolVar(&allowUnmounted, "allow-unmounted", false, "begin to use a directory although its disk is not mounted; mounting it later hides the records")
	cmd.Flags().BoolVar(&inProcess, "backend-in-process", false, "run a built-in consensus backend inside the broker, without supervision; for measurements")
	cli.Must(cmd.Flags().MarkHidden("backend-in-process"))
	cmd.Flags().StringVar(&announce, "announce", "", "print this `line` in place of the addresses once the node serves; for the image's start scripts")
	cli.Must(cmd.Flags().MarkHidden("announce"))
	configs.AddFlags(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := cli.MutuallyExclusive(cmd, "config", "dev"); err != nil {
			return err
		}
		if err := cli.OneOf("output", format, "text", "json"); err != nil {
			return err
		}
		src := configs.Source{Path: path, Env: cli.SettingsEnvironment(), Flags: cmd.Flags(), Dev: dev}
		if cmd.Flags().Changed("port") {
			src.Port = &port
		}
		switch {
		case src.Port != nil && !dev:
			return cli.Usagef("--port needs --dev; otherwise set listeners/0/bind")
		case path == "" && !dev && !configs.DescribesNode(src.Env):
			return cli.Usagef("serve needs --config FILE, or --dev for a single node without one, or settings in the environment")
		case path == "" && watch:
			return cli.Usagef("--watch needs --config FILE")
		}
		return asDaemon(cmd, func(d *daemon) error {
			opts := node.Options{UnsafeTruncate: unsafeTruncate, TakeOver: takeOver, LowerSecurity: lowerSecurity, FoundedFile: configs.FoundedFile(src.Env)}
			if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() {
				w := newFileWatch(path)
				go w.run(cmd.Context())
				opts.FileChanged, opts.ReloadsOnChange = w.changed, watch
			}
			cfg, err := LoadConfig(src, d.stderr)
			if err != nil {
				return err
			}
			opts.Reload = func() (configs.Config, error) { return reloadConfig(src) }
			if inProcess {
				newBackend, ok := Backends[cfg.Consensus.Backend]
				if !ok {
					return cli.Usagef("--backend-in-process needs a built-in backend, not %s", cfg.Consensus.Backend)
				}
				opts.InProcess = newBackend()
			}
			return withDataDir(cfg, src, func(cfg configs.Config) error {
				if err := node.CheckMounts(cfg, missingmount.System()); err != nil && !allowUnmounted {
					return cli.Exit(consensus.ExitConfig, err)
				}
				a := &addressPrinter{out: d.stdout, json: format == "json", dev: dev, program: program, dataDir: cfg.Node.DataDir, announce: announce}
				return serve(cmd.Context(), cfg, src, d, opts, a.print)
			})
		})
	}
	return cmd
}

// serve runs a node until it fails or ctx ends.
func serve(ctx context.Context, cfg configs.Config, src configs.Source, d *daemon, opts node.Options, ready func(node.Addresses)) error {
	log, err := d.logger(cfg.Log)
	if err != nil {
		return err
	}
	former, err := datadir.CheckUserAtStart(cfg.Node.DataDir)
	if err != nil {
		return cli.Exit(consensus.ExitConfig, err)
	}
	if former != "" {
		log.Warn("the data directory belongs to another user, who cannot use the files that this node writes", "dir", cfg.Node.DataDir, "owner", former)
	}
	diagnostics, err := DiagnoseBuiltIn(cfg)
	if err != nil {
		return err
	}
	if err := ReportOptions(cfg, src.Path, diagnostics, d.stderr); err != nil {
		return err
	}
	if err := RelaxTimers(); err != nil {
		log.Info("cannot raise the timer slack, so the node will use more CPU under load", "error", err)
	}
	opts.Version, opts.Hangups, opts.DroppedLogLines = cli.Version(), d.hangups, d.stderr.Lost
	opts.BuiltIn = Backends
	opts.Launched = func(spec host.Spec, plugin consensus.Description) { warnUncertified(spec, plugin.Backend, log) }
	var n *node.Node
	opts.Ready = func() { ready(n.Addresses()) }
	for ctx.Err() == nil {
		if n, err = node.New(cfg, opts, log); err == nil {
			err = runNode(ctx, n, src, log)
		}
		again, ok := errors.AsType[*stalediskguard.RestartError](err)
		if !ok {
			return nodeError(err)
		}
		log.Warn("starting again", "reason", again.Reason)
		cfg, opts.Fault = n.Config(), again.Fault
	}
	return nil
}

func runNode(ctx context.Context, n *node.Node, src configs.Source, log *slog.Logger) error {
	if configs.InContainer(src.Env) {
		defer answerProbes(n.Readiness(), log)()
	}
	return n.Run(ctx)
}
