package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/adminclient/logletstatus"
	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/protocol/adminrpc"
)

const (
	// pollPause is the time between two questions about a scrub or a repair.
	pollPause = 200 * time.Millisecond
	// progressPause is the least time between two lines of progress.
	progressPause = 2 * time.Second
)

func newScrub() *cobra.Command {
	conn, out := &kafka.Connection{}, &output.Flag{}
	var order adminrpc.ScrubOrder
	cmd := &cobra.Command{
		Use:   "scrub [TOPIC]",
		Short: "Read every replica from its disk now, and repair what is damaged",
		Long: `Read every replica of a topic, or of all topics, from its disk, and repair what is damaged
from the other replicas. Brokers also do this by themselves, slowly: see log.scrub.interval.ms.

Progress goes to standard error. --timeout applies to each request, not to the scrub. If you
interrupt the command, the brokers stop reading a minute later. With ACLs, it needs the Alter
permission on the cluster.

Exit codes: 0 everything is intact or repaired; 1 damage remains, or a replica could not be
read; 2 wrong usage.`,
		Example: `  quorate cluster scrub
  quorate cluster scrub orders --bytes-per-second 50000000`,
		Args: cli.Arguments(0, 1),
	}
	conn.Register(cmd)
	out.Register(cmd)
	var rate cli.Rate
	cmd.Flags().Var(&rate, "bytes-per-second", "the most `bytes` that each broker reads in a second (default: no limit)")
	cmd.RunE = func(cmd *cobra.Command, topics []string) error {
		order.BytesPerSecond = rate.Bytes
		if order.Topic = strings.Join(topics, ""); order.Topic == "" && len(topics) > 0 {
			return cli.Usagef("the topic's name is empty; leave it out to scrub all topics")
		}
		return conn.WithClient(cmd.Context(), func(ctx context.Context, client *kgo.Client) error {
			report, err := planScrub(ctx, client, order.Topic)
			if err != nil {
				return err
			}
			if err := report.follow(cmd.Context(), brokers{client, conn.Timeout}, order, cmd.ErrOrStderr()); err != nil {
				return cli.Quietly(cmd.Context(), err)
			}
			return errors.Join(out.Show(cmd.OutOrStdout(), report, report.print), report.err())
		})
	}
	return cmd
}

// brokers reaches single brokers during a command that may outlast --timeout.
type brokers struct {
	client  *kgo.Client
	timeout time.Duration
}

func ask[Req, Resp any](ctx context.Context, b brokers, id int32, call adminrpc.Call[Req, Resp], req Req) (Resp, error) {
	ctx, cancel := context.WithTimeout(ctx, b.timeout)
	defer cancel()
	return call.Do(ctx, b.client.Broker(int(id)), req)
}

type scrubReport struct {
	Intact  bool          `json:"intact"`
	Brokers []brokerScrub `json:"brokers"`
}

type brokerScrub struct {
	Broker int32 `json:"broker"`
	adminrpc.Scrub
}

// planScrub lists the brokers that have replicas of a topic, or all except those that are down and empty.
func planScrub(ctx context.Context, client *kgo.Client, topic string) (*scrubReport, error) {
	registered, _, err := adminclient.RegisteredBrokers(ctx, client)
	if err != nil {
		return nil, err
	}
	var ids []int32
	if topic == "" {
		for _, b := range registered {
			if !b.Fenced || !isEmpty(ctx, client, b.ID) {
				ids = append(ids, b.ID)
			}
		}
	} else {
		details, err := adminclient.LookupTopics(ctx, kadm.NewClient(client), topic)
		if err != nil {
			return nil, err
		}
		details.EachPartition(func(p kadm.PartitionDetail) { ids = append(ids, p.Replicas...) })
	}
	slices.Sort(ids)
	report := &scrubReport{}
	for _, id := range slices.Compact(ids) {
		b := brokerScrub{Broker: id}
		if !slices.ContainsFunc(registered, func(b adminclient.Broker) bool { return b.ID == id && !b.Fenced }) {
			b.Error = "it is down"
		}
		report.Brokers = append(report.Brokers, b)
	}
	return report, nil
}

