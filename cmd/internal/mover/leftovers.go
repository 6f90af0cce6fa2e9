package mover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/core/view"
	"github.com/quorate/quorate/core/view/phrase"
	"github.com/quorate/quorate/core/view/storage"
)

// stallGrace is longer than a step of a check, and than the time after which a broker calls a check failing.
const stallGrace = time.Minute

// AwaitChecks waits until a broker has deleted the replicas that were moved away. Until then it may have the only intact
// copies, and operators erase a broker once a command calls it empty. timeout applies only to a broker that does not
// answer, and to checks that fail or stall.
func AwaitChecks(cmd *cobra.Command, client *kgo.Client, timeout time.Duration, broker int32) error {
	w := checkWatch{cluster: &cluster{client: client, timeout: timeout, controller: -1}, broker: broker}
	progress := newProgress(cmd.ErrOrStderr())
	progress.next = time.Now().Add(pipeInterval) // small replicas need no mention
	err := w.await(cmd.Context(), progress)
	progress.clear()
	switch {
	case err != nil && cmd.Context().Err() != nil: // an interrupted command prints no error
		cli.Warnf(cmd, "do not erase broker %d, which may have the only intact copies of its replicas", broker)
		return cmd.Context().Err()
	case err != nil:
		return fmt.Errorf("the replicas have moved, but do not erase broker %d, which may have their only intact copies: %w", broker, err)
	case !w.answered:
		cli.Warnf(cmd, "broker %d is down or cannot report its checks for damage; run quorate cluster scrub before you erase its disk", broker)
	case w.left.Aside > 0:
		cli.Warnf(cmd, "broker %d has set-aside data, which does not move; see quorate aside list before you erase its disk", broker)
	}
	return nil
}

// A checkWatch follows the leftovers of one broker.
type checkWatch struct {
	cluster  *cluster
	broker   int32
	answered bool
	left     storage.Leftovers // the last answer
}

func (w *checkWatch) await(ctx context.Context, progress *progress) error {
	patience := checkPatience{timeout: w.cluster.timeout}
	for {
		if err := w.cluster.ask(ctx, "ask the broker", w.poll); err != nil {
			return errors.New(err.Error() + "; if it is broken, stop it") // a wrapped timeout would be reported as the cluster's
		}
		if w.left.Unchecked == 0 {
			return nil
		}
		if err := patience.observe(time.Now(), w.left); err != nil {
			return err
		}
		progress.show(time.Now(), func() string { return phrase.Plural(w.left.Unchecked, "partition") + " still to check for damage" })
		if err := sleep.OrError(ctx, retryPause); err != nil {
			return err
		}
	}
}

// poll succeeds without an answer if the broker has been down from the start, or cannot tell this client.
func (w *checkWatch) poll(ctx context.Context, controller kmsg.Requestor) error {
	brokers, _, err := view.RegisteredBrokers(ctx, controller)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(brokers, func(b view.Broker) bool { return b.ID == w.broker && !b.Fenced }) {
		if w.answered {
			return errors.New("it has gone down")
		}
		return nil
	}
	var left storage.Leftovers
	latest, err := storage.CountLeftovers.Do(ctx, controller, struct{}{}) // for the index that includes the moves
	if err == nil {
		left, err = storage.CountLeftovers.Do(ctx, w.cluster.client.Broker(int(w.broker)), struct{}{})
	}
	if !w.answered && (errors.Is(err, storage.ErrUnsupported) || errors.Is(err, kerr.ClusterAuthorizationFailed)) {
		return nil
	}
	if err != nil {
		return err
	}
	if w.left, w.answered = left, true; left.Index < latest.Index || left.Open > 0 {
		return errors.New("it has not applied the moves yet")
	}
	return nil
}

// checkPatience decides when to stop waiting for checks.
type checkPatience struct {
	timeout         time.Duration
	last            storage.Leftovers
	wellAt, movedAt time.Time
}

func (p *checkPatience) observe(now time.Time, left storage.Leftovers) error {
	if left.Failing == 0 || p.wellAt.IsZero() {
		p.wellAt = now
	}
	if left.Unchecked != p.last.Unchecked || left.Steps != p.last.Steps {
		p.last, p.movedAt = left, now
	}
	switch {
	case left.Failing > 0 && now.Sub(p.wellAt) >= p.timeout:
		return fmt.Errorf("the checks of %s keep failing; see quorate cluster health", phrase.Plural(left.Failing, "partition"))
	case now.Sub(p.movedAt)-stallGrace >= p.timeout:
		return fmt.Errorf("the checks of %s make no progress; see quorate cluster health", phrase.Plural(left.Unchecked, "partition"))
	}
	return nil
}
