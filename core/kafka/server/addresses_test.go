package server

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestPenaltyGrowsAndFades(t *testing.T) {
	a := newAddresses(0)
	bad, good := netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.2")
	now := time.Unix(1000, 0)
	check := func(when string, at time.Time, most time.Duration, wantMillis int64) {
		t.Helper()
		want := time.Duration(wantMillis) * time.Millisecond
		if got := a.penalty(bad, at, most); got < want/2 || got > want {
			t.Errorf("%s: got penalty %v with limit %v, want between half of %v and all of it", when, got, most, want)
		}
	}
	for i, want := range []int64{0, 50, 100, 200, 400, 800, 1600, 3200, 6400, 12800, 25600, 30000, 30000} {
		when := fmt.Sprintf("after %d violations", i)
		check(when, now, penaltyMax, want)
		check(when, now, penaltyNew, min(want, 2000))
		a.violated(bad, now)
	}
	if got := a.penalty(good, now, penaltyMax); got != 0 {
		t.Errorf("got penalty %v for an address without violations, want 0", got)
	}
	for range 100 {
		a.violated(bad, now)
	}
	check("after a while", now.Add(2*forgiveness), penaltyMax, 400) // 16, 8, 4
	check("after an hour", now.Add(time.Hour), penaltyMax, 0)
}

// Connections that begin to wait at the same moment do not resume at the same moment, however many
// there are.
func TestPenaltiesAreSpread(t *testing.T) {
	a := newAddresses(0)
	bad, now := netip.MustParseAddr("192.0.2.1"), time.Unix(1000, 0)
	for range 16 {
		a.violated(bad, now)
	}
	for _, most := range []time.Duration{penaltyNew, penaltyMax} {
		const connections = 500
		var tenths [10]int
		for range connections {
			tenths[(a.penalty(bad, now, most)-most/2)*10/(most/2)]++
		}
		if got := slices.Max(tenths[:]); got > connections/5 {
			t.Errorf("%d of %d resume within a tenth of the time: %v", got, connections, tenths)
		}
	}
}

func TestAddressesAreBounded(t *testing.T) {
	a := newAddresses(1)
	now := time.Unix(1000, 0)
	for i := range uint32(3 * maxAddresses) {
		ip := netip.AddrFrom4([4]byte(binary.BigEndian.AppendUint32(nil, i)))
		a.violated(ip, now)
		a.connect(ip, now)
	}
	if n := len(a.known); n > maxAddresses {
		t.Errorf("got %d tracked addresses, want at most %d", n, maxAddresses)
	}
}

func TestConnectionRatePerAddress(t *testing.T) {
	a := newAddresses(5)
	one, other := netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.2")
	now := time.Unix(1000, 0)
	made := func(ip netip.Addr, tries int) (n int) {
		for range tries {
			if a.connect(ip, now) {
				n++
			}
		}
		return n
	}
	if n := made(one, 20); n != 5 {
		t.Errorf("got %d connections in a burst, want 5", n)
	}
	if n := made(other, 20); n != 5 {
		t.Errorf("got %d connections from another address, want 5", n)
	}
	now = now.Add(400 * time.Millisecond)
	if n := made(one, 20); n != 2 {
		t.Errorf("got %d connections after 0.4 s, want 2", n)
	}
}

func TestOverallConnectionRate(t *testing.T) {
	var b bucket
	now := time.Unix(1000, 0)
	for range 10 {
		if wait := b.take(10, now); wait != 0 {
			t.Fatalf("got delay %v within the limit, want 0", wait)
		}
	}
	wait := b.take(10, now)
	if wait <= 0 || wait > 101*time.Millisecond {
		t.Errorf("got delay %v, want a tenth of a second", wait)
	}
	if again := b.take(10, now.Add(wait)); again != 0 {
		t.Errorf("got delay %v after waiting, want 0", again)
	}
}

// An address that makes too many connections is refused; brokers are not.
func TestConnectionRateIsRefused(t *testing.T) {
	t.Parallel()
	h := start(t, func(c *Config) { c.MaxConnectionRatePerIP = 1 })
	refused := h.metrics.refused.WithLabelValues("clients", "max_connection_creation_rate_per_ip")
	eventually(t, "a connection refused", func() bool {
		h.dial(t, "clients")
		return testutil.ToFloat64(refused) > 0
	})
	for id := range int32(20) {
		c := h.dial(t, "cluster")
		c.send(request(id, &kmsg.AlterPartitionRequest{}, 3))
		if got, _ := c.answer(); got != id {
			t.Errorf("a broker got answer %d, want %d", got, id)
		}
	}
}

// An address that violates the protocol has its next connection delayed, but still served.
func TestViolationsArePenalised(t *testing.T) {
	t.Parallel()
	h := start(t, nil)
	for range 3 {
		c := h.dial(t, "clients")
		c.send([]byte{0x7f, 0xff, 0xff, 0xff, 0, 3, 0, 9}) // an invalid length
		c.wantClosed()
	}
	eventually(t, "penalised", func() bool {
		return h.addresses.penalty(netip.MustParseAddr("127.0.0.1"), time.Now(), penaltyNew) >= penaltyFirst
	})
	c := h.dial(t, "clients")
	c.send(request(1, &kmsg.MetadataRequest{}, 9))
	if id, _ := c.answer(); id != 1 {
		t.Errorf("got answer %d, want 1", id)
	}
}
