package topic

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/adminclient/logletstatus"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/humanize"
)

func newDescribe(conn *kafka.Connection) *cobra.Command {
	var out output.Flag
	cmd := &cobra.Command{
		Use:   "describe NAME",
		Short: "Show a topic's partitions, leaders, replicas and settings",
		Long: `Show a topic's partitions, leaders, replicas and settings.

If quorate.replication names a consensus backend, the command also shows which mechanism
replicates each partition now, why that is not the backend, and the lag of each member of the
topic's loglets.

For a tiered topic, a second table shows how much of each partition is on its leader's disk and
in the object store, and how far the upload is behind.`,
		Args: cli.Arguments(1, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return conn.WithClient(cmd.Context(), func(ctx context.Context, client *kgo.Client) error {
				d, err := adminclient.DescribeTopic(ctx, client, args[0])
				if err != nil {
					return err
				}
				return out.Show(cmd.OutOrStdout(), d, func(w io.Writer) error { return printTopic(w, d) })
			})
		},
	}
	out.Register(cmd)
	return cmd
}

func printTopic(w io.Writer, d adminclient.Topic) error {
	fmt.Fprintf(w, "topic %s, id %s\n", d.Name, d.ID)
	if d.Mirror == metadata.RestoreSource {
		fmt.Fprintln(w, "incomplete and read-only until quorate backup restore has finished; repeat that command if it was interrupted")
	} else if d.Mirror != "" {
		fmt.Fprintf(w, "a mirror of %s: read-only and on in-sync replicas until it is promoted; see quorate mirror status\n", cli.Printable(d.Mirror))
	}
	for _, k := range slices.Sorted(maps.Keys(d.Configs)) {
		fmt.Fprintf(w, "  %s\n", cli.Printable(k+"="+d.Configs[k]))
	}
	header, rows := partitionTable(d)
	if err := output.Table(w, header, rows); err != nil {
		return err
	}
	if err := printTiers(w, d.Tiers); err != nil {
		return err
	}
	for _, f := range d.Future {
		fmt.Fprintf(w, "partition %d: %s\n", f.Partition, cli.Printable(f.Describe()))
	}
	if len(d.Reasons) > 0 {
		fmt.Fprintf(w, "\nthe topic asks for %s\n", cli.Printable(d.Replication))
	}
	for _, r := range d.Reasons {
		fmt.Fprintf(w, "  %s\n", cli.Printable(r.String()))
	}
	if len(d.Loglets) == 0 {
		return nil
	}
	fmt.Fprintln(w)
	return output.Table(w, []string{"loglet", "backend", "member", "lag bytes", "lag time", "last report", "state"}, memberRows(d.Loglets))
}

// partitionTable has the columns about replication only for a topic that involves a backend.
func partitionTable(d adminclient.Topic) (header []string, rows [][]any) {
	header = []string{"partition", "leader", "epoch", "replicas", "isr", "start", "end"}
	if d.Replication != logletstatus.InSyncReplicas || len(d.Loglets) > 0 {
		header = append(header, "replication", "loglet")
	}
	for _, p := range d.Partitions {
		row := []any{
			p.Partition, output.Number(p.Leader), p.LeaderEpoch, humanize.IDs(p.Replicas), humanize.IDs(p.ISR),
			output.Number(p.Start), output.Number(p.End), p.Replication, output.If(p.Loglet != 0, p.Loglet),
		}
		rows = append(rows, row[:len(header)])
	}
	return header, rows
}

func memberRows(loglets []logletstatus.Loglet) (rows [][]any) {
	for _, l := range loglets {
		for _, m := range l.Members {
			rows = append(rows, []any{l.ID, l.Name(), m.Broker, output.Number(m.LagBytes), logletstatus.Millis(m.LagMillis), logletstatus.Millis(m.SilentMillis), l.Condition(m)})
		}
	}
	return rows
}
