package consensus

import (
	"testing"

	"github.com/quorate/quorate/core/ops/admin"
)

func TestPeerState(t *testing.T) {
	for want, p := range map[string]admin.PeerProgress{
		"in sync":          {Match: 10, LastContact: 20, State: "StateReplicate"},
		"catching up":      {Match: 9, LastContact: 20, State: "probe"},
		"silent for 7s":    {Match: 10, LastContact: 7200, State: "StateReplicate"},
		"never heard from": {State: "StateProbe"},
	} {
		if got := peerState(p, 10); got != want {
			t.Errorf("%+v: got %q, want %q", p, got, want)
		}
	}
}
