package interbroker

import (
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/test/must"
)

func TestLaneLeavesAnAddressThatAnotherBrokerHasTaken(t *testing.T) {
	t.Parallel()
	first, second, third := newPeer(t, always), newPeer(t, always), newPeer(t, always)
	var addresses atomic.Pointer[[]string]
	addresses.Store(&[]string{first.listener.Addr().String(), second.listener.Addr().String()})
	p := New(Config{}, func(int32) []string { return *addresses.Load() }, slog.New(slog.DiscardHandler))
	defer p.Close()
	reaches := func(what string, b *peer) {
		t.Helper()
		must.Eventually(t, what, func() bool {
			_, err := p.Request(within(t, time.Minute), 2, LaneControl, &kmsg.BrokerHeartbeatRequest{})
			return err == nil && b.requests() > 0
		})
	}
	reaches("the first address answers", first)
	p.Misdirected(2, LaneControl)
	reaches("the second address answers", second)
	addresses.Store(&[]string{third.listener.Addr().String()})
	reaches("the new address answers", third)
}
