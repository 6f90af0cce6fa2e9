// Package consume implements `quorate consume`.
package consume

import (
	"cmp"
	"context"
	"errors"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/humanize"
)

type consumeFlags struct {
	conn       kafka.Connection
	print      printFlags
	offset     string
	isolation  string
	count      int
	group      string
	share      string
	partitions []int32
	exit       bool
}

// NewCommand returns `quorate consume`.
func NewCommand() *cobra.Command {
	f := &consumeFlags{}
	cmd := &cobra.Command{
		Use:   "consume TOPIC...",
		Short: "Consume records and print them",
		Example: `  quorate consume orders -o start -e
  quorate consume orders -f '%p/%o %k %v\n' -n 10
  quorate consume orders -g billing -e --isolation committed
  quorate consume orders -g billing
  quorate consume jobs --share workers -n 2
  quorate consume orders --schema-registry http://127.0.0.1:8081 --search lamp -e`,
		Long: `Consume prints records as they arrive, until it is interrupted or -n or -e ends it.

The format understands %t topic, %p partition, %o offset, %e leader epoch, %k key,
%v value, %d timestamp, %h{%k=%v;} headers, and \n and \t.

Keys and values are printed as stored. With --schema-registry, Avro, Protobuf and JSON Schema
are printed as JSON. --key-as and --value-as choose a format for each: auto goes by the content,
schema needs a schema id, protobuf shows numbered fields, and integer is big-endian. What
cannot be decoded is printed as stored, with a warning.

If a partition does not have an offset, the nearest one is used. A group continues where
it stopped; -o applies to topics in which it has no committed offsets. It commits a record
only after printing it. With -e, it stops when the group as a whole has reached the end.

A partition that is added later is read from its start, whatever -o says.

Aborted records are skipped, and a partition ends at the first record of an open transaction.
--isolation uncommitted prints those too. A share group follows its share.isolation.level.

With --share, the topics are a queue: each record goes to one member of the share group, in
no particular order. The command accepts a record only after printing it, and takes no more
records than it prints. -o applies only to topics that the group has never read. If the
group has its own share.auto.offset.reset, that is the default for -o. With -e, the command
stops when the group has finished the records that were there at the start.`,
		Args: cli.Arguments(1, -1),
		RunE: func(cmd *cobra.Command, topics []string) error { return f.run(cmd, topics) },
	}
	f.conn.Register(cmd)
	f.print.register(cmd)
	cmd.Flags().StringVarP(&f.offset, "offset", "o", "start", "`where` to start: start, end, an offset, or -N for the last N records of each partition")
	cmd.Flags().StringVar(&f.isolation, "isolation", "committed", "`level`: committed, or uncommitted to include open and aborted transactions")
	cmd.Flags().IntVarP(&f.count, "num", "n", 0, "stop after `N` records")
	cmd.Flags().StringVarP(&f.group, "group", "g", "", "consume as a member of the group `NAME`, and commit offsets")
	cmd.Flags().StringVar(&f.share, "share", "", "consume as a member of the share group `NAME`, and accept the records")
	cmd.Flags().Int32SliceVarP(&f.partitions, "partitions", "p", nil, "only these partitions, such as `0,2`")
	cmd.Flags().BoolVarP(&f.exit, "exit", "e", false, "stop at the current end of the partitions")
	return cli.Keywords(cmd, "offset", "isolation")
}

// isolation is an isolation level, numbered as in requests.
type isolation int8

const (
	readUncommitted isolation = iota
	readCommitted
)

// parseIsolation also accepts the names that Kafka's clients use: read_committed and read_uncommitted.
func parseIsolation(text string) (isolation, error) {
	switch strings.TrimPrefix(strings.ReplaceAll(text, "-", "_"), "read_") {
	case "committed":
		return readCommitted, nil
	case "uncommitted":
		return readUncommitted, nil
	}
	return 0, cli.OneOf("isolation", text, "committed", "uncommitted")
}

func (i isolation) level() kgo.IsolationLevel {
	if i == readCommitted {
		return kgo.ReadCommitted()
	}
	return kgo.ReadUncommitted()
}

