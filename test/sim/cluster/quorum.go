package cluster

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensustest"
)

const (
	quorumTick    = 50 * time.Millisecond
	commitLatency = 5 * time.Millisecond
)

// quorum steers the fake metadata log as Raft would behave on the simulated network: a leader
// commits only while it reaches a majority, and only replicas that it reaches receive entries.
type quorum struct {
	*consensustest.FakeCluster
	net   *network
	trace *trace
}

func (q *quorum) run(ctx context.Context, r *rand.Rand) {
	var reached []int
	for sleep(ctx, between(r, quorumTick/2, 2*quorumTick)) {
		timedOut, candidate := r.IntN(2) == 0, 1+r.IntN(brokers)
		leader, term := q.leader()
		if timedOut && !majority(q.reach(leader)) {
			leader = q.elect(candidate, term+1)
		}
		if now := q.reach(leader); !slices.Equal(now, reached) {
			reached = now
			q.replicateTo(reached)
		}
	}
}

func majority(hosts []int) bool { return len(hosts) > brokers/2 }

// elect holds an election, and returns the winner or 0.
func (q *quorum) elect(candidate int, term uint64) int {
	if !majority(q.reach(candidate)) {
		q.Depose()
		return 0
	}
	q.trace.add("quorum", anyPartition, "broker %d leads the metadata log in term %d", candidate, term)
	q.Elect(uint64(candidate), term)
	return candidate
}

func (q *quorum) replicateTo(hosts []int) {
	for host := 1; host <= brokers; host++ {
		q.Replica(uint64(host)).SetPaused(!slices.Contains(hosts, host))
	}
	if majority(hosts) {
		q.Release()
	} else {
		q.Hold()
	}
}

// leader returns 0 if there is none.
func (q *quorum) leader() (host int, term uint64) {
	for id := range uint64(brokers) {
		l, _ := q.Replica(id + 1).LeaderFor(consensus.Metadata)
		if term = l.Term; l.Role == consensus.LeaderReady {
			host = int(l.Leader)
		}
	}
	return host, term
}

// reach returns the running replicas that a host's replica can reach, including that replica
// itself.
func (q *quorum) reach(from int) (hosts []int) {
	for to := 1; to <= brokers; to++ {
		if q.running(from) && q.running(to) && q.net.connected(from, to) {
			hosts = append(hosts, to)
		}
	}
	return hosts
}

func (q *quorum) running(host int) bool {
	return host != 0 && q.Replica(uint64(host)).Health().State == "running"
}

// delayedLog is a replica of the metadata log whose proposals and deliveries take time.
type delayedLog struct {
	*consensustest.Fake
	seed    seed
	auditor *auditor
	lagging period
}

func (l *delayedLog) Propose(ctx context.Context, p consensus.Proposal) consensus.Result {
	sleep(ctx, l.seed.latency(commitLatency, int(p.Sequence)))
	defer l.auditor.catchUp()
	return l.Fake.Propose(ctx, p)
}

func (l *delayedLog) Subscribe(ctx context.Context, g consensus.GroupID, from uint64, handle func(consensus.Batch) error) error {
	return l.Fake.Subscribe(ctx, g, from, func(b consensus.Batch) error {
		if !sleep(ctx, l.lagging.left()+l.seed.latency(commitLatency, int(l.ID()), int(b.Commit))) {
			return ctx.Err()
		}
		return handle(b)
	})
}
