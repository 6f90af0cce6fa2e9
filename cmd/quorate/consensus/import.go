package consensus

import (
	"cmp"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/node/offline"
	"github.com/quorate/quorate/core/view/phrase"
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

When a node starts, it sets aside the partitions that the metadata does not assign
to it. Therefore an export that lacks a partition on this node's disk is refused, for
example one that is older than the topic. Topics that a consensus backend replicates stay on
it, so an export from before their latest change is refused too.

To put a backup back on the same backend, use "quorate consensus snapshot restore".`,
		Args: cobra.NoArgs,
	}
	n.register(cmd)
	cmd.Flags().StringVarP(&file, "file", "f", "", "the `file` with the export, or - for standard input")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "only show what would be imported")
	cli.Must(cmd.MarkFlagRequired("file"))
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		cfg, err := n.load(cmd)
		if err != nil {
			return err
		}
		var unwritten error // must not stop the backend, which the other nodes may still need
		err = n.runner.Import(cmd.Context(), cfg, file, dryRun, func(r offline.ImportReport) {
			_, unwritten = io.WriteString(cmd.OutOrStdout(), importText(cfg, r, dryRun))
		})
		return cmp.Or(withExitCode(err), unwritten)
	}
	return cmd
}

// importText says what an import did, or would do.
func importText(cfg configs.Config, r offline.ImportReport, dryRun bool) (text string) {
	id, backend := cfg.Node.ID, cfg.Consensus.Backend
	switch {
	case r.Outcome == offline.StaysObserver:
		return fmt.Sprintf("node %d is an observer and needs no import; the export has all its partitions\n", id)
	case r.Outcome == offline.BecomesObserver:
		becomes := "is now"
		if dryRun {
			becomes = "would become"
		}
		return fmt.Sprintf("node %d is not in its own consensus/peers, so it %s an observer; quorate consensus promote makes it a voter again\n"+
			"if the other nodes name it as a voter of the new log, list it there instead, and import again on all of them\n", id, becomes)
	case r.Outcome == offline.AlreadyImported && dryRun:
		text = fmt.Sprintf("node %d already uses %s and has this metadata, so nothing would be imported\n", id, backend)
	case r.Outcome == offline.AlreadyImported:
		text = fmt.Sprintf("%s already has this metadata: %s\n", backend, r.Inventory)
	case dryRun:
		text = fmt.Sprintf("would import into %s: %s\n", backend, r.Inventory)
	default:
		text = fmt.Sprintf("imported into %s: %s\n", backend, r.Inventory)
	}
	if len(r.Voters) > 1 {
		text += fmt.Sprintf("the new log's voters are nodes %s; each of them must import, and name the same nodes\n", phrase.IDs(r.Voters))
	}
	return text
}
