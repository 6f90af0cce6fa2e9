package server

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/test/must"
)

func TestAddressesAreBounded(t *testing.T) {
	a := newAddresses(1)
	now := time.Unix(1000, 0)
	for i := range uint32(3 * maxAddresses) {
		ip := netip.AddrFrom4([4]byte(binary.BigEndian.AppendUint32(nil, i)))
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
	must.Eventually(t, "a connection refused", func() bool {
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

func TestOnlyNewCredentialsCountAsGuesses(t *testing.T) {
	a, ip, now := newAddresses(3), netip.MustParseAddr("192.0.2.1"), time.Unix(1000, 0)
	for range 100 {
		if !a.guess(ip, "monitor:outdated", now) || !a.guess(ip, "monitor:right", now) {
			t.Fatal("a repeated password has used up the rate")
		}
	}
	if !a.guess(ip, "admin:first", now) || a.guess(ip, "other:second", now) || a.guess(ip, "monitor:right", now) {
		t.Error("want exactly three different credentials, and then the same refusal for all")
	}
	if !a.connect(ip, now) {
		t.Error("logins have used up the rate of Kafka connections")
	}
	for i := range 3 * maxTried {
		a.guess(ip, fmt.Sprint(i), now.Add(time.Duration(i)*time.Second))
	}
	if n := len(a.known[ip].tried); n != maxTried {
		t.Errorf("%d credentials are remembered, want %d", n, maxTried)
	}
}
