package hashicorpraft

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/consensus"
)

// Leadership rotates under load, which rejects some proposals. Those sent after a rejected one must not be applied
// before it, or twice.
func TestTransferUnderLoad(t *testing.T) {
	t.Parallel()
	c := bootstrap(t, 3)
	stop := c.load(16)
	c.more(20)
	for range 4 {
		leader, at := c.leader()
		to := at.Leader%3 + 1
		if err := leader.group.TransferLeadership(t.Context(), to); err != nil {
			t.Logf("to replica %d: %v", to, err) // it may fail, but nothing may be lost
		} else if l, _ := leader.group.Leadership(); l.Term <= at.Term || l.Role == consensus.LeaderReady && l.Term == at.Term {
			t.Errorf("after a transfer: got %+v, want a later term than %+v", l, at)
		}
		c.more(20)
	}
	stop()
	c.check()
}

func TestTransferTo(t *testing.T) {
	t.Parallel()
	c := bootstrap(t, 3)
	stop := c.load(4)
	learner := c.start(4, 4).open(consensus.OpenJoin)
	as := learner.member
	as.Role = consensus.LearnerMember
	c.change(consensus.AddLearner, learner.member, hasMember(as))

	leader, at := c.leader()
	if err := leader.group.TransferLeadership(t.Context(), at.Leader); err != nil {
		t.Errorf("transfer to itself: %v", err)
	}
	for _, to := range []uint64{4, 99} {
		if err := leader.group.TransferLeadership(t.Context(), to); !errors.Is(err, consensus.ErrInvalidArgument) {
			t.Errorf("transfer to non-voter %d: got %v, want ErrInvalidArgument", to, err)
		}
	}
	for _, n := range c.all() {
		if n != leader && n != learner {
			if err := n.group.TransferLeadership(t.Context(), at.Leader); !errors.Is(err, consensus.ErrNotLeader) {
				t.Errorf("transfer from a follower: got %v, want ErrNotLeader", err)
			}
		}
	}
	dead := c.nodes[at.Leader%3+1]
	dead.end()
	if err := leader.group.TransferLeadership(t.Context(), dead.member.ReplicaID); err == nil {
		t.Error("handed over to a dead replica")
	}
	c.more(20) // and proposals are accepted again
	if err := handOver(t, c); err != nil {
		t.Errorf("transfer to the best voter: %v", err)
	}
	c.more(20)
	stop()
	c.check()
}

// handOver transfers leadership to the best candidate, retrying on failure.
func handOver(t *testing.T, c *cluster) (err error) {
	for range 20 {
		leader, _ := c.leader()
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		err = leader.group.TransferLeadership(ctx, consensus.NoLeader)
		cancel()
		if err == nil {
			return nil
		}
	}
	return err
}

// gated is a log whose writes wait while the gate is locked.
type gated struct {
	wal
	gate *sync.Mutex
}

func (g gated) StoreLogs(logs []*raft.Log) error {
	g.gate.Lock()
	defer g.gate.Unlock()
	return g.wal.StoreLogs(logs)
}

// The transfer does not start while proposals are in flight, because the library would reject some and accept later
// ones. If they never finish, nothing changes.
func TestTransferWaitsForProposalsInFlight(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	gates := map[uint64]*sync.Mutex{}
	var members []consensus.Member
	var nodes []*node
	for id := uint64(1); id <= 3; id++ {
		n, gate := c.start(id, int32(id)), &sync.Mutex{}
		open := n.backend.openLog
		n.backend.openLog = func(dir string, o Options) (wal, error) {
			w, err := open(dir, o)
			return gated{w, gate}, err
		}
		gates[id] = gate
		nodes, members = append(nodes, n), append(members, n.member)
	}
	for _, n := range nodes {
		n.open(consensus.OpenBootstrap, members...)
	}
	leader, at := c.leader()
	c.eventually("both followers answer", func() bool {
		return leader.group.peers.answers(nodes[at.Leader%3].group.self) && leader.group.peers.answers(nodes[(at.Leader+1)%3].group.self)
	})
	gates[at.Leader].Lock() // its disk is slow
	fast := sync.OnceFunc(gates[at.Leader].Unlock)
	defer fast()
	propose := func(sequence uint64) <-chan consensus.Result {
		env := consensus.Envelope{ExpectedTerm: at.Term, Sequence: sequence, Payload: []byte("x")}
		results := make(chan consensus.Result, 1)
		leader.group.Propose(at.Term, env.Append(nil), func(r consensus.Result) { results <- r })
		return results
	}
	slow := propose(1)
	moved := make(chan error, 1)
	go func() { moved <- leader.group.TransferLeadership(t.Context(), at.Leader%3+1) }()
	c.eventually("proposals are held", func() bool {
		leader.group.proposer.mu.Lock()
		defer leader.group.proposer.mu.Unlock()
		return leader.group.proposer.drained != nil || len(moved) > 0
	})
	if r := <-propose(2); r.Outcome != consensus.Rejected || !errors.Is(r.Err, consensus.ErrTransferPending) {
		t.Errorf("proposal during a transfer: got %+v, want ErrTransferPending", r)
	}
	if err := <-moved; !errors.Is(err, consensus.ErrTimeout) {
		t.Errorf("a transfer with a proposal in flight: got %v, want ErrTimeout", err)
	}
	fast()
	if r := <-slow; r.Outcome != consensus.Committed {
		t.Errorf("proposal in flight: got %+v, want Committed", r)
	}
	if l, _ := leader.group.Leadership(); l == at {
		if r := <-propose(2); r.Outcome != consensus.Committed {
			t.Errorf("proposal after an aborted transfer: got %+v, want Committed", r)
		}
	}
}
