package consensus

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/adminclient"
	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/core/node/backup"
)

func newSnapshotSave(nodes *adminclient.Nodes) *cobra.Command {
	var local bool
	out := &output.Flag{}
	cmd := &cobra.Command{
		Use:   "save FILE",
		Short: "Write the cluster's metadata to a file, while the cluster is running",
		Long: `Write the cluster's metadata to a file, while the cluster is running: topics with their
ids and settings, partitions, brokers, users, ACLs and quotas, but not records or committed
offsets. The file includes every change acknowledged before the command started. Keep it
secret: it lets its reader guess passwords. "quorate consensus snapshot restore" puts it back.`,
		Example: `  quorate consensus snapshot save metadata.qa
  quorate consensus snapshot save metadata.qa --local --admin node3:9644`,
		Args: cli.Arguments(1, 1),
	}
	out.Register(cmd)
	cmd.Flags().BoolVar(&local, "local", false, "save the node's local copy, even if the metadata log has no leader")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		address, path := nodes.Addresses[0], "/consensus/snapshot?local=true"
		if !local {
			leader, err := nodes.Leader(cmd.Context())
			if err != nil {
				return fmt.Errorf("%w; use --local to save a node's local copy", err)
			}
			address, path = leader.Address, "/consensus/snapshot"
		}
		if err := saveArchive(cmd.Context(), nodes, address, path, args[0]); err != nil {
			return fmt.Errorf("save %s: %w", args[0], err)
		}
		found, err := backup.Inspect(args[0])
		if err != nil {
			return err
		}
		return out.Show(cmd.OutOrStdout(), found, func(w io.Writer) error {
			_, err := fmt.Fprintf(w, "saved %s: cluster %s as of entry %d of term %d, %d bytes, sha256 %s\n",
				args[0], found.Cluster, found.Index, found.Term, found.Bytes, found.SHA256)
			return err
		})
	}
	return cmd
}

// saveArchive downloads an archive, and replaces file only if all of it has arrived.
func saveArchive(ctx context.Context, nodes *adminclient.Nodes, address, path, file string) error {
	return backup.Replace(file, func(f *os.File) error {
		if err := nodes.Download(ctx, address, path, f); err != nil {
			return err
		}
		if _, err := backup.Inspect(f.Name()); err != nil {
			return fmt.Errorf("the data from %s is incomplete: %w; try again", address, errors.Unwrap(err))
		}
		return nil
	})
}
