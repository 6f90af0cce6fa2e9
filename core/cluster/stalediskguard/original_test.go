package stalediskguard

import (
	"errors"
	"slices"
	"syscall"
	"testing"
)

func TestMayProceedAfterAMove(t *testing.T) {
	at := func(node int32, asked, advertised string) func(*move) {
		return func(m *move) {
			h := helloOf(node)
			h.Address = advertised
			m.answers[asked] = h
		}
	}
	for name, tt := range map[string]struct {
		change func(*move)
		want   string
	}{
		"all have moved":                   {func(*move) {}, "now"},
		"the originals may be starting":    {func(m *move) { m.waited = false }, "waits"},
		"only this node has moved":         {func(m *move) { at(2, "old2", "old2")(m); m.waited, m.abandoned = false, nil }, "now"},
		"the first to arrive":              {func(m *move) { m.foundPeer = false }, "waits"},
		"the only voter":                   {func(m *move) { m.foundPeer, m.self.Members = false, threeVoters[:1] }, "now"},
		"its original runs":                {func(m *move) { at(1, "old1", "old1")(m); m.abandoned = nil }, "refused"},
		"another original runs":            {at(2, "old2", "old2"), "refused"},
		"its only seed is down":            {func(m *move) { at(2, "old2", "old2")(m); m.foundPeer = false }, "waits"},
		"it only has a new name":           {at(1, "old1", "new1"), "now"},
		"a peer has taken its address":     {at(2, "old1", "old1"), "now"},
		"it has been restored as a second": {func(m *move) { at(1, "old1", "old1")(m); m.self.Incarnation = "ab" }, "now"},
	} {
		m := move{
			self: helloOf(1), former: map[int32]string{1: "old1", 2: "old2"}, answers: map[string]hello{},
			abandoned: []string{"old1", "old2"}, foundPeer: true, waited: true,
		}
		tt.change(&m)
		if got := outcome(m.mayProceed()); got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}

func TestAbandonedAddressIsUnusedUntilAPeerNamesIt(t *testing.T) {
	self, peer := helloOf(1), helloOf(2)
	self.Members = members{{Node: 2, Address: "old2"}, {Node: 3, Address: "old3"}}
	peer.Members = self.Members
	h := handlerOf(self)
	h.cfg.Peers = map[int32]string{2: "old2"}
	h.addresses.abandon([]string{"old2", "old3"}, h.cfg)

	stranger := peer
	stranger.Incarnation = "ab"
	h.learn(stranger)
	if named := h.helloFor(2).Members.addresses(); len(named) != 1 || named[2] != "old2" {
		t.Errorf("a hello names %v, want only the configured address", named)
	}
	if _, err := h.addresses.restrict(h.cfg.Interbroker).Dial(t.Context(), "old3"); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("got %v, want a refusal without dialling", err)
	}
	h.learn(peer)
	if named := h.helloFor(2).Members; !slices.Equal(named, self.Members) {
		t.Errorf("a hello names %v, want %v", named, self.Members)
	}
}

func TestPeersRevealAnOriginalOutOfReach(t *testing.T) {
	for liveAt, want := range map[string]string{"": "", "here": "", "there": "there"} {
		s := among(current, down, func(h *hello) { h.Led, h.SeenLiveAt = true, liveAt })
		s.self.Address = "here"
		if got := s.liveElsewhere(); got != want {
			t.Errorf("live at %q: got %q, want %q", liveAt, got, want)
		}
	}
}
