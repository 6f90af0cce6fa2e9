package consume

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/adminclient/clienterror"
)

// consumer prints records. In a group, it marks records for committing only after they are written.
type consumer struct {
	client  *kgo.Client
	printer *printer
	group   string // empty without -g
	drain   *drain // nil without -e
	limit   int    // 0 without -n
	timeout time.Duration
	store   *storeWatch

	printed    int
	readerGone atomic.Bool
}

// groupOptions hold rebalances back between a poll and its marks, so that no partition is marked after it has moved.
func (c *consumer) groupOptions() []kgo.Opt {
	return []kgo.Opt{
		kgo.ConsumerGroup(c.group), kgo.AutoCommitMarks(), kgo.BlockRebalanceOnPoll(),
		kgo.OnPartitionsRevoked(func(ctx context.Context, client *kgo.Client, _ map[string][]int32) {
			if !c.readerGone.Load() {
				_ = client.CommitMarkedOffsets(ctx) // if it fails, the next member repeats some records
			}
		}),
		kgo.OnPartitionsLost(func(context.Context, *kgo.Client, map[string][]int32) {}),
	}
}

// run prints until ctx ends, the limit is reached or the drain is done, and then leaves the group.
func (c *consumer) run(ctx context.Context, w io.Writer) error {
	err := c.print(ctx, bufio.NewWriter(w))
	if doubt := c.printer.doubt(); err == nil && doubt != nil && !doubt.Likely && c.drain != nil && c.drain.done() {
		return cli.Usagef("%w", doubt)
	}
	c.printer.warnOfDoubt()
	if c.group == "" {
		return err
	}
	// What was written to a pipe that is now closed may never have been read.
	c.readerGone.Store(errors.Is(err, syscall.EPIPE))
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), c.timeout)
	defer cancel()
	left := c.leave(ctx)
	switch {
	case c.readerGone.Load():
		return cli.Exit(cli.ExitBrokenPipe, left)
	case err != nil:
		return err
	case left == nil && c.drain != nil && c.drain.done():
		return kafka.UntilAvailable(ctx, func() error { return c.drain.commitEnds(ctx) })
	}
	return left
}

func (c *consumer) print(ctx context.Context, out *bufio.Writer) error {
	received := time.Now()
	for (c.drain == nil || !c.drain.done()) && (c.limit == 0 || c.printed < c.limit) {
		c.client.AllowRebalance()
		fetches := c.poll(ctx)
		if ctx.Err() != nil {
			return nil //nolint:nilerr // an interrupt is the usual end
		}
		if err := lost(fetches); err != nil {
			return err
		}
		c.noteTruncations(fetches)
		if err := c.write(ctx, out, fetches.Records()); err != nil {
			return err
		}
		if c.drain != nil {
			c.drain.check(ctx)
		}
		if fetches.NumRecords() > 0 {
			received = time.Now()
		} else if c.drain != nil && time.Since(received) > c.timeout {
			if err := c.store.blocks(c.drain); err != nil {
				return err
			}
		}
	}
	return nil
}

// noteTruncations warns of the partitions that have lost records which were already read, as after an unclean election or a
// restore. The client has gone back to the first record that replaces them (KIP-320).
func (c *consumer) noteTruncations(fetches kgo.Fetches) {
	for _, e := range fetches.Errors() {
		loss, ok := errors.AsType[*kgo.ErrDataLoss](e.Err)
		if !ok {
			continue
		}
		id := adminclient.PartitionID{Topic: loss.Topic, Partition: loss.Partition}
		cli.Warnf(c.printer.cmd, "%v has lost records that were read up to offset %d; reading continues at offset %d", id, loss.ConsumedTo, loss.ResetTo)
		if c.drain != nil {
			c.drain.moveTo(id, loss.ResetTo)
		}
	}
}

// poll returns no more records than the limit allows.
func (c *consumer) poll(ctx context.Context) kgo.Fetches {
	if c.drain != nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, drainPatience)
		defer cancel()
	}
	return c.client.PollRecords(ctx, max(c.limit-c.printed, 0))
}

func (c *consumer) write(ctx context.Context, out *bufio.Writer, records []*kgo.Record) error {
	if c.drain != nil {
		records = slices.DeleteFunc(records, func(r *kgo.Record) bool { return !c.drain.read(r) })
	}
	for _, r := range records {
		if r.Attrs.IsControl() {
			continue
		}
		text, printed := c.printer.append(ctx, out.AvailableBuffer(), r)
		if _, err := out.Write(text); err != nil {
			return err
		}
		if printed {
			c.printed++
		}
	}
	if err := out.Flush(); err != nil {
		return err
	}
	c.client.MarkCommitRecords(records...)
	if c.drain == nil {
		c.printer.warnOfDoubt()
	}
	return c.printer.err()
}

func (c *consumer) leave(ctx context.Context) error {
	var err error
	if !c.readerGone.Load() {
		if err = c.client.CommitMarkedOffsets(ctx); err != nil {
			err = clienterror.Of("commit the offsets of group "+c.group, err)
		}
	}
	c.client.AllowRebalance()
	if failed := c.client.LeaveGroupContext(ctx); failed != nil && err == nil {
		err = clienterror.Of("leave group "+c.group, failed)
	}
	return err
}

// lost returns the first error that waiting will not resolve. Unavailable brokers do not count, since the client
// retries them.
func lost(fetches kgo.Fetches) error {
	for _, e := range fetches.Errors() {
		if errors.Is(e.Err, kerr.InvalidRecord) {
			return fmt.Errorf("consume %s-%d: the next records are damaged, and no replica has a good copy; see quorate cluster health", e.Topic, e.Partition)
		}
		if isTransient(e.Err) {
			continue
		}
		if e.Topic == "" {
			return fmt.Errorf("consume: %w", clienterror.Explain(e.Err, ""))
		}
		return fmt.Errorf("consume %s-%d: %w", e.Topic, e.Partition, clienterror.Explain(e.Err, ""))
	}
	return nil
}

// permanentErrors look transient to the client: the topic has been deleted, or the group will never admit this member.
var permanentErrors = []error{
	kerr.UnknownTopicOrPartition, kerr.UnknownTopicID,
	kerr.GroupAuthorizationFailed, kerr.InvalidGroupID, kerr.InconsistentGroupProtocol,
}

func isTransient(err error) bool {
	if slices.ContainsFunc(permanentErrors, func(e error) bool { return errors.Is(err, e) }) {
		return false
	}
	_, session := errors.AsType[*kgo.ErrGroupSession](err)
	_, truncated := errors.AsType[*kgo.ErrDataLoss](err)
	return session || truncated || errors.Is(err, context.DeadlineExceeded) || kerr.IsRetriable(err) || kgo.IsRetryableBrokerErr(err)
}
