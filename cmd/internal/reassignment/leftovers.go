package reassignment

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/adminclient/diagnosis"
	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/protocol/adminrpc"
)

const (
	// brokerPatience is the longest wait for a broker that the command can do without.
	brokerPatience = 10 * time.Second
	// maxAside bounds the set-aside entries in a report.
	maxAside = 10_000
)

var errDown = errors.New("it is down")

func (c *cluster) patience() time.Duration { return min(c.timeout, brokerPatience) }

// call asks one broker, once.
func call[Req, Resp any](ctx context.Context, c *cluster, broker int32, what adminrpc.Call[Req, Resp], req Req) (Resp, error) {
	ctx, cancel := context.WithTimeout(ctx, c.patience())
	defer cancel()
	resp, err := what.Do(ctx, c.client.Broker(int(broker)), req)
	if errors.Is(err, context.DeadlineExceeded) {
		err = clienterror.New("it does not answer", err)
	}
	return resp, err
}

// awaitOwnChecks waits until a broker has had the replicas that it has lost checked, and has deleted its copies. It
// returns why that broker cannot be waited for.
func (c *cluster) awaitOwnChecks(ctx context.Context, broker int32, progress *progress) error {
	index, err := c.indexFor(ctx, broker)
	if err != nil {
		return err
	}
	watch := checkWatch{patience: c.patience(), index: index, movedAt: time.Now()}
	for {
		left, err := call(ctx, c, broker, adminrpc.CountLeftovers, struct{}{})
		if err != nil {
			return err
		}
		if done, err := watch.observe(time.Now(), left); done || err != nil {
			return err
		}
		progress.show(time.Now(), func() string {
			return humanize.Plural(max(1, left.Open+left.Unchecked), "partition") + " still to check for damage"
		})
		if err := sleep.OrError(ctx, retryPause); err != nil {
			return err
		}
	}
}

// indexFor returns an index of the metadata that includes the moves, or an error if the broker is known not to work.
func (c *cluster) indexFor(ctx context.Context, broker int32) (index uint64, unfit error) {
	err := c.ask(ctx, "read the cluster", func(ctx context.Context, controller kmsg.Requestor) error {
		brokers, _, err := adminclient.RegisteredBrokers(ctx, controller)
		if err != nil {
			return err
		}
		v, err := diagnosis.Describe.Do(ctx, controller, struct{}{})
		switch index = v.Index; {
		case !slices.ContainsFunc(brokers, func(b adminclient.Broker) bool { return b.ID == broker && !b.Fenced }):
			unfit = errDown
		case errors.Is(err, adminrpc.ErrUnsupported):
			unfit = err
		case v.Sidelined[broker] != "":
			unfit = errors.New(v.Sidelined[broker])
		default:
			return err
		}
		return nil
	})
	return index, errors.Join(err, unfit)
}

// A checkWatch decides how long a broker's own checks are worth waiting for.
type checkWatch struct {
	patience time.Duration
	index    uint64 // of the metadata that has the moves
	last     adminrpc.Leftovers
	movedAt  time.Time
}

func (w *checkWatch) observe(now time.Time, left adminrpc.Leftovers) (done bool, _ error) {
	applied := left.Index >= w.index && left.Open == 0
	if applied && (left.Unchecked != w.last.Unchecked || left.Steps != w.last.Steps) {
		w.last, w.movedAt = left, now
	}
	switch {
	case applied && left.Unchecked == 0:
		return true, nil
	case left.Failing > 0:
		return false, fmt.Errorf("its checks of %s keep failing", humanize.Plural(left.Failing, "partition"))
	case now.Sub(w.movedAt) < w.patience:
		return false, nil
	case applied:
		return false, errors.New("its checks make no progress")
	}
	return false, errors.New("it is slow to apply the moves")
}

// listAside returns as much of a broker's set-aside data as it can learn.
func (c *cluster) listAside(ctx context.Context, broker int32) (entries []adminrpc.Aside, complete bool) {
	entries = []adminrpc.Aside{}
	for after := ""; len(entries) < maxAside; after = entries[len(entries)-1].Name {
		page, err := call(ctx, c, broker, adminrpc.ListAside, after)
		if err != nil || len(page) == 0 {
			return entries, err == nil
		}
		entries = append(entries, page...)
	}
	return entries, false
}
