// Package consensus implements `quorate consensus`. Commands for a running cluster go through package adminhttp,
// and those for a stopped node through package metadatarecovery.
package consensus

import (
	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/adminhttp"
	"github.com/quorate/quorate/cmd/internal/cli"
)

// NewCommand returns `quorate consensus`.
func NewCommand() *cobra.Command {
	nodes := &adminhttp.Nodes{}
	cmd := &cobra.Command{
		Use:   "consensus",
		Short: "Show and change the replicas of the metadata log",
		Long: `Show and change the replicas of the metadata log. The commands work with every backend.

They talk to the admin listeners of nodes. The leader makes changes: give its address, or
the addresses of all nodes, and the command finds the leader. Without --admin, it also looks
among the brokers that QUORATE_BOOTSTRAP leads to.`,
	}
	nodes.Register(cmd)
	return cli.Parent(cmd, newStatus(nodes), newTransferLeader(nodes), newAdd(nodes),
		newPromote(nodes), newRemove(nodes), newDemote(nodes), newSetAddress(nodes), newSnapshot(nodes),
		newExport(), newDiff(), newRecover())
}

func newSnapshot(nodes *adminhttp.Nodes) *cobra.Command {
	return cli.Parent(&cobra.Command{Use: "snapshot", Short: "Save the cluster's metadata to a file, inspect such files, and restore them"},
		newSnapshotSave(nodes), newSnapshotInspect(), newSnapshotRestore())
}
