package group

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/protocol"
)

// disk is a broker with a real log, alone in its cluster.
type disk struct {
	*broker
	stop func()
}

func openDisk(t *testing.T, dir string, imgs *images) *disk {
	t.Helper()
	cfg := replica.DefaultConfig()
	cfg.BrokerID, cfg.DataDir = 1, dir
	manager := replica.NewManager(cfg, imgs, nil, nil, nil, discard, nil)
	groups := DefaultConfig()
	groups.InitialRebalanceDelay = 0
	c := New(groups, imgs, manager, epochEnds{}, discard)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 2)
	go func() { done <- manager.Run(ctx) }()
	go func() { done <- c.Run(ctx) }()
	manager.OnImage(metadata.Empty(), imgs.Current())
	stop := func() {
		cancel()
		for range 2 {
			if err := <-done; err != nil {
				t.Errorf("Run: %v", err)
			}
		}
	}
	return &disk{broker: &broker{Coordinator: c, t: t, images: imgs}, stop: stop}
}

// await retries f until the partition has loaded.
func (d *disk) await(what string, f func() protocol.ErrorCode) {
	d.t.Helper()
	deadline := time.Now().Add(time.Minute)
	for {
		code := f()
		if code == protocol.None {
			return
		}
		if time.Now().After(deadline) {
			d.t.Fatalf("%s: still %v", what, code)
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// A group stored in an on-disk log survives a broker restart.
func TestOnDisk(t *testing.T) {
	dir, imgs := t.TempDir(), &images{}
	imgs.apply(t, slices.Concat(topicRecords(9, OffsetsTopic, 3), topicRecords(1, "orders", 3))...)
	d := openDisk(t, dir, imgs)
	c := d.consumer()
	d.await("join", c.join)
	want(t, "sync", c.sync(), protocol.None)
	want(t, "commit", c.commit("orders", 0, 5), protocol.None)
	d.stop()

	d = openDisk(t, dir, imgs)
	defer d.stop()
	c.b = d.broker
	d.await("commit after the restart", func() protocol.ErrorCode { return c.commit("orders", 1, 6) })
	want(t, "heartbeat", c.heartbeat(), protocol.None)
	want(t, "sync", c.sync(), protocol.None)
	if c.assignment != "for "+c.id {
		t.Errorf("got assignment %q, want %q", c.assignment, "for "+c.id)
	}
	d.wantOffsets("g", map[topicPartition]int64{tp("orders", 0): 5, tp("orders", 1): 6})
}

// One rebalance is one batch, which may exceed max.message.bytes. Long member ids stand in for
// thousands of members.
//
//test:omit mutate
func TestLargeRebalanceOnDisk(t *testing.T) {
	const members = 50
	dir, imgs := t.TempDir(), &images{}
	imgs.apply(t, metadata.FeatureLevelRecord{Level: metadata.LatestFeatureLevel})
	imgs.apply(t, topicRecords(9, OffsetsTopic, 1)...)
	d := openDisk(t, dir, imgs)
	var a *agent
	for range members {
		a = d.agent("many")
		a.id += strings.Repeat("-", 30_000)
		d.await("join", a.join)
	}
	imgs.apply(t, topicRecords(7, "many", members)...)
	d.await("heartbeat", a.beat)
	d.stop()

	d = openDisk(t, dir, imgs)
	defer d.stop()
	a.b = d.broker
	d.await("heartbeat after the restart", a.beat)
	if len(a.owned) != 1 {
		t.Errorf("the member owns %v, want one partition", a.owned)
	}
}
