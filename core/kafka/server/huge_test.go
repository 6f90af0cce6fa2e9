package server

import (
	"encoding/binary"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/test/must"
)

// wideMetadata returns a Metadata request larger than hugeRequest.
func wideMetadata(id int32) []byte {
	req := &kmsg.MetadataRequest{Topics: make([]kmsg.MetadataRequestTopic, 25_000)}
	for i := range req.Topics {
		req.Topics[i].Topic = new(strings.Repeat("x", 48))
	}
	return request(id, req, 9)
}

// Huge requests are served alongside others, even if one that would exceed their whole budget is
// announced and never arrives.
func TestHugeRequests(t *testing.T) {
	t.Parallel()
	h := start(t, func(c *Config) { c.ReadTimeout = time.Second })
	wide := wideMetadata(1)
	if len(wide) <= hugeRequest {
		t.Fatalf("the request has only %d bytes", len(wide))
	}
	stuck := slices.Clone(wide[:100_000])
	binary.BigEndian.PutUint32(stuck, uint32(h.cfg.MaxRequestBytes))
	liar := h.dial(t, "clients")
	liar.send(stuck)
	must.Eventually(t, "memory reserved for the stalled request", func() bool {
		m := &h.memory[Client].huge
		if free := m.free.TryAcquire(1); free {
			m.free.Release(1)
			return false
		}
		return true
	})
	small, honest := h.dial(t, "clients"), h.dial(t, "clients")
	small.send(request(2, &kmsg.MetadataRequest{}, 9))
	if id, _ := small.answer(); id != 2 {
		t.Errorf("got answer %d, want 2", id)
	}
	honest.send(wide)
	if id, _ := honest.answer(); id != 1 {
		t.Errorf("got answer %d, want 1", id)
	}
	liar.wantClosed()
	must.Eventually(t, "the memory released", func() bool {
		m := &h.memory[Client].huge
		free := m.free.TryAcquire(m.most)
		if free {
			m.free.Release(m.most)
		}
		return free
	})
}

// Huge responses are built one at a time when memory is short. Small ones do not wait for them.
func TestHugeAnswersWait(t *testing.T) {
	t.Parallel()
	h := start(t, nil)
	release := make(chan struct{})
	h.handler.hold[1] = release
	h.handler.answerBytes[1], h.handler.answerBytes[2] = 1<<30, 2<<20
	first, second, small := h.dial(t, "clients"), h.dial(t, "clients"), h.dial(t, "clients")
	called := func() []int32 {
		h.handler.mu.Lock()
		defer h.handler.mu.Unlock()
		return slices.Clone(h.handler.called)
	}
	first.send(request(1, &kmsg.MetadataRequest{}, 9))
	must.Eventually(t, "the first answer under way", func() bool { return len(called()) == 1 })
	second.send(request(2, &kmsg.MetadataRequest{}, 9))
	must.Eventually(t, "the second request begun", func() bool { return h.handler.begunCount() == 2 })
	for range 10 {
		small.send(request(3, &kmsg.MetadataRequest{}, 9))
		if id, _ := small.answer(); id != 3 {
			t.Fatalf("got answer %d, want 3", id)
		}
	}
	if slices.Contains(called(), 2) {
		t.Error("a second huge answer was made without memory for it")
	}
	close(release)
	for want, c := range map[int32]*client{1: first, 2: second} {
		if id, _ := c.answer(); id != want {
			t.Errorf("got answer %d, want %d", id, want)
		}
	}
	must.Eventually(t, "all memory released", func() bool { return testutil.ToFloat64(h.metrics.inFlight) == 0 })
	wantAllMemory(t, h.memory[Client])
}

// Group members wait for each other, so a waiting huge JoinGroup must not hold memory that the next
// member or other huge requests need.
func TestHugeJoinsDoNotWaitForEachOther(t *testing.T) {
	t.Parallel()
	h := start(t, func(c *Config) { c.RequestMemory = 8 << 20 })
	join := func(id int32) []byte {
		req := kmsg.NewPtrJoinGroupRequest()
		req.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: make([]byte, 3<<20)}}
		return request(id, req, 5)
	}
	complete := make(chan struct{})
	h.handler.hold[1], h.handler.hold[2] = complete, complete
	members := []*client{h.dial(t, "clients"), h.dial(t, "clients")}
	for i, c := range members {
		c.send(join(int32(i + 1)))
		must.Eventually(t, "the member joining", func() bool { return h.handler.begunCount() == i+1 })
	}
	other := h.dial(t, "clients")
	other.send(wideMetadata(3))
	if id, _ := other.answer(); id != 3 {
		t.Errorf("got answer %d, want 3", id)
	}
	close(complete)
	for _, c := range members {
		c.answer()
	}
	must.Eventually(t, "all answered", func() bool { return testutil.ToFloat64(h.metrics.inFlight) == 0 })
	wantAllMemory(t, h.memory[Client])
}
