package setup

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/core/parse"
)

// NewInit returns `quorate init`.
func NewInit() *cobra.Command {
	var plan Cluster
	cmd := &cobra.Command{
		Use:   "init DIR [HOST...]",
		Short: "Write the files for a secure cluster: configs, certificates, an administrator",
		Long: `Write the files for a cluster with TLS on every port, users and ACLs:

  DIR/node-N     the config file and certificate of each node
  DIR/admin      the administrator's password, and files for quorate, Java, librdkafka and franz-go
  DIR/authority  the keys that sign certificates; keep them away from the nodes

Each HOST is the name or IP address of a node (default: one on 127.0.0.1). Nodes that share
a host get consecutive ports. DIR must be new or empty.`,
		Example: `  quorate init secure 127.0.0.1 127.0.0.1 127.0.0.1
  quorate init secure kafka1 kafka2 kafka3 --config-dir /etc/quorate --data-dir /var/lib/quorate`,
		Args: cli.Arguments(1, -1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := cli.OneOf("backend", plan.Backend, "etcd-raft", "hashicorp-raft"); err != nil {
				return err
			}
			plan.Dir, plan.Hosts = args[0], splitHosts(args[1:])
			if len(plan.Hosts) == 0 {
				plan.Hosts = []string{"127.0.0.1"}
			}
			if err := plan.Validate(); err != nil {
				return cli.Usagef("%w", err)
			}
			if err := plan.Write(); err != nil {
				return err
			}
			_, err := fmt.Fprint(cmd.OutOrStdout(), stepsAfterInit(plan))
			return err
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&plan.ID, "cluster-id", "quorate", "`name` of the cluster")
	flags.StringVar(&plan.Backend, "backend", "etcd-raft", "consensus `backend`: etcd-raft or hashicorp-raft")
	flags.StringVar(&plan.ConfigDir, "config-dir", "", "`directory` on each host that you will copy the node's files to (default: they stay in DIR)")
	flags.StringVar(&plan.DataDir, "data-dir", "", "`directory` for the data on each host (default: data, next to the config file)")
	cli.RemotePaths(cmd, "config-dir", "data-dir")
	return cli.Keywords(cmd, "backend")
}

// splitHosts accepts commas between hosts, as --bootstrap does.
func splitHosts(args []string) []string {
	hosts := strings.Fields(strings.ToLower(strings.ReplaceAll(parse.Clean(strings.Join(args, " ")), ",", " ")))
	for i, host := range hosts {
		if e, err := parse.Address(host); err == nil && e.Port == parse.NoPort { // checkHost judges the others
			hosts[i] = e.Host
		}
	}
	return hosts
}

func stepsAfterInit(plan Cluster) string {
	var b strings.Builder
	fmt.Fprintf(&b, "Wrote the files for %s to %s. Start each node:\n\n", humanize.Plural(len(plan.Hosts), "node"), plan.Dir)
	for i, host := range plan.Hosts {
		dir, note := filepath.Join(plan.Dir, NodeFolder(i+1)), "on "+host
		if plan.ConfigDir != "" {
			dir, note = plan.ConfigDir, fmt.Sprintf("on %s, after copying %s/* there", host, dir)
		}
		fmt.Fprintf(&b, "  quorate serve --config %s   # %s\n", filepath.Join(dir, "quorate.yaml"), note)
	}
	fmt.Fprintf(&b, "\nThen, as the administrator:\n\n  export QUORATE_PROFILE=%s\n  quorate cluster health --wait\n  quorate user create alice\n",
		filepath.Join(plan.Dir, "admin", "profile.yaml"))
	return b.String()
}
