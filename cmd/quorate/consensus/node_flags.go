package consensus

import (
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/server"
	"github.com/quorate/quorate/cmd/quorate/offline"
	"github.com/quorate/quorate/configs"
)

// nodeFlags are the flags of commands that work on a stopped node.
type nodeFlags struct {
	config string
	runner offline.Runner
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
	cmd.Flags().DurationVar(&n.runner.Timeout, "timeout", 2*time.Minute, "how long to wait for a majority of the nodes")
	cmd.Flags().DurationVar(&n.runner.Linger, "linger", 5*time.Second, "how long to keep running afterwards, so that the other nodes can finish")
}

func (n *nodeFlags) load(cmd *cobra.Command) (configs.Config, error) {
	return server.LoadConfig(configs.Source{Path: n.config, Env: cli.SettingsEnvironment(), Flags: cmd.Flags()}, cmd.ErrOrStderr())
}
