package reassignment

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// firstLookup is how long the first search for the controller may take. Each further one gets a little longer.
const firstLookup = 2 * time.Second

var errNoController = errors.New("no controller answers")

// findController returns a controller that answers. It asks all brokers at once, and does not wait for the rest: the
// client cannot abandon a connection to a broker that hangs, which may be the very one that is being drained.
func (c *cluster) findController(ctx context.Context, limit time.Duration) (int32, error) {
	asked := []kmsg.Requestor{c.client} // which also renews the client's list of brokers
	for _, b := range slices.Concat(c.client.DiscoveredBrokers(), c.client.SeedBrokers()) {
		asked = append(asked, b)
	}
	answers := make(chan int32, len(asked))
	for _, broker := range asked {
		go func() {
			// Cancelling a request closes its connection, which the caller may be using by then.
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), max(limit, brokerPatience))
			defer cancel()
			id := controllerOf(ctx, broker)
			if id >= 0 && controllerOf(ctx, c.client.Broker(int(id))) != id {
				id = -1
			}
			answers <- id
		}()
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for range asked {
		select {
		case id := <-answers:
			if id >= 0 {
				return id, nil
			}
		case <-ctx.Done():
			return -1, errNoController
		}
	}
	return -1, errNoController
}

// controllerOf returns the live broker that a broker takes for the controller, or -1.
func controllerOf(ctx context.Context, broker kmsg.Requestor) int32 {
	resp, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}).RequestWith(ctx, broker)
	if err != nil || !slices.ContainsFunc(resp.Brokers, func(b kmsg.MetadataResponseBroker) bool { return b.NodeID == resp.ControllerID }) {
		return -1
	}
	return resp.ControllerID
}
