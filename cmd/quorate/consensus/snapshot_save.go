package consensus

import (
	"bytes"
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/adminhttp"
	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/core/node/outputfile"
	"github.com/quorate/quorate/core/node/snapshotfile"
)

func newSnapshotSave(nodes *adminhttp.Nodes) *cobra.Command {
	var local bool
	out := &output.Flag{}
	cmd := &cobra.Command{
		Use:   "save FILE",
		Short: "Write the cluster's metadata to a file, while the cluster is running",
		Long: `Write the cluster's metadata to a file, while the cluster is running: topics with their
ids and settings, partitions, brokers, users, ACLs and quotas, but not records or committed
offsets. The file includes every change acknowledged before the command started. Keep it
secret: it lets its reader guess passwords. "quorate consensus snapshot restore" puts it back.

FILE may be a pipe, or - for standard output. Nothing is written unless the snapshot is complete.`,
		Example: `  quorate consensus snapshot save metadata.qa
  quorate consensus snapshot save metadata.qa --local --admin node3:9644`,
		Args: cli.Arguments(1, 1),
	}
	out.Register(cmd)
	cmd.Flags().BoolVar(&local, "local", false, "save the node's local copy, even if the metadata log has no leader")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		file, messages, err := cli.OutputFile(cmd, args[0], outputfile.Secret)
		if err != nil {
			return err
		}
		content, err := download(cmd.Context(), nodes, local)
		if err != nil {
			return err
		}
		found, err := snapshotfile.Inspect(args[0], content)
		if err != nil {
			return fmt.Errorf("the node's snapshot was not saved to %w; try again", err)
		}
		if err := file.Write(cmd.Context(), content); err != nil {
			return err
		}
		return out.Show(messages, found, func(w io.Writer) error {
			_, err := fmt.Fprintf(w, "saved %s: cluster %s as of entry %d of term %d, %d bytes, sha256 %s\n",
				args[0], found.Cluster, found.Index, found.Term, found.Bytes, found.SHA256)
			return err
		})
	}
	return cmd
}

// download returns the leader's archive, or that of the first node. It is smaller than the image that verifying it builds,
// so it is kept in memory.
func download(ctx context.Context, nodes *adminhttp.Nodes, local bool) ([]byte, error) {
	address, err := nodes.First()
	if err != nil {
		return nil, err
	}
	path := "/consensus/snapshot?local=true"
	if !local {
		leader, err := nodes.Leader(ctx)
		if err != nil {
			return nil, fmt.Errorf("%w; use --local to save a node's local copy", err)
		}
		address, path = leader.Address, "/consensus/snapshot"
	}
	var content bytes.Buffer
	if err := nodes.Download(ctx, address, path, &content); err != nil {
		return nil, fmt.Errorf("download the snapshot: %w", err)
	}
	return content.Bytes(), nil
}
