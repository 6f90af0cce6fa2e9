package replica

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/core/replication/replica/isr"
	"github.com/quorate/quorate/protocol"
)

// A follower may be in the ISR, and electable, from the moment the leader asks for it.
func TestAcksAllWaitsForAPendingJoiner(t *testing.T) {
	for _, tt := range []struct {
		name                     string
		request, partition, want protocol.ErrorCode
	}{
		{name: "accepted, and the image is late", want: protocol.RequestTimedOut},
		{name: "unknown outcome", request: protocol.NotController, want: protocol.RequestTimedOut},
		{name: "refused", partition: protocol.IneligibleReplica},
	} {
		t.Run(tt.name, func(t *testing.T) {
			asLeader(t, []int32{1}, func(t *testing.T, p fixture) {
				p.m.isr.controller = controllerFunc(func() (_, _ protocol.ErrorCode) { return tt.request, tt.partition })
				p.background(p.m.isr.run)
				_, err := p.Read(fetchOf(2, 2, 0, 0))
				p.must(err)
				a, err := produce(p.Partition, AcksAll, "a")
				p.must(err)
				ctx, cancel := contextWithin(p.m.cfg.silentAfter() * 7 / 4) // the follower has gone silent by then
				defer cancel()
				wantCode(t, p.AwaitAcks(ctx, a, AcksAll), tt.want)
			})
		})
	}
}

func TestShrinkIsRequestedUntilAnImageConfirmsIt(t *testing.T) {
	asLeader(t, []int32{1, 2}, func(t *testing.T, p fixture) {
		var requests atomic.Int32
		p.m.isr.controller = controllerFunc(func() (_, _ protocol.ErrorCode) {
			requests.Add(1)
			return protocol.None, protocol.None
		})
		wantAfter := func(d time.Duration, want int32) {
			t.Helper()
			pass(d)
			if requests.Load() != want {
				t.Errorf("%d requests, want %d", requests.Load(), want)
			}
		}
		p.background(p.m.isr.run)
		wantAfter(p.m.cfg.ReplicaLagTimeMax, 0)
		wantAfter(p.m.cfg.ReplicaLagTimeMax/2, 1)
		wantAfter(isr.RetryInterval, 2)
		p.setISR(1)
		wantAfter(time.Second, 2)
		if !p.m.isr.pending.empty() {
			t.Error("the finished change is still queued")
		}
	})
}
