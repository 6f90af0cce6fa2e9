package server

import (
	"context"
	"net/netip"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/test/wallclock"
)

// A throttled response is sent immediately. Its connection is then muted for that time, while others
// are served (KIP-219).
func TestThrottledConnectionIsMuted(t *testing.T) {
	t.Parallel()
	h := start(t, nil)
	const wait = 400 * time.Millisecond
	h.handler.throttle[1] = int32(wait.Milliseconds())
	c, other := h.dial(t, "clients"), h.dial(t, "clients")
	begun := time.Now()
	c.send(request(1, &kmsg.MetadataRequest{}, 1))
	if id, _ := c.answer(); id != 1 {
		t.Fatalf("got answer %d, want 1", id)
	}
	c.send(request(2, &kmsg.MetadataRequest{}, 1))
	other.send(request(3, &kmsg.MetadataRequest{}, 1))
	if id, _ := other.answer(); id != 3 {
		t.Fatalf("got answer %d, want 3", id)
	}
	if id, _ := c.answer(); id != 2 {
		t.Fatalf("got answer %d, want 2", id)
	}
	if took := time.Since(begun); took < wait {
		t.Errorf("the connection was read again after %v, want %v", took, wait)
	}
	c.send(request(4, &kmsg.MetadataRequest{}, 1)) // no longer muted
	c.answer()
	if got := testutil.ToFloat64(h.metrics.throttled.WithLabelValues("Metadata")); got != wait.Seconds() {
		t.Errorf("quorate_throttle_seconds_total is %v, want %v", got, wait.Seconds())
	}
}

// told returns the throttle_time_ms of a Metadata response.
func (c *client) told(id int32) time.Duration {
	c.t.Helper()
	c.send(request(id, &kmsg.MetadataRequest{}, 9))
	got, body := c.answer()
	resp := kmsg.MetadataResponse{Version: 9}
	if err := resp.ReadFrom(body[1:]); got != id || err != nil { // no tags in its header
		c.t.Fatalf("got answer %d (%v), want %d", got, err, id)
	}
	return time.Duration(resp.ThrottleMillis) * time.Millisecond
}

// A malformed request mutes its connection, and the response says for how long.
func TestMalformedRequestMutes(t *testing.T) {
	t.Parallel()
	h := start(t, nil)
	c := h.dial(t, "clients")
	begun, waits := time.Now(), time.Duration(0)
	for id := range int32(4) {
		h.handler.setMalformed(id)
		told, want := c.told(id), penaltyFirst<<id
		if told < want/2-time.Millisecond || told > want {
			t.Errorf("told to wait %v after %d malformed requests, want between half of %v and all of it", told, id+1, want)
		}
		waits += told
	}
	if told := c.told(12); told != 0 {
		t.Errorf("told to wait %v after a good request", told)
	}
	if took := time.Since(begun); took < waits {
		t.Errorf("the connection was read again after %v, want at least %v", took, waits)
	}
	if got := testutil.ToFloat64(h.metrics.penalties.WithLabelValues("clients")); got < waits.Seconds() {
		t.Errorf("quorate_connection_penalty_seconds_total is %v, want %v", got, waits.Seconds())
	}
}

// A long throttle delays neither the response nor the server's shutdown.
func TestMutedConnectionStops(t *testing.T) {
	t.Parallel()
	h := start(t, nil)
	h.handler.throttle[1] = 3_600_000 // capped at maxMute
	c := h.dial(t, "clients")
	c.send(request(1, &kmsg.MetadataRequest{}, 1), request(2, &kmsg.MetadataRequest{}, 1))
	c.answer()
	other := h.dial(t, "clients")
	other.send(request(3, &kmsg.MetadataRequest{}, 1))
	other.answer()
	h.stop()
}

// Connections between brokers are never muted.
func TestClusterIsNotMuted(t *testing.T) {
	t.Parallel()
	h := start(t, nil)
	h.handler.throttle[1] = 3_600_000
	c := h.dial(t, "cluster")
	c.send(request(1, &kmsg.MetadataRequest{}, 1))
	c.answer()
	c.send(request(2, &kmsg.MetadataRequest{}, 1))
	c.answer()
}

func TestLiftingEndsOneThrottleAndNoPenalty(t *testing.T) {
	t.Parallel()
	c, lifted := &conn{}, false
	want := func(left time.Duration) {
		t.Helper()
		c.mute.liftIfDue()
		if c.mute.left().Round(time.Hour) != left {
			t.Errorf("muted for %v, want %v", c.mute.left(), left)
		}
	}
	(&Request{conn: c}).UnmuteWhen(func() bool { return lifted })
	c.mute.penalty.extend(time.Hour)
	c.mute.throttle.extend(2 * time.Hour)
	want(2 * time.Hour)
	lifted = true
	want(time.Hour)
	c.mute.throttle.extend(3 * time.Hour)
	want(3 * time.Hour)
}

func TestMuteIsBounded(t *testing.T) {
	t.Parallel()
	h := start(t, nil)
	c := newConn(h.listeners[0], nil, netip.AddrPort{})
	c.throttle("Metadata", time.Hour)
	if d := c.mute.left(); d > maxMute || d < maxMute/2 {
		t.Errorf("muted for %v, want %v", d, maxMute)
	}
	(&Request{conn: c}).Mute(time.Millisecond) // the longer wait counts
	if d := c.mute.left(); d < maxMute/2 {
		t.Errorf("muted for %v after a shorter wait", d)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := c.awaitUnmuted(ctx); err == nil {
		t.Error("the wait continues after the connection has ended")
	}
}

func TestStepsOfTheClockChangeNoWait(t *testing.T) {
	for _, step := range []time.Duration{30 * time.Minute, -30 * time.Minute} {
		t.Run(step.String(), func(t *testing.T) {
			var over, lasting mute
			var due dueTime
			over.throttle.extend(time.Nanosecond)
			lasting.throttle.extend(10 * time.Minute)
			due.set(time.Now(), 10*time.Minute)
			wallclock.Step(t, step)
			if over.left() != 0 || lasting.left() == 0 || lasting.left() > 10*time.Minute {
				t.Errorf("got throttles of %v and %v, want none and 10 minutes", over.left(), lasting.left())
			}
			if now := time.Now(); due.dueBefore(now) || !due.dueBefore(now.Add(11*time.Minute)) {
				t.Error("the step has changed when a request is overdue")
			}
		})
	}
}
