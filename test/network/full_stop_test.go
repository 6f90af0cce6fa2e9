//go:build integration && linux

package network

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/test/must"
)

// All nodes are stopped together and started again. The same producers and consumers of each library continue every time,
// and nothing is lost.
//
//test:long
func TestClientsOutlastFullStops(t *testing.T) {
	onEachBackend(t, outlastFullStops)
}

func outlastFullStops(t *testing.T, backend string) {
	s := newScene(t, backend)
	for stop := 1; stop <= 20; stop++ {
		passed := t.Run(fmt.Sprint(stop), func(t *testing.T) {
			ctx := within(t, 2*time.Minute)
			var nodes errgroup.Group
			for _, n := range s.cluster.Nodes() {
				nodes.Go(func() error { return stopWatched(ctx, n) })
			}
			must.NoError(t, nodes.Wait())
			for _, n := range s.cluster.Nodes() {
				must.NoError(t, s.lan.hosts[n.ID].namespace.Do(n.Start)) // without the gate, which serves only one process
			}
			for _, n := range s.cluster.Nodes() {
				must.NoError(t, n.AwaitReady(ctx))
			}
			must.NoError(t, s.awaitProgress(ctx))
		})
		if !passed {
			return
		}
	}
	ctx := within(t, time.Minute)
	must.NoError(t, s.each(func(a application) error { return a.finish(ctx) }))
}

// stopWatched stops a node, which must list brokers for as long as it answers. The clients alone would not show an empty
// list reliably, because most of them recover from it.
func stopWatched(ctx context.Context, n *lab.Node) error {
	client, err := lab.Client(n.Client)
	if err != nil {
		return err
	}
	defer client.Close()
	watching, stopped := context.WithCancel(ctx)
	var watcher errgroup.Group
	watcher.Go(func() error {
		for sleep.For(watching, 20*time.Millisecond) {
			req := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}
			if resp, err := req.RequestWith(watching, client.SeedBrokers()[0]); err == nil && len(resp.Brokers) == 0 {
				return fmt.Errorf("node %d has listed no brokers", n.ID)
			}
		}
		return nil
	})
	err = n.Stop(ctx)
	stopped()
	return errors.Join(err, watcher.Wait())
}
