package mirror

import (
	"cmp"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/protocol/adminrpc/mirrors"
)

func newStatus(conn *kafka.Connection) *cobra.Command {
	var out output.Flag
	cmd := &cobra.Command{
		Use:     "status [SOURCE] [TOPIC...]",
		Aliases: []string{"list", "describe"},
		Short:   "Show how far mirrors are behind, and which groups can move",
		Long: `Show how many offsets each mirrored topic is behind its source, the time that remains, and which
groups can move. Name topics to see their partitions. A topic has the worst state of these:

  following  records are being copied
  paused     by quorate mirror pause
  waiting    for the source, a leader or replicas; it continues by itself
  stopped    until you act; the reason says how`,
		Example: `  quorate mirror status
  quorate mirror status old orders`,
		Args: cli.Arguments(0, -1),
	}
	out.Register(cmd)
	cmd.RunE = connected(conn, func(cmd *cobra.Command, c cluster, args []string) error {
		all, err := ask(cmd.Context(), c, mirrors.Describe, mirrors.Query{})
		var chosen selection
		if err == nil && len(args) > 0 {
			chosen, err = selectFrom(all, args)
			all = []mirrors.Status{chosen.Status}
		}
		if err != nil {
			return err
		}
		return out.Show(cmd.OutOrStdout(), append([]mirrors.Status{}, all...), func(w io.Writer) error {
			p := &page{w: w}
			if len(all) == 0 {
				p.line("there are no mirrors; see quorate mirror create --help")
			}
			for _, m := range all {
				printStatus(p, m, len(chosen.named) > 0)
			}
			return p.err
		})
	})
	return cmd
}

func printStatus(p *page, m mirrors.Status, partitions bool) {
	p.paragraph().line("mirror %s of cluster %s: %s", m.Source, m.ClusterID, headline(m))
	p.line("  %s", adminclient.MirrorScope(m))
	if !m.Refreshed.IsZero() {
		p.line("  topics, settings and offsets were read %s", ago(m.Refreshed))
	}
	if partitions {
		printPartitions(p, m.Topics)
	} else {
		var rows [][]any
		for _, t := range m.Topics {
			rows = append(rows, []any{t.Name, len(t.Partitions), t.State, output.Number(t.Lag), humanize.Bytes(int64(t.BytesPerSecond)) + "/s", cmp.Or(t.TimeLeft(), output.Unknown)})
		}
		p.table(rows, "topic", "partitions", "state", "lag", "rate", "time left")
		printGroups(p, m.Groups)
		p.list("promoted", m.Promoted)
		p.list("not copied", skippedLines(m.Skipped))
		printTails(p, m)
	}
	p.list("held back", m.Obstacles(nil))
	p.list("problems", m.Problems)
}

func headline(m mirrors.Status) string {
	text := progressInWords(m.Progress)
	if m.TakenOver {
		text = "taken over"
	}
	if len(m.Skipped)+len(m.Tails) > 0 {
		text += ", but incomplete"
	}
	return text
}

func printTails(p *page, m mirrors.Status) {
	switch {
	case len(m.Promoted) == 0:
	case len(m.NotCompared) > 0:
		p.list("the source may have further records of promoted topics", m.NotCompared)
	case m.Compared.IsZero():
		p.paragraph().line("promoted topics have not been compared with the source yet")
	default:
		p.paragraph().line("promoted topics were compared with the source %s", ago(m.Compared))
	}
	var lines []string
	for _, t := range m.Tails {
		lines = append(lines, fmt.Sprintf("%s-%d: offsets %d to %d", t.Topic, t.Partition, t.From, t.To-1))
	}
	p.list("only at the source", lines)
}

func progressInWords(p mirrors.Progress) string {
	switch {
	case p.Lag == mirrors.Unknown:
		return fmt.Sprintf("%s, lag unknown", p.State)
	case p.TimeLeft() != "":
		return fmt.Sprintf("%s, lag %d, about %s left", p.State, p.Lag, p.TimeLeft())
	case p.State != mirrors.Following:
		return fmt.Sprintf("%s, last known lag %d", p.State, p.Lag)
	}
	return fmt.Sprintf("%s, lag %d", p.State, p.Lag)
}

func printPartitions(p *page, topics []mirrors.Topic) {
	var rows [][]any
	for _, t := range topics {
		for _, x := range t.Partitions {
			rows = append(rows, []any{t.Name, x.Partition, output.Number(x.Leader), x.State, output.Number(x.End), output.Number(x.SourceEnd), output.Number(x.Lag), ago(x.Contact)})
		}
	}
	p.table(rows, "topic", "partition", "leader", "state", "end", "source end", "lag", "last contact")
}

func printGroups(p *page, groups []mirrors.Group) {
	var rows [][]any
	for _, g := range groups {
		rows = append(rows, []any{g.Name, g.State, g.Advice()})
	}
	p.table(rows, "group", "offsets", "note")
}

func ago(t time.Time) string {
	if t.IsZero() {
		return output.Unknown
	}
	return max(0, time.Since(t)).Round(time.Second).String() + " ago"
}
