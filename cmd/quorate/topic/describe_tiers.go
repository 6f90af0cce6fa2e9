package topic

import (
	"fmt"
	"io"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/humanize"
)

// printTiers prints nothing for a topic that is not tiered.
func printTiers(w io.Writer, t *adminclient.Tiers) error {
	if t == nil {
		return nil
	}
	var rows [][]any
	for _, p := range t.Partitions {
		rows = append(rows, []any{
			p.Partition, p.LocalStart, p.RemoteEnd, humanize.Bytes(p.LocalBytes), humanize.Bytes(p.RemoteBytes),
			humanize.Bytes(p.LagBytes), output.If(p.Lag() > 0, p.Lag().String()),
		})
	}
	fmt.Fprintln(w)
	if err := output.Table(w, []string{"partition", "local start", "remote end", "local size", "remote size", "not uploaded", "late by"}, rows); err != nil {
		return err
	}
	for _, p := range t.Partitions {
		if p.Error != "" {
			fmt.Fprintf(w, "partition %d: %s\n", p.Partition, cli.Printable(p.Error))
		}
	}
	if t.Error != "" {
		fmt.Fprintf(w, "some partitions are missing: %s\n", cli.Printable(t.Error))
	}
	return nil
}
