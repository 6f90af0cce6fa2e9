package config

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/cmd/internal/server"
	"github.com/quorate/quorate/core/node"
	"github.com/quorate/quorate/core/node/configs"
)

func newPorts() *cobra.Command {
	var out output.Flag
	cmd := &cobra.Command{
		Use:   "ports [FILE]",
		Short: "List the ports that a node needs open",
		Long: `List the TCP ports that a node needs open: what each is for, who connects to it, and when.

A backend keeps the port that it got in a switch, and the data directory records that. Run the
command on the node to see which ports are in use now; elsewhere it describes a new node.
Nothing is started, and the node may be running.`,
		Example: "  quorate config ports --config configs/examples/cluster/1.yaml",
	}
	out.Register(cmd)
	path := takeFile(cmd, false)
	configs.AddFlags(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		cfg, err := server.LoadConfig(configs.Source{Path: *path, Env: cli.SettingsEnvironment(), Flags: cmd.Flags()}, cmd.ErrOrStderr())
		if err != nil {
			return err
		}
		ports, unusable, err := node.Ports(cfg)
		if err != nil {
			return err
		}
		for _, why := range unusable {
			fmt.Fprintln(cmd.ErrOrStderr(), "warning:", cli.Printable(why.Error()))
		}
		if _, err := os.Stat(cfg.Node.DataDir); errors.Is(err, fs.ErrNotExist) {
			fmt.Fprintln(cmd.ErrOrStderr(), "note: node/data_dir does not exist here, so these are the ports of a new node; a switch changes them")
		}
		var rows [][]any
		for _, p := range ports {
			rows = append(rows, []any{listenOf(p), purposeOf(p), visitorsOf(p), timeOf(p)})
		}
		return out.Print(cmd.OutOrStdout(), ports, []string{"listens at", "for", "open to", "when"}, rows)
	}
	return cmd
}

func listenOf(p node.Port) string {
	if p.Advertise == "" || p.Advertise == p.Listen {
		return p.Listen
	}
	return p.Listen + ", dialled as " + p.Advertise
}

func purposeOf(p node.Port) string {
	return map[string]string{
		"clients":  "the Kafka protocol",
		"admin":    "console, metrics, probes",
		"cluster":  "replication, the controller",
		"metadata": "metadata on " + p.Backend,
		"topics":   "topics on " + p.Backend,
	}[p.Purpose]
}

func visitorsOf(p node.Port) string {
	switch {
	case p.Purpose == "metadata" && p.From == "nodes":
		return "all nodes but observers"
	case p.From == "nodes":
		return "all nodes"
	case p.From == "none":
		return "no other machine"
	}
	return p.From
}

func timeOf(p node.Port) string {
	if p.Retiring {
		return "until the switch from it has ended"
	}
	return map[node.Use]string{
		node.Always:      "always",
		node.AsVoter:     "once this observer is promoted",
		node.AfterSwitch: "from a switch to it",
		node.ForTopics:   "while it has a topic here",
	}[p.Use]
}
