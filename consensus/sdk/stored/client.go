package stored

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

// bulkCalls limits the calls for chunks and snapshots that a process makes at once. A driver with more connections than
// this always has one left for the heads, on which leadership depends.
const bulkCalls = 3

// timing holds the periods and time limits, which follow from the election timeout.
type timing struct {
	lease  time.Duration // a head that is unchanged for this long may be taken over
	poll   time.Duration // between a follower's reads
	renew  time.Duration // between an idle leader's writes
	commit time.Duration // for a leader's write of the head; with renew, less than two leases (rule T5)
	resign time.Duration // after this, a leader no longer waits for the driver to return from that write
	tidy   time.Duration // between a leader's looks at the snapshot, and for missing values
	steady time.Duration // a term that commits for this long shows that a failed write was not the rule
	head   time.Duration // for other calls on the head
	call   time.Duration // for all other calls
	linger time.Duration // for a write whose caller has left
}

func newTiming(lease time.Duration) timing {
	return timing{
		lease: lease, poll: lease / 10, renew: lease / 4, commit: lease * 3 / 2, resign: lease * 13 / 8,
		tidy: 20 * lease, steady: 10 * lease, head: max(3*time.Second, 2*lease), call: max(10*time.Second, 2*lease), linger: 2 * time.Second,
	}
}

// client calls the driver for all groups of a process. It frames and checks the values, and limits time and concurrency.
type client struct {
	store    Store
	maxValue int
	timing   timing
	bulk     chan struct{} // holds a token for each bulk call
}

func newClient(store Store, maxValue int, t timing) *client {
	return &client{store: store, maxValue: maxValue, timing: t, bulk: make(chan struct{}, bulkCalls)}
}

func (c *client) get(ctx context.Context, limit time.Duration, key string) (content []byte, version string, _ error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	value, version, err := c.store.Get(ctx, key)
	if err != nil {
		return nil, "", err
	}
	content, err = unframe(key, value)
	if err != nil {
		return nil, "", unreadable(key, err)
	}
	return content, version, nil
}

func unreadable(key string, why error) error {
	return fmt.Errorf("cannot read the value of %s: %w", key, why)
}

func (c *client) put(ctx context.Context, limit time.Duration, key string, content []byte, version string) (string, error) {
	value := frame(key, content)
	if len(value) > c.maxValue {
		return "", fmt.Errorf("the value of %s has %d bytes, but the driver's MaxValueBytes is %d", key, len(value), c.maxValue)
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	written, err := c.store.Put(ctx, key, value, version)
	if err == nil || errors.Is(err, ErrConflict) {
		return written, err
	}
	late := errors.Is(ctx.Err(), context.DeadlineExceeded) || errors.Is(err, context.DeadlineExceeded)
	if late {
		err = fmt.Errorf("a write took more than %s: %w", limit, err)
	}
	return "", failedWrite(err, late)
}

// putLingering is put for a write that may create its key. The write continues for a while after ctx has ended: an
// abandoned one could take effect after the log has been deleted, and would then stay.
func (c *client) putLingering(ctx context.Context, key string, content []byte, version string) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	lingering, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	stop := context.AfterFunc(ctx, func() {
		pause(lingering, c.timing.linger)
		cancel()
	})
	defer stop()
	_, err := c.put(lingering, c.timing.call, key, content, version)
	return err
}

func (c *client) list(ctx context.Context, prefix string) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, c.timing.call)
	defer cancel()
	return c.store.List(ctx, prefix)
}

func (c *client) delete(ctx context.Context, keys ...string) error {
	return c.inBulk(ctx, len(keys), func(i int) error {
		ctx, cancel := context.WithTimeout(ctx, c.timing.call)
		defer cancel()
		return c.store.Delete(ctx, keys[i])
	})
}

// inBulk calls f for 0 to n-1, several at a time. It stops after an error, and returns when no call is running.
func (c *client) inBulk(ctx context.Context, n int, f func(i int) error) error {
	var running sync.WaitGroup
	var failed atomic.Bool
	errs := make([]error, n)
	for i := 0; i < n && !failed.Load(); i++ {
		select {
		case c.bulk <- struct{}{}:
		case <-ctx.Done():
			running.Wait()
			return ctx.Err()
		}
		running.Go(func() {
			defer func() { <-c.bulk }()
			errs[i] = f(i)
			if errs[i] != nil {
				failed.Store(true)
			}
		})
	}
	running.Wait()
	return cmp.Or(errs...)
}

// putBlob writes content as the parts of b, and returns b with their number.
func (c *client) putBlob(ctx context.Context, prefix string, b blob, content []byte) (blob, error) {
	size := c.maxValue - frameBytes
	b.parts = max(1, (len(content)+size-1)/size)
	return b, c.inBulk(ctx, b.parts, func(i int) error {
		part := content[i*size : min((i+1)*size, len(content))]
		return c.putLingering(ctx, b.key(prefix, i), part, "")
	})
}

// getBlob returns the content of b. The error is ErrMissing if a part is.
func (c *client) getBlob(ctx context.Context, prefix string, b blob) ([]byte, error) {
	parts := make([][]byte, b.parts)
	err := c.inBulk(ctx, b.parts, func(i int) (err error) {
		key := b.key(prefix, i)
		parts[i], _, err = c.get(ctx, c.timing.call, key)
		if errors.Is(err, ErrMissing) {
			return fmt.Errorf("%w: %s", ErrMissing, key)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	if len(parts) == 1 {
		return parts[0], nil
	}
	return bytes.Join(parts, nil), nil
}

// pause waits for d, and reports false if ctx ends first.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return ctx.Err() == nil
	case <-ctx.Done():
		return false
	}
}
