package consensus

import (
	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
)

func newImport() *cobra.Command {
	var n nodeFlags
	var file string
	var dryRun bool
	cmd := &cobra.Command{
		Use:   "import --config FILE --file EXPORT",
		Short: "Import exported metadata into another backend, on a stopped node",
		Long: `Import a cluster's metadata into the backend that is named in this node's config file.

Set consensus/backend to the new backend in the config file of every node. Then run this
on all of them at the same time, each with the same export: it starts the new backends
without the brokers, and the leader writes the metadata into the new log. Topics keep
their ids and records their offsets. Leader epochs, broker epochs and producer ids continue
far above those of the export, because the partitions' logs may contain later ones. The
former backend's log is kept.

The new log's voters are the nodes that would found a cluster with this config file. A member
that joined later becomes an observer. On an observer the command only checks the partitions,
so run it there first. A running cluster can change backends without an export: change
consensus/backend, and reload the nodes.

When a node starts, it removes partitions from its disk that the metadata does not assign
to it. Therefore an export that lacks a partition on this node's disk is refused, for
example one that is older than the topic. Topics that a consensus backend replicates stay on
it, so an export from before their latest change is refused too.

To put a backup back on the same backend, use "quorate consensus snapshot restore".`,
		Args: cobra.NoArgs,
	}
	n.register(cmd)
	cmd.Flags().StringVarP(&file, "file", "f", "", "the export")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "only show what would be imported")
	cli.Must(cmd.MarkFlagRequired("file"))
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		cfg, err := n.load(cmd)
		if err != nil {
			return err
		}
		return n.runner.Import(cmd.Context(), cfg, file, dryRun, cmd.OutOrStdout(), cmd.ErrOrStderr())
	}
	return cmd
}