// isEmpty reports whether a broker is known to have no replica.
func isEmpty(ctx context.Context, client *kgo.Client, broker int32) bool {
	details, err := adminclient.LookupTopics(ctx, kadm.NewClient(client))
	empty := err == nil && details.Error() == nil
	details.EachPartition(func(p kadm.PartitionDetail) { empty = empty && !slices.Contains(p.Replicas, broker) })
	return empty && logletstatus.CheckAllVisible(ctx, client) == nil
}

// follow starts the scrub on each broker, and returns when all have ended or failed.
func (r *scrubReport) follow(ctx context.Context, via brokers, order adminrpc.ScrubOrder, progress io.Writer) error {
	pending := map[int32]bool{}
	for _, b := range r.Brokers {
		pending[b.Broker] = b.Error == ""
	}
	for shown := (time.Time{}); ; {
		var sum adminrpc.Scrub
		done := true
		for i := range r.Brokers {
			b := &r.Brokers[i]
			if pending[b.Broker] {
				pending[b.Broker] = b.update(ctx, via, order) // even when done: another broker's repair may reveal more
				done = done && (b.Done || !pending[b.Broker])
			}
			sum.Replicas, sum.ReplicasRead, sum.Found = sum.Replicas+b.Replicas, sum.ReplicasRead+b.ReplicasRead, sum.Found+b.Found
			sum.Bytes, sum.BytesRead = sum.Bytes+max(b.Bytes, b.BytesRead), sum.BytesRead+b.BytesRead
		}
		if sum.Replicas > 0 && (done || time.Since(shown) >= progressPause) {
			shown = time.Now()
			_ = output.Line(progress, "read %s of %s, %d of %s; found %s", humanize.Bytes(sum.BytesRead), humanize.Bytes(sum.Bytes), // the result matters more
				sum.ReplicasRead, humanize.Plural(sum.Replicas, "replica"), humanize.Plural(sum.Found, "damaged range"))
		}
		if done || !sleep.For(ctx, pollPause) {
			r.Intact = r.err() == nil
			return ctx.Err()
		}
	}
}

// update starts the scrub or asks for its progress, and reports whether the broker answered.
func (b *brokerScrub) update(ctx context.Context, via brokers, order adminrpc.ScrubOrder) bool {
	var next adminrpc.Scrub
	var err error
	if b.ID == 0 {
		next, err = ask(ctx, via, b.Broker, adminrpc.StartScrub, order)
	} else {
		next, err = ask(ctx, via, b.Broker, adminrpc.DescribeScrub, b.ID)
	}
	if err != nil {
		b.Error = err.Error()
		return false
	}
	b.Scrub = next
	return true
}

func (r *scrubReport) err() error {
	var errs []error
	left := 0
	for _, b := range r.Brokers {
		left += b.Unrepaired
		if b.Error != "" {
			errs = append(errs, fmt.Errorf("scrub broker %d: %s", b.Broker, b.Error))
		}
	}
	if left > 0 {
		errs = append(errs, fmt.Errorf("%s could not be repaired; quorate cluster health says what to do", humanize.Plural(left, "damaged range")))
	}
	return errors.Join(errs...)
}

func (r *scrubReport) print(w io.Writer) error {
	var totals, damage [][]any
	for _, b := range r.Brokers {
		totals = append(totals, []any{b.Broker, b.ReplicasRead, humanize.Bytes(b.BytesRead), b.Found, b.Unrepaired})
		for _, d := range b.Damage {
			damage = append(damage, []any{b.Broker, fmt.Sprintf("%s-%d", d.Topic, d.Partition), fmt.Sprintf("%d-%d", d.First, d.Last), string(d.State), d.File, d.Reason})
		}
	}
	if err := output.Table(w, []string{"broker", "replicas", "read", "damaged", "unrepaired"}, totals); err != nil || len(damage) == 0 {
		return err
	}
	return errors.Join(output.Line(w, ""), output.Table(w, []string{"broker", "partition", "offsets", "state", "file", "reason"}, damage))
}
