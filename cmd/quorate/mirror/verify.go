package mirror

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/core/adminclient/mirrorverify"
	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/protocol/adminrpc/mirrors"
)

const (
	// verifiers is how many partitions are compared at once.
	verifiers = 4
	// progressPause is the time between two lines of progress.
	progressPause = 5 * time.Second
)

func newVerify(conn *kafka.Connection) *cobra.Command {
	var out output.Flag
	cmd := &cobra.Command{
		Use:   "verify SOURCE [TOPIC...]",
		Short: "Compare mirrored topics with their source, record by record",
		Long: `Compare the offset, timestamp, key, value and headers of every committed record on both sides.
Producers may keep writing. The command says which offsets only one side had.

The two sides compact at different times. In a compacted topic, a record on one side only is
therefore accepted if it is a tombstone, has no key, or a later record has its key.

Both sides are read in full, regardless of the throttle. The brokers read the source, so this
machine need not reach it. With ACLs, the command also needs the Read permission on the topics.

Exit codes: 0 no difference; 1 a difference, a matching topic that is not mirrored, or a partition
that could not be read; 2 wrong usage.`,
		Example: "  quorate mirror verify old",
		Args:    cli.Arguments(1, -1),
	}
	out.Register(cmd)
	cmd.RunE = connected(conn, func(cmd *cobra.Command, c cluster, args []string) error {
		chosen, err := c.find(cmd.Context(), args)
		if err != nil {
			return err
		}
		missing := checkComplete(cmd.Context(), c, chosen)
		if len(chosen.Topics) == 0 {
			return errors.Join(fmt.Errorf("%s has no topics to compare", chosen), missing)
		}
		results := verify(cmd.Context(), c, chosen.Topics, cmd.ErrOrStderr())
		if err := cmd.Context().Err(); err != nil {
			return cli.Quietly(cmd.Context(), err)
		}
		return errors.Join(out.Show(cmd.OutOrStdout(), results, results.print), results.err(), missing)
	})
	return cmd
}

// checkComplete fails if the source has selected topics or partitions that are not mirrored.
func checkComplete(ctx context.Context, c cluster, chosen selection) error {
	uncopied, err := ask(ctx, c, mirrors.Uncopied, mirrors.Query{Source: chosen.Source})
	if err != nil {
		return fmt.Errorf("list the source's topics: %w", err)
	}
	return incomplete(slices.DeleteFunc(uncopied, func(s mirrors.Skipped) bool { return len(chosen.named) > 0 && !slices.Contains(chosen.named, s.Name) }))
}

type comparison struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	mirrorverify.Comparison
	Error string `json:"error,omitempty"`

	compacts bool
}

type comparisons []comparison

func verify(ctx context.Context, c cluster, topics []mirrors.Topic, progress io.Writer) (all comparisons) {
	for _, t := range topics {
		for _, p := range t.Partitions {
			all = append(all, comparison{Topic: t.Name, Partition: p.Partition, compacts: t.Compacted})
		}
	}
	var taken, records atomic.Int64
	finished := make(chan struct{})
	for range verifiers {
		go func() {
			for i := int(taken.Add(1)); i <= len(all); i = int(taken.Add(1)) {
				x := &all[i-1]
				r := &reader{cluster: c, topic: x.Topic, partition: x.Partition, records: &records}
				var err error
				if x.Comparison, err = mirrorverify.Verify(ctx, r.patiently(r.source), r.patiently(r.here), x.compacts); err != nil {
					x.Error = err.Error()
				}
				finished <- struct{}{}
			}
		}()
	}
	for done, tick := 0, time.Tick(progressPause); done < len(all); {
		select {
		case <-finished:
			done++
		case <-tick:
			fmt.Fprintf(progress, "read %s; %d of %s done\n", humanize.Plural(records.Load(), "record"), done, humanize.Plural(len(all), "partition"))
		}
	}
	return all
}

func (all comparisons) err() error {
	var errs []error
	var different int64
	for _, x := range all {
		different += x.Different
		if x.Error != "" {
			errs = append(errs, fmt.Errorf("compare %s-%d: %s", x.Topic, x.Partition, x.Error))
		}
	}
	if different > 0 {
		errs = append(errs, fmt.Errorf("found %s; if the source is right, delete only the topics that differ here, which discards their records, and the mirror copies them again", humanize.Plural(different, "difference")))
	}
	return errors.Join(errs...)
}

func (all comparisons) print(w io.Writer) error {
	var rows [][]any
	var differences, notes []string
	var equal int64
	for _, x := range all {
		equal += x.Equal
		rows = append(rows, []any{x.Topic, x.Partition, output.If(x.To > x.From && x.Error == "", fmt.Sprintf("%d-%d", x.From, x.To-1)), x.Equal, x.Compacted, x.Different})
		for _, d := range x.Differences {
			differences = append(differences, fmt.Sprintf("%s-%d: offset %d %s", x.Topic, x.Partition, d.Offset, d.Mismatch))
		}
		for _, note := range x.NotCompared {
			notes = append(notes, fmt.Sprintf("%s-%d: %s", x.Topic, x.Partition, note))
		}
	}
	p := page{w: w}
	p.table(rows, "topic", "partition", "offsets", "equal", "compacted", "different")
	p.list("not compared", notes)
	p.list("first differences", differences)
	if all.err() == nil {
		p.paragraph().line("no differences in %s", humanize.Plural(equal, "record"))
	}
	return p.err
}
