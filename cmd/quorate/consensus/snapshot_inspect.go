package consensus

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/core/node/snapshotfile"
)

func newSnapshotInspect() *cobra.Command {
	out := &output.Flag{}
	cmd := &cobra.Command{
		Use:     "inspect FILE",
		Short:   "Verify a file written by snapshot save, and show its contents",
		Example: `  quorate consensus snapshot inspect metadata.qa`,
		Args:    cli.Arguments(1, 1),
	}
	out.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		found, err := snapshotfile.InspectFile(args[0])
		if err != nil {
			return err
		}
		return out.Print(cmd.OutOrStdout(), found, []string{"field", "value"}, summaryRows(found))
	}
	return cmd
}

func summaryRows(i snapshotfile.Summary) [][]any {
	rows := [][]any{
		{"cluster", i.Cluster},
		{"written", fmt.Sprintf("%s by node %d, backend %s", i.Created.Format(time.RFC3339), i.Node, i.Backend)},
		{"index", i.Index},
		{"term", i.Term},
	}
	for _, m := range i.Members {
		rows = append(rows, []any{"member", fmt.Sprintf("replica %d of broker %d, %s, %s", m.Replica, m.Broker, m.Address, m.Role)})
	}
	rows = append(rows, []any{"bytes", i.Bytes}, []any{"sha256", i.SHA256})
	for _, kind := range slices.Sorted(maps.Keys(i.Records)) {
		rows = append(rows, []any{"records", fmt.Sprintf("%d %s", i.Records[kind], kind)})
	}
	return rows
}
