package kafka

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/core/adminclient/clienterror"
)

// retryPause is the interval at which a command asks again while a leader or coordinator is being replaced.
const retryPause = 200 * time.Millisecond

// UntilAvailable repeats f, which must be idempotent, while it fails for lack of a broker. If ctx ends first, it
// returns that failure.
func UntilAvailable(ctx context.Context, f func() error) error {
	tick := time.NewTicker(retryPause)
	defer tick.Stop()
	var last error
	for {
		err := f()
		if err != nil && ctx.Err() != nil {
			return cmp.Or(last, err)
		}
		if !clienterror.IsUnavailable(err) {
			return err
		}
		last = err
		select {
		case <-tick.C:
		case <-ctx.Done():
			return last
		}
	}
}

const (
	// everywhereLimit bounds how long a command waits for brokers to see its change.
	everywhereLimit = 5 * time.Second
	everywherePoll  = 10 * time.Millisecond
)

// SeenEverywhere waits until every live broker has seen a change. The other brokers learn of a change slightly after
// the controller, and the next command may ask any of them. Slow brokers are reported to w; that is not an error,
// because the change is committed.
func SeenEverywhere(ctx context.Context, client *kgo.Client, w io.Writer, seen func(ctx context.Context, broker int32) bool) error {
	brokers, _, err := Brokers(ctx, client)
	if err != nil {
		return clienterror.Explain(err, "")
	}
	ctx, cancel := context.WithTimeout(ctx, everywhereLimit)
	defer cancel()
	late := make([]bool, len(brokers))
	var asked sync.WaitGroup
	for i, id := range brokers {
		asked.Go(func() { late[i] = !PollUntil(ctx, func() bool { return seen(ctx, id) }) })
	}
	asked.Wait()
	for i, id := range brokers {
		if !late[i] {
			continue
		}
		if _, err := fmt.Fprintf(w, "broker %d has not seen the change yet\n", id); err != nil {
			return err
		}
	}
	return nil
}

// PollUntil reports whether done returned true before ctx ended.
func PollUntil(ctx context.Context, done func() bool) bool {
	tick := time.NewTicker(everywherePoll)
	defer tick.Stop()
	for !done() {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return false
		}
	}
	return true
}
