package demo

import (
	"cmp"
	"context"
	"os"
	"slices"
	"strings"

	"github.com/charmbracelet/x/term"
	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/plugincatalog"
	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/cmd/lab/netdelay"
	"github.com/quorate/quorate/consensus"
)

// NewCommand returns `quorate demo`.
func NewCommand() *cobra.Command {
	cfg := Config{Describe: describePlugin}
	cmd := &cobra.Command{
		Use:   "demo",
		Short: "Watch a cluster of three nodes survive the faults that you cause",
		Long: `Start three nodes on this machine with a steady load, and show throughput, latency,
leaders and replicas while you kill, pause and cut off nodes, break their links and
disks, or switch the consensus backend. After each command one sentence says what happened.
--rtt and --far put a distance between the nodes. --args, --env and --options apply to every
plugin, but not to the built-in backends.

` + Manual + `

Every acknowledged record is read back. All data is in a temporary directory, which is
removed at the end. Without a terminal, commands are read from standard input, one per
line.`,
		Example: `  quorate demo
  quorate demo --backend hashicorp-raft
  quorate demo --replication etcd-raft
  quorate demo --rtt 2ms --far 40ms
  printf 'kill 2\nrestart 2\n' | quorate demo
  printf 'hang 1\nheal\ncut 1 2\nheal\n' | quorate demo`,
		Args: cli.Arguments(0, 0),
	}
	cmd.Flags().StringVar(&cfg.Backend, "backend", Backends[0], "the consensus backend at the start: "+strings.Join(Backends, ", ")+", or the path of a plugin")
	cmd.Flags().StringVar(&cfg.Replication, "replication", lab.ISR, "what replicates the topic at the start: isr (in-sync replicas), or a backend as in --backend")
	cli.DurationVar(cmd.Flags(), &cfg.Distance.RTT, "rtt", 0, netdelay.RTTUsage)
	cli.DurationVar(cmd.Flags(), &cfg.Distance.Far, "far", 0, netdelay.FarUsage)
	cfg.Flags.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := cfg.Distance.CheckFlags(); err != nil {
			return cli.Usagef("%w", err)
		}
		if err := cfg.Flags.Read(cmd); err != nil {
			return err
		}
		if !cmd.Flags().Changed("backend") {
			cfg.Backend = cmp.Or(cfg.Flags.Chosen(), cfg.Backend)
		}
		self, err := os.Executable()
		if err != nil {
			return err
		}
		cfg.Quorate, cfg.In, cfg.Out = self, cmd.InOrStdin(), cmd.OutOrStdout()
		cfg.Terminal = term.IsTerminal(os.Stdin.Fd()) && term.IsTerminal(os.Stdout.Fd())
		ctx, stop := cli.UntilHangup(cmd.Context())
		defer stop()
		return Run(ctx, cfg)
	}
	return cmd
}

func describePlugin(ctx context.Context, launch plugincatalog.Launch) (Plugin, error) {
	d, err := plugincatalog.Describe(ctx, launch)
	if err == nil && d.Source == plugincatalog.BuiltIn {
		err = cli.Usagef("%s does not replicate; the demo runs on %s, or on a plugin", d.Name, strings.Join(Backends, " or "))
	}
	return Plugin{
		Name: d.Name, Path: d.Source, SHA256: d.SHA256, MaxMembers: d.Limits.Members, UnfitForTopics: d.UnfitForTopics,
		OnStore: slices.Contains(d.Capabilities, consensus.CapExternalStore.String()),
	}, cmp.Or(err, d.Refusal)
}
