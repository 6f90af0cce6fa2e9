package consensus

import (
	"errors"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/server"
	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/node/backend"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/node/metadatarecovery"
)

// nodeFlags are the flags of commands that work on a stopped node.
type nodeFlags struct {
	config string
	runner metadatarecovery.Runner
	quiet  bool // lowers the default log level, so that the log does not bury a report
}

func (n *nodeFlags) registerConfig(cmd *cobra.Command, usage string) {
	cmd.Flags().StringVarP(&n.config, "config", "c", "", usage)
	configs.AddFlags(cmd.Flags())
	if !configs.DescribesNode(cli.SettingsEnvironment()) {
		cli.Must(cmd.MarkFlagRequired("config"))
	}
}

func (n *nodeFlags) register(cmd *cobra.Command) {
	n.registerConfig(cmd, "the node's config `file`")
	cli.DurationVar(cmd.Flags(), &n.runner.Timeout, "timeout", 2*time.Minute, "how long to wait for a majority of the nodes")
	cli.DurationVar(cmd.Flags(), &n.runner.Linger, "linger", 5*time.Second, "how long to keep running afterwards, so that the other nodes can finish")
}

// load reads the node's configuration, and completes n.runner.
func (n *nodeFlags) load(cmd *cobra.Command) (configs.Config, error) {
	stderr := cmd.ErrOrStderr()
	cfg, err := server.LoadConfig(configs.Source{Path: n.config, Env: cli.SettingsEnvironment(), Flags: cmd.Flags()}, stderr)
	if err != nil {
		return cfg, err
	}
	if n.quiet && cfg.Log.Level == "info" {
		cfg.Log.Level = "warn"
	}
	n.runner.BuiltIn = server.Backends
	n.runner.Log, err = server.NewLogger(cfg.Log, stderr, server.IsTerminal(stderr))
	return cfg, err
}

// withExitCode attaches an exit code to an error of package metadatarecovery.
func withExitCode(err error) error {
	if _, ok := errors.AsType[*metadatarecovery.RefusedError](err); ok {
		return cli.Exit(consensus.ExitConfig, err)
	}
	if e, ok := errors.AsType[*backend.Error](err); ok {
		return cli.Exit(e.Code, err)
	}
	return err
}
