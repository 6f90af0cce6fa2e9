package consensus

import (
	"fmt"
	"testing"

	"github.com/quorate/quorate/core/ops/httpserver"
)

func TestPeerState(t *testing.T) {
	for want, p := range map[string]httpserver.PeerProgress{
		"in sync":          {Match: 10, LastContact: 20, State: "StateReplicate"},
		"catching up":      {Match: 9, LastContact: 20, State: "probe"},
		"no answer":        {Match: 9, LastContact: 600},
		"silent for 7s":    {Match: 10, LastContact: 7200, State: "StateReplicate"},
		"never heard from": {State: "StateProbe"},
	} {
		if got := peerState(p, 10, false); got != want {
			t.Errorf("%+v: got %q, want %q", p, got, want)
		}
		if got := peerState(p, 10, true); got == "in sync" || got == "catching up" {
			t.Errorf("%+v: a node that does not answer is %s", p, got)
		}
	}
}

func TestUnknownIndexesAreNoNumbers(t *testing.T) {
	down := httpserver.ConsensusStatus{Node: 1, Error: "unavailable", Replica: httpserver.ReplicaStatus{AppliedIndex: 7}}
	if row := statusRow(down, 0); fmt.Sprint(row[3:9], row[11:12]) != "[- - - 7 - -] [-]" {
		t.Errorf("without its plugin, a node has the row %v", row)
	}
	leader := httpserver.ConsensusStatus{Replica: httpserver.ReplicaStatus{LastIndex: 9}, Peers: []httpserver.PeerProgress{{Replica: 2}, {Replica: 3, Match: 5}}}
	if rows := peerRows(leader, nil, false); fmt.Sprint(rows[0][4:8], rows[1][4:8]) != "[- - - -] [5 - - 4]" {
		t.Errorf("the peers have the rows %v", rows)
	}
}
