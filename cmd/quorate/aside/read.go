package aside

import (
	"bufio"
	"cmp"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/core/parse"
)

type readFlags struct {
	where                    *location
	format, isolation, topic string
	partition                int32
	from                     int64
	acceptExpiry, acceptLoss bool
}

func newRead(where *location) *cobra.Command {
	f := &readFlags{where: where}
	cmd := &cobra.Command{
		Use:   "read NAME",
		Short: "Print set-aside records, or produce them again",
		Long: `Print set-aside records, or produce them again. Damaged batches are skipped and reported.
With ACLs, this needs the Alter permission on the cluster and the Read permission on the topic.

The format understands %t topic, %p partition, %o offset, %e leader epoch, %k key,
%v value, %d timestamp, %h{%k=%v;} headers, and \n and \t.

--produce appends the records to a topic with their keys, headers and timestamps. They get
new offsets. It refuses if the topic's retention would delete them, or if they would replace
newer values in a compacted topic. Several nodes may have set the same records aside: produce
only one copy.`,
		Example: `  quorate aside read orders-0.5f0c2a9e41d7b386-aside -f '%o %k %v\n'
  quorate aside read orders-0.5f0c2a9e41d7b386-aside --produce orders`,
		Args: cli.Arguments(1, 1),
		RunE: func(cmd *cobra.Command, args []string) error { return cli.Quietly(cmd.Context(), f.run(cmd, args[0])) },
	}
	cmd.Flags().StringVarP(&f.format, "format", "f", `%v\n`, "how each record is printed")
	cmd.Flags().StringVar(&f.isolation, "isolation", "committed", "`level`: committed, or uncommitted to include open and aborted transactions")
	cmd.Flags().Int64Var(&f.from, "offset", 0, "skip the records before this `offset`")
	cmd.Flags().StringVar(&f.topic, "produce", "", "produce the records to this `topic` instead of printing them")
	cmd.Flags().Int32VarP(&f.partition, "partition", "p", -1, "produce to the partition `N` (-1: the one that they came from)")
	cmd.Flags().BoolVar(&f.acceptExpiry, "accept-expiry", false, "produce even records that retention then deletes")
	cmd.Flags().BoolVar(&f.acceptLoss, "accept-loss", false, "produce even records that replace newer values in a compacted topic")
	return cli.Keywords(cmd, "isolation")
}

func (f *readFlags) run(cmd *cobra.Command, name string) error {
	if err := cmp.Or(cli.MutuallyExclusive(cmd, "format", "produce"), cli.OneOf("isolation", f.isolation, "committed", "uncommitted")); err != nil {
		return err
	}
	if f.topic == "" && (cmd.Flags().Changed("produce") || f.partition != -1 || f.acceptExpiry || f.acceptLoss) {
		return cli.Usagef("name the topic for the records with --produce TOPIC")
	}
	formatter, err := kgo.NewRecordFormatter(f.format)
	if err != nil {
		return cli.Usagef("--format: %w", err)
	}
	return f.where.with(cmd, func(inv *inventory) error {
		e, err := inv.find(name)
		if err != nil {
			return err
		}
		if f.topic != "" {
			return f.produce(cmd, e)
		}
		out := bufio.NewWriter(cmd.OutOrStdout())
		return cmp.Or(f.each(cmd, e, func(r *kgo.Record) error {
			_, err := out.Write(formatter.AppendRecord(out.AvailableBuffer(), r))
			return err
		}), out.Flush())
	})
}

// each passes the chosen records to take, and warns of what it leaves out.
func (f *readFlags) each(cmd *cobra.Command, e entry, take func(*kgo.Record) error) error {
	var end int64
	left, err := e.eachRecord(cmd.Context(), f.isolation == "uncommitted", func(r *kgo.Record) error {
		end = max(end, r.Offset+1)
		if r.Offset < f.from {
			return nil
		}
		return take(r)
	})
	if err == nil && parse.IsAmbiguous(parse.CheckOffset(f.from, end, time.Now())) {
		return cli.Usagef("--offset %d is either a time, which it does not take, or an offset after the last record", f.from)
	}
	if left.damagedBytes > 0 {
		cli.Warnf(cmd, "skipped %s of damaged or missing batches", humanize.Bytes(left.damagedBytes))
	}
	if left.uncommitted > 0 {
		cli.Warnf(cmd, "skipped %s of aborted or open transactions; see --isolation", humanize.Plural(left.uncommitted, "record"))
	}
	return err
}

func (f *readFlags) produce(cmd *cobra.Command, e entry) error {
	partition := f.partition
	if partition == -1 {
		partition = e.Partition
	}
	p, err := newProducer(cmd.Context(), &f.where.conn, f.topic, partition)
	if err != nil {
		return err
	}
	defer p.client.Close()
	if err := f.check(cmd.Context(), e, p.target); err != nil {
		return fmt.Errorf("nothing was produced: %w", err)
	}
	if err = f.each(cmd, e, func(r *kgo.Record) error { return p.add(cmd.Context(), r) }); err == nil {
		err = p.flush(cmd.Context())
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "%s produced to %s\n", humanize.Plural(p.acked, "record"), cli.Printable(f.topic))
	if err != nil && p.acked > 0 {
		cli.Warnf(cmd, "to continue, repeat the command with --offset %d", p.resume)
	}
	return err
}
