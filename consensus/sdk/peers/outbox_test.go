package peers

import (
	"encoding/binary"
	"slices"
	"sync"
	"testing"
)

func wantEmpty(t *testing.T, r *rotation, lanes ...*lane) {
	t.Helper()
	if count, bytes := r.outbox.count.Load(), r.outbox.bytes.Load(); count != 0 || bytes != 0 || len(r.turns) != 0 {
		t.Errorf("%d messages, %d bytes and %d groups are left", count, bytes, len(r.turns))
	}
	for i, l := range lanes {
		if count := l.count.Load(); count != 0 {
			t.Errorf("group %d counts %d messages", i, count)
		}
	}
}

func TestQuietGroupOvertakesABacklog(t *testing.T) {
	o, busy, quiet := newOutbox(64), new(lane), new(lane)
	for o.put(busy, Bytes("append")) {
	}
	if !o.put(quiet, Bytes("heartbeat")) {
		t.Fatal("the busy group left no room")
	}
	r := &rotation{outbox: o}
	var order []*lane
	for next, ok := r.take(); ok; next, ok = r.take() {
		order = append(order, next.lane)
	}
	if i := slices.Index(order, quiet); i != 1 {
		t.Errorf("the heartbeat is message %d", i)
	}
	wantEmpty(t, r, busy, quiet)
}

// The sender empties the channel at once, which must not make room for more.
func TestOutboxLimitsItsMessages(t *testing.T) {
	o, busy := newOutbox(64), new(lane)
	fill := func(next func() *lane) (added int) {
		for o.put(next(), Bytes("m")) {
			added++
		}
		return added
	}
	if added := fill(func() *lane { return busy }); added != 56 {
		t.Errorf("one group has queued %d messages, want 56", added)
	}
	r := &rotation{outbox: o}
	r.take()
	if added := fill(func() *lane { return busy }); added != 1 {
		t.Errorf("one sent message has made room for %d", added)
	}
	if added := fill(func() *lane { return new(lane) }); added != 8 || o.length() != 64 {
		t.Errorf("%d quiet groups have found room, and %d messages wait; want 8 and 64", added, o.length())
	}
}

// spiller is a message whose content can be read again.
type spiller struct{ Bytes }

func (spiller) Spill() Message { return Bytes(nil) }

func TestOutboxLimitsItsBytes(t *testing.T) {
	o, group, big := newOutbox(2048), new(lane), make(Bytes, 1<<20)
	for range 1000 {
		if !o.put(group, spiller{big}) || o.bytes.Load() > outboxBytes {
			t.Fatalf("%d bytes in %d messages", o.bytes.Load(), o.length())
		}
	}
	if o.put(group, big) {
		t.Error("a full outbox took a large message that cannot be spilled")
	}
	if !o.put(group, Bytes("heartbeat")) || !o.put(new(lane), big) {
		t.Error("a full outbox refused a small message, or another group's first")
	}
	r := &rotation{outbox: o}
	for _, ok := r.take(); ok; _, ok = r.take() {
	}
	wantEmpty(t, r, group)
}

func TestConcurrentGroupsLoseNoAcceptedMessage(t *testing.T) {
	o, groups := newOutbox(64), []*lane{{}, {}, {}, {}}
	accepted := make([]uint32, len(groups))
	var loops sync.WaitGroup
	for i, l := range groups {
		loops.Go(func() {
			for range 5000 {
				if o.put(l, Bytes(binary.BigEndian.AppendUint32(nil, accepted[i]))) {
					accepted[i]++
				}
			}
		})
	}
	go func() {
		loops.Wait()
		close(o.messages)
	}()
	r, received := &rotation{outbox: o}, make([]uint32, len(groups))
	for m := range o.messages {
		r.add(m)
		for next, ok := r.take(); ok; next, ok = r.take() {
			i := slices.Index(groups, next.lane)
			if got := binary.BigEndian.Uint32(next.message.(Bytes)); got != received[i] {
				t.Fatalf("group %d: got message %d, want %d", i, got, received[i])
			}
			received[i]++
		}
	}
	if !slices.Equal(received, accepted) {
		t.Errorf("received %v messages of %v", received, accepted)
	}
	wantEmpty(t, r, groups...)
}

func TestLanesOfRetiredPeersAreForgotten(t *testing.T) {
	k, old, current := new(Link), newPeer(2, nil, 64), newPeer(3, nil, 64)
	kept := k.lane(current)
	k.lane(old)
	close(old.retired)
	k.lane(newPeer(2, nil, 64))
	if _, ok := (*k.lanes.Load())[old.retired]; ok || k.lane(current) != kept {
		t.Errorf("the retired peer has a lane: %t; the other has kept its lane: %t", ok, k.lane(current) == kept)
	}
}
