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

// AwaitChecks waits until a broker has deleted the replicas that were moved away. Until then it may have the only intact
// copies, and operators erase a broker once a command calls it empty. timeout applies to a broker that does not answer.
func AwaitChecks(ctx context.Context, cmd *cobra.Command, client *kgo.Client, timeout time.Duration, broker int32) error {
	c, progress := &cluster{client: client, timeout: timeout, controller: -1}, newProgress(cmd.ErrOrStderr())
	progress.next = time.Now().Add(pipeInterval) // small replicas need no mention
	defer progress.clear()
	for {
		left, err := c.leftovers(ctx, broker)
		switch {
		case err != nil:
		case left.Failing > 0:
			err = fmt.Errorf("the checks of %s keep failing; see quorate cluster health", phrase.Plural(left.Failing, "partition"))
		case left.Unchecked == 0:
			if left.Aside > 0 {
				progress.clear()
				cli.Warnf(cmd, "broker %d has set-aside data, which does not move; see quorate aside list before you erase its disk", broker)
			}
			return nil
		default:
			remaining := phrase.Plural(left.Unchecked, "partition") + " still to check for damage"
			progress.show(time.Now(), func() string { return remaining })
			if sleep.For(ctx, retryPause) {
				continue
			}
			err = errors.New(remaining)
		}
		return fmt.Errorf("the replicas have moved, but broker %d may have their only intact copies, so keep it running: %w", broker, err)
	}
}

// leftovers returns none for a broker that is down, or that cannot tell this client.
func (c *cluster) leftovers(ctx context.Context, id int32) (left storage.Leftovers, err error) {
	err = c.ask(ctx, "ask the broker", func(ctx context.Context, controller kmsg.Requestor) error {
		brokers, _, err := view.RegisteredBrokers(ctx, controller)
		if err != nil || !slices.ContainsFunc(brokers, func(b view.Broker) bool { return b.ID == id && !b.Fenced }) {
			left = storage.Leftovers{}
			return err
		}
		latest, err := storage.CountLeftovers.Do(ctx, controller, struct{}{})
		if err == nil {
			left, err = storage.CountLeftovers.Do(ctx, c.client.Broker(int(id)), struct{}{})
		}
		if errors.Is(err, storage.ErrUnsupported) || errors.Is(err, kerr.ClusterAuthorizationFailed) {
			return nil
		}
		if err == nil && (left.Index < latest.Index || left.Open > 0) {
			return errors.New("it has not applied the moves yet")
		}
		return err
	})
	return left, err
}
