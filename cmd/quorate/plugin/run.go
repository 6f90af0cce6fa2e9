package plugin

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/plugincatalog"
	"github.com/quorate/quorate/cmd/internal/plugindevserver"
	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/consensus"
)

func newRun() *cobra.Command {
	cfg := plugindevserver.Config{Command: os.Args[0]}
	var flags plugincatalog.Flags
	cmd := &cobra.Command{
		Use:   "run DIR",
		Short: "Run a cluster on a plugin under development, and rebuild it when you save",
		Long: `Run a cluster on a plugin under development. DIR is the directory of its Go main package.
The command builds the plugin, starts three nodes with it in a temporary directory (one if the
backend supports only one), and prints their addresses. When you save a file, it rebuilds
the plugin and restarts the nodes. If the build fails, it shows the errors and the nodes
keep running. Ctrl-C stops everything and removes the directory.`,
		Example: `  quorate plugin new my-raft --replicated && cd my-raft
  quorate plugin run .
  quorate plugin run . --fresh --log-level debug`,
		Args: cli.Arguments(1, 1),
	}
	f := cmd.Flags()
	f.IntVar(&cfg.Nodes, "nodes", 0, "number of nodes; 0: three, or one for a backend with a single replica")
	flags.RegisterSettings(cmd)
	f.StringVar(&cfg.LogLevel, "log-level", "info", "log level of nodes and plugins: debug, info, warn, error")
	f.BoolVar(&cfg.Fresh, "fresh", false, "start every build without data")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := cli.OneOf("log-level", cfg.LogLevel, "debug", "info", "warn", "error"); err != nil {
			return err
		}
		if cfg.Nodes < 0 || cfg.Nodes > 9 {
			return cli.Usagef("--nodes is %d, but must be 0 to 9", cfg.Nodes)
		}
		dir, err := filepath.Abs(args[0]) // so that it is not taken for a name
		if err != nil {
			return err
		}
		launch, err := flags.Single(cmd, []string{dir})
		if err != nil {
			return err
		}
		cfg.Plugin = lab.Section{Args: launch.Args, Env: launch.Env, Options: launch.Options}
		cfg.StartTimeout = launch.StartTimeout
		cfg.Describe = func(ctx context.Context, path string) (plugindevserver.Described, error) {
			return describeBuilt(ctx, launch, path)
		}
		self, err := os.Executable()
		if err != nil {
			return err
		}
		cfg.Dir, cfg.Quorate, cfg.Out = args[0], self, cmd.OutOrStdout()
		ctx, stop := cli.UntilHangup(cmd.Context())
		defer stop()
		return plugindevserver.Run(ctx, cfg)
	}
	return cmd
}

func describeBuilt(ctx context.Context, launch plugincatalog.Launch, path string) (plugindevserver.Described, error) {
	launch.Backend = path
	d, err := plugincatalog.Describe(ctx, launch)
	return plugindevserver.Described{
		Name: d.Name, Version: d.Version, MaxMembers: d.Limits.Members, Topics: d.UnfitForTopics == "",
		OnStore: slices.Contains(d.Capabilities, consensus.CapExternalStore.String()),
	}, cmp.Or(err, d.Refusal)
}
