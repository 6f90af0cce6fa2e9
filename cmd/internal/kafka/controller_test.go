package kafka

import (
	"context"
	"testing"
	"time"

	"github.com/quorate/quorate/test/quoratetest"
)

// A drain or a rebalance keeps one client for as long as it runs.
func TestControllerFollowsAnElection(t *testing.T) {
	c := quoratetest.Start(t, quoratetest.Config{Nodes: 3})
	client, err := (&Connection{Bootstrap: c.Addrs(), Timeout: time.Minute}).NewClient()
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	successor := func(old int32) (id int32) {
		if !PollUntil(ctx, func() bool { id, err = Controller(ctx, client); return err == nil && id != old }) {
			t.Fatalf("got controller %d, %v; want a successor of %d", id, err, old)
		}
		return id
	}
	first := successor(-1)
	if err := c.Nodes()[first-1].Stop(); err != nil {
		t.Fatal(err)
	}
	successor(first)
}
