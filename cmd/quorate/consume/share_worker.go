package consume

import (
	"context"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/sleep"
)

const (
	// shareBatch is the most records that a worker holds at a time.
	shareBatch = 500
	// idleRound is how long a worker without records waits at all leaders together.
	idleRound = 250 * time.Millisecond
	// longestRenewal also keeps the client from closing the session's connection as idle.
	longestRenewal = 5 * time.Second
)

// worker prints the records of a share group, and accepts them afterwards.
//
// The group archives a record after a few deliveries, so a worker must not take records that it will not print. That
// rules out the client's own share consumer, which fetches ahead. A worker asks one leader at a time for no more than it
// needs, and finishes that exchange even if it is interrupted.
type worker struct {
	cmd     *cobra.Command
	member  *shareMember
	printer *printer
	limit   int                               // 0 without -n
	ends    map[adminclient.PartitionID]int64 // nil without -e

	printed int
	checked time.Time // when the group's offsets were last compared with ends
}

func (w *worker) run(ctx context.Context) error {
	routes := newShareRoutes(w.member)
	for wait := time.Duration(0); w.wanted() > 0 && ctx.Err() == nil; {
		before, began := w.printed, time.Now()
		sessions, err := routes.sessions(ctx)
		for _, s := range sessions {
			if err == nil && w.wanted() > 0 && ctx.Err() == nil {
				err = w.exchange(ctx, s, wait/time.Duration(len(sessions)))
			}
		}
		if err != nil {
			return err
		}
		if w.printed == before { // failed fetches return at once
			sleep.For(ctx, wait-time.Since(began))
			wait = idleRound
		} else {
			wait = 0
		}
		if done, err := w.drained(ctx, w.printed == before); done || err != nil {
			return err
		}
	}
	return nil
}

func (w *worker) wanted() int {
	if w.limit == 0 {
		return shareBatch
	}
	return min(w.limit-w.printed, shareBatch)
}

// exchange fetches from one leader, prints, and acknowledges.
func (w *worker) exchange(ctx context.Context, s *shareSession, wait time.Duration) error {
	ctx = context.WithoutCancel(ctx)
	held, failed := s.fetch(ctx, w.wanted(), wait)
	if len(held) == 0 {
		return failed
	}
	var text []byte
	for _, d := range held {
		for _, r := range d.records {
			text, _ = w.printer.append(ctx, text, r) // a share group has no search
			w.printed++
		}
	}
	if err := w.write(ctx, s, held, text); err != nil {
		return err // the end of the session releases the records
	}
	if err := s.acknowledge(ctx, held, ackAccept); err != nil {
		cli.Warnf(w.cmd, "some printed records may be delivered again: %v", clienterror.Of("accept them", err))
	}
	return failed
}

// write renews the locks for as long as a slow reader holds the output up. Otherwise the records would be printed twice.
func (w *worker) write(ctx context.Context, s *shareSession, held []delivery, text []byte) error {
	written := make(chan error, 1)
	go func() {
		_, err := w.cmd.OutOrStdout().Write(text)
		written <- err
	}()
	for renew := time.Tick(min(max(s.lock/3, idleRound), longestRenewal)); ; {
		select {
		case err := <-written:
			return err
		case <-renew:
			_ = s.acknowledge(ctx, held, ackRenew) // accepting the records reports a lock that was lost
		}
	}
}

// drained reports whether the group has finished the records that there were at the start. A busy worker asks only once
// in a while.
func (w *worker) drained(ctx context.Context, idle bool) (bool, error) {
	if w.ends == nil || !idle && time.Since(w.checked) < time.Second {
		return false, nil
	}
	w.checked = time.Now()
	starts, err := adminclient.GroupRef{Name: w.member.group, Share: true}.Offsets(ctx, kadm.NewClient(w.member.client))
	if err != nil {
		return false, fatal(ctx, err)
	}
	for id, end := range w.ends {
		if starts[id] < end {
			return false, nil
		}
	}
	return true, nil
}

// fatal returns err unless waiting may resolve it, or ctx has ended.
func fatal(ctx context.Context, err error) error {
	if ctx.Err() != nil || isTransient(err) || clienterror.IsUnavailable(err) {
		return nil //nolint:nilerr // the caller tries again, or stops
	}
	return err
}
