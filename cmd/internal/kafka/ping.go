package kafka

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// stragglerWait is how long the other bootstrap addresses may take after one has answered.
const stragglerWait = 500 * time.Millisecond

// PingOnce checks that a broker answers. It asks all bootstrap addresses at once, and takes those that hang out of this
// client and of later ones: a client takes its addresses in turn, and would wait for each of them again and again.
// If one has answered, it becomes the client's first seed broker.
func (c *Connection) PingOnce(ctx context.Context, client *kgo.Client) error {
	all, _, err := c.check()
	if err != nil {
		return err
	}
	isNew := len(client.DiscoveredBrokers()) == 0
	if len(all) == 1 && isNew {
		return client.Ping(ctx)
	}
	if c.responsive.Load() != nil { // an address that hung before may answer now
		if err := client.UpdateSeedBrokers(all...); err != nil {
			return err
		}
	}
	errs := pingEach(ctx, client.SeedBrokers())
	var answering, closed []string
	for i, err := range errs {
		switch {
		case err == nil:
			answering = append(answering, all[i])
		case isStarting(err) && !isSilence(err): // it costs no time, and a long command may need it later
			closed = append(closed, all[i])
		}
	}
	if len(answering) == 0 {
		if !isNew && client.Ping(ctx) == nil { // a broker that the client has learned of
			return nil
		}
		return mostTelling(errs)
	}
	if responsive := slices.Concat(answering, closed); !slices.Equal(responsive, all) {
		c.responsive.Store(&responsive)
		if err := client.UpdateSeedBrokers(responsive...); err != nil {
			return err
		}
	} else if c.responsive.Load() != nil {
		c.responsive.Store(&all)
	}
	if !isNew {
		return nil
	}
	return client.Ping(ctx) // so that the client learns of the brokers
}

// pingEach returns each broker's error. It waits for all of them, but at most stragglerWait after the first answer.
func pingEach(ctx context.Context, brokers []*kgo.Broker) []error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	errs := make([]error, len(brokers))
	var asked sync.WaitGroup
	for i, b := range brokers {
		asked.Go(func() {
			_, errs[i] = b.Request(ctx, &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}})
			if errs[i] == nil {
				time.AfterFunc(stragglerWait, cancel)
			}
		})
	}
	asked.Wait()
	return errs
}

func isSilence(err error) bool {
	timeout, ok := errors.AsType[net.Error](err)
	return ok && timeout.Timeout() || errors.Is(err, context.Canceled)
}

// mostTelling prefers the error of a broker that has reacted, such as a refused login, to that of one that is absent.
func mostTelling(errs []error) error {
	for _, err := range errs {
		if !isStarting(err) && !isSilence(err) {
			return err
		}
	}
	return errs[len(errs)-1]
}
