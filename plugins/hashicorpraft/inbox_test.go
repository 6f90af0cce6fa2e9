package hashicorpraft

import (
	"testing"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/test/slow"
)

// sendHeartbeat sends a heartbeat as if from led the given term.
func sendHeartbeat(t *testing.T, from, to *node, term uint64) raft.AppendEntriesResponse {
	t.Helper()
	req := raft.AppendEntriesRequest{
		ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(from.group.self), Addr: []byte(from.member.Address),
		Term: term,
	}
	var resp raft.AppendEntriesResponse
	from.c.eventually("a heartbeat is answered", func() bool { // storing a new term can outlast the RPC timeout
		return from.group.transport.NetworkTransport.AppendEntries(to.group.self, raft.ServerAddress(to.member.Address), &req, &resp) == nil
	})
	return resp
}

func TestDeposedLeaderAppendsNothingInTheNewTerm(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	c := bootstrap(t, 2)
	for range 3 {
		old, at := c.leader()
		term := at.Term + 100
		sendHeartbeat(t, c.nodes[3-old.member.ReplicaID], old, term)
		outcome := old.group.raft.Barrier(patience).Error()
		var last raft.Log
		if err := old.group.store.GetLog(old.group.raft.LastIndex(), &last); err != nil {
			t.Fatal(err)
		}
		if last.Term == term {
			t.Fatalf("the leader of term %d wrote entry %d in term %d, which it did not lead (%v)", at.Term, last.Index, term, outcome)
		}
		c.eventually("a new term has a leader", func() bool { _, now := c.leader(); return now.Term > term })
	}
}

func TestBusyFollowerAnswersHeartbeats(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	from, to := c.start(1, 1).open(consensus.OpenJoin), c.start(2, 2).open(consensus.OpenJoin)
	sendHeartbeat(t, from, to, 5)
	if resp := sendHeartbeat(t, from, to, 4); resp.Success || resp.Term != 5 {
		t.Errorf("a stale heartbeat: got %+v, want a refusal in term 5", resp)
	}
	before := to.group.raft.LastContact()
	sendHeartbeat(t, from, to, 5)
	c.eventually("the election timer is reset", func() bool { return to.group.raft.LastContact().After(before) })

	unread := make(chan raft.RPCResponse) // blocks the main loop, like a slow disk
	to.group.transport.inbox.deliver(raft.RPC{RespChan: unread})
	defer func() { <-unread }()
	for range 3 {
		if resp := sendHeartbeat(t, from, to, 5); !resp.Success || resp.Term != 5 {
			t.Errorf("got %+v, want success in term 5", resp)
		}
	}
}
