package backend

import (
	"slices"
	"testing"

	"github.com/quorate/quorate/core/cluster/metadata"
)

func TestANewBackendIsAnnouncedWhileItIsChecked(t *testing.T) {
	o, raft, paxos := newOffers(), metadata.Offer{Backend: "raft", Address: "a:1"}, metadata.Offer{Backend: "paxos", Address: "a:2"}
	names := slices.Values([]string{"raft", "paxos"})
	want := func(when string, offers ...metadata.Offer) {
		t.Helper()
		if got, _ := o.Offers(); !slices.Equal(got, offers) {
			t.Errorf("%s: got %+v, want %+v", when, got, offers)
		}
	}
	o.announce(names)
	want("before the first survey")
	o.set(map[string]candidate{"raft": {offer: raft}})
	o.announce(names)
	want("after a reload", metadata.Offer{Backend: "paxos", Unable: metadata.StillChecking}, raft)
	o.set(map[string]candidate{"raft": {offer: raft}, "paxos": {offer: paxos}})
	o.announce(names)
	want("after its survey", paxos, raft)
}