func (f *consumeFlags) run(cmd *cobra.Command, topics []string) error {
	at, atErr := parseOffset(f.offset)
	level, levelErr := parseIsolation(f.isolation)
	if err := cmp.Or(f.checkShare(cmd), cli.MutuallyExclusive(cmd, "group", "partitions"), atErr, levelErr); err != nil {
		return err
	}
	if f.count < 0 {
		return cli.Usagef("--num is %d; it must not be negative", f.count)
	}
	printer, err := f.print.newPrinter(cmd)
	if err != nil {
		return err
	}
	if err := f.checkOffset(cmd.Context(), topics, at); err != nil {
		return cli.Quietly(cmd.Context(), err)
	}
	store, err := f.watchStore(cmd, topics)
	if err != nil {
		return err
	}
	defer store.stop()
	if f.share != "" {
		return f.runShare(cmd, topics, at, printer)
	}
	plan := planner{at: at}
	var spans map[adminclient.PartitionID]span
	if err := f.conn.Admin(cmd.Context(), func(ctx context.Context, adm *kadm.Client) error {
		return kafka.UntilAvailable(ctx, func() (err error) {
			if spans, err = f.survey(ctx, adm, topics, level, &plan); err != nil || f.group == "" {
				return err
			}
			return commitIfIdle(ctx, adm, f.group, plan.firstOffsets(spans))
		})
	}); err != nil {
		return cli.Quietly(cmd.Context(), err)
	}
	if n := plan.overridden(); n > 0 {
		cli.Warnf(cmd, "--offset applies only to topics that are new to group %s, so reading begins at the start in %s without a committed offset; quorate group reset chooses another place",
			f.group, humanize.Plural(n, "partition"))
	}
	c := &consumer{group: f.group, limit: f.count, printer: printer, timeout: f.conn.Timeout, store: store}
	if f.exit {
		client, err := f.conn.NewClient(kgo.BrokerMaxReadBytes(kafka.MaxWireBytes))
		if err != nil {
			return err
		}
		defer client.Close()
		if held := plan.heldBack(); len(held) > 0 {
			cli.Warnf(cmd, "%s will end at an open transaction, such as %v at offset %d; --isolation uncommitted reads on",
				humanize.Plural(len(held), "partition"), held[0], spans[held[0]].end)
		}
		c.drain = newDrain(client, level, f.group, plan.committed, spans)
	}
	// Markers are kept so that a group's offsets move past them.
	opts := []kgo.Opt{kgo.FetchIsolationLevel(level.level()), kgo.KeepControlRecords(), kgo.BrokerMaxReadBytes(kafka.MaxWireBytes)}
	if f.group == "" {
		opts = append(opts, assignment(spans))
	} else {
		opts = append(opts, kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
		opts = append(append(opts, c.groupOptions()...), kgo.ConsumeTopics(topics...), kgo.MetadataMaxAge(growthInterval), groupAssignment(spans))
		// SIGPIPE would end the process, and the group would wait for this member until its session expires.
		pipe := make(chan os.Signal, 1)
		signal.Notify(pipe, syscall.SIGPIPE)
		defer signal.Stop(pipe)
	}
	if c.client, err = f.conn.NewClient(opts...); err != nil {
		return err
	}
	defer c.client.CloseAllowingRebalance()
	if f.group == "" && !f.exit && len(f.partitions) == 0 {
		defer followGrowth(cmd.Context(), c.client, spans)()
	}
	if err = c.run(cmd.Context(), cmd.OutOrStdout()); errors.Is(err, kerr.InconsistentGroupProtocol) {
		return clienterror.New(err.Error()+"; if it is a share group, use --share", err)
	}
	return err
}

// survey completes plan, and returns what there is to read. A group that does not stop needs that only where -o applies.
func (f *consumeFlags) survey(ctx context.Context, adm *kadm.Client, topics []string, level isolation, plan *planner) (map[adminclient.PartitionID]span, error) {
	details, err := adminclient.LookupTopics(ctx, adm, topics...)
	if err != nil || f.group != "" && !f.exit && plan.at == (position{}) {
		return nil, err
	}
	partitions, err := adminclient.SelectPartitions(details, f.partitions)
	if err != nil {
		return nil, err
	}
	plan.selected = slices.Clone(partitions)
	// The offsets are read in ascending order, so that they are consistent even if all of them move.
	if f.group != "" {
		if plan.committed, err = adminclient.CommittedOffsets(ctx, adm, f.group); err != nil {
			return nil, err
		}
		if known := plan.knownTopics(); !f.exit {
			partitions = slices.DeleteFunc(partitions, func(id adminclient.PartitionID) bool { return known[id.Topic] })
		}
	}
	if len(partitions) == 0 {
		return nil, nil
	}
	if level == readCommitted && f.exit { // later, any new record would look like an open transaction
		if plan.openEnds, err = adm.ListEndOffsets(ctx, topics...); !adminclient.PartlyAnswered(err) {
			return nil, clienterror.Explain(err, "")
		}
	}
	if level == readCommitted {
		if plan.stable, err = adm.ListCommittedOffsets(ctx, topics...); !adminclient.PartlyAnswered(err) {
			return nil, clienterror.Explain(err, "")
		}
	}
	if plan.ranges, err = adminclient.ListRanges(ctx, adm, topics); err != nil {
		return nil, err
	}
	return plan.spans(partitions)
}
