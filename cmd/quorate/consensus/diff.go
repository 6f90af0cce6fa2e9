package consensus

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/node/snapshotfile"
)

// metadataDiff is what `consensus diff` shows.
type metadataDiff struct {
	A           side                  `json:"a"`
	B           side                  `json:"b"`
	Same        bool                  `json:"same"`
	Differences []metadata.Difference `json:"differences"`
}

// side is one of the two files.
type side struct {
	File  string `json:"file"`
	Index uint64 `json:"index"`
	Term  uint64 `json:"term"`
}

func newDiff() *cobra.Command {
	out := &output.Flag{}
	cmd := &cobra.Command{
		Use:   "diff A B",
		Short: "Compare the metadata in two files",
		Long: `Compare the metadata in two files that "quorate consensus export" or "quorate consensus
snapshot save" wrote: brokers, topics with their ids, partitions with their replicas,
leaders and epochs, settings, and the next producer, broker and replica ids. Their
positions in the log are shown but not compared. Offsets of consumer groups are not
metadata; they are stored in __consumer_offsets.

The exit code is 0 if the metadata is equal, 1 if it differs, and 2 if a file cannot be
read.`,
		Example: `  quorate consensus diff before.qa after.qa
  quorate consensus diff before.qa after.qa -o json`,
		Args: cli.Arguments(2, 2),
	}
	out.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		a, err := snapshotfile.Read(args[0])
		if err != nil {
			return cli.Exit(cli.ExitUsage, err)
		}
		b, err := snapshotfile.Read(args[1])
		if err != nil {
			return cli.Exit(cli.ExitUsage, err)
		}
		found := metadata.Diff(a, b)
		if found == nil {
			found = []metadata.Difference{}
		}
		c := metadataDiff{A: side{args[0], a.Index, a.Term}, B: side{args[1], b.Index, b.Term}, Same: len(found) == 0, Differences: found}
		if err := c.print(cmd.OutOrStdout(), out, snapshotfile.Inventory(a)); err != nil || c.Same {
			return err
		}
		return cli.Exit(cli.ExitFailure, nil)
	}
	return cmd
}

func (c metadataDiff) print(w io.Writer, out *output.Flag, has string) error {
	if out.Format == "table" && c.Same {
		_, err := fmt.Fprintf(w, "the same in both: %s\n", has)
		return err
	}
	if out.Format == "table" {
		fmt.Fprintf(w, "A is %s, entry %d of term %d\nB is %s, entry %d of term %d\n\n", c.A.File, c.A.Index, c.A.Term, c.B.File, c.B.Index, c.B.Term)
	}
	var rows [][]any
	for _, d := range c.Differences {
		rows = append(rows, []any{d.Kind, d.Name, d.Field, valueOrDash(d.A), valueOrDash(d.B)})
	}
	return out.Print(w, c, []string{"kind", "name", "field", "A", "B"}, rows)
}

// valueOrDash shows an absent value as a dash, and an empty value as empty.
func valueOrDash(s *string) string {
	switch {
	case s == nil:
		return "-"
	case *s == "":
		return `""`
	}
	return *s
}
