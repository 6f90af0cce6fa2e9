package cluster

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/backendswitch"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/test/sim/shim"
)

const (
	heartbeat = 50 * time.Millisecond
	// stopGrace is how long a host waits for a paused plugin to stop before it kills it.
	stopGrace = 2 * time.Second
)

// plugin is one replica of one log: a generation of the metadata log, or a loglet. For the former it is
// also the supervised process; the latter share a carrier. Like a host.Host it outlives crashes of
// its process, but not its broker.
type plugin struct {
	q          *quorum
	m          *machine
	owner      *process
	backend    *backend
	habits     habits // zero for the metadata log
	group      consensus.GroupID
	generation uint64
	replicaID  uint64
	address    string
	dir        *directory
	rand       *rand.Rand    // for Run
	work       chan struct{} // capacity 1; makes Run act before its next heartbeat

	*ailments
	transferring period

	// The fields below are guarded by q.mu.
	replica
	up          bool
	err         error // why the plugin is permanently gone
	lastExit    string
	proposals   []*proposal // sent by the host and not yet answered
	droppedLast bool        // the latest proposal was dropped
	shown       consensus.Leadership
	newer       chan struct{} // closed and replaced when shown changes
	changed     chan struct{} // closed and replaced whenever a call may be able to continue
	wanted      uint64
	wantedNow   chan struct{} // closed and replaced when wanted changes
}

// ailments are the faults of a plugin's process.
type ailments struct{ down, paused, cut period }

// proposal stays with the plugin when its caller gives up, so it may still be committed.
type proposal struct {
	consensus.Proposal
	index  uint64 // 0 until it is appended
	result chan consensus.Result
}

// launch starts a replica of the metadata log.
func (q *quorum) launch(owner *process, b *backend, generation uint64, dir *directory) *plugin {
	return q.add(&plugin{
		owner: owner, backend: b, group: consensus.Metadata, generation: generation, dir: dir,
		address: owner.m.stored.address(b), ailments: &ailments{},
	})
}

// add completes and starts a replica.
func (q *quorum) add(p *plugin) *plugin {
	p.q, p.m, p.replicaID = q, p.owner.m, p.owner.replicaID
	p.rand = p.m.c.seed.stream(fmt.Sprint(p.m, p, time.Now().UnixNano()))
	p.work, p.newer, p.changed, p.wantedNow = make(chan struct{}, 1), make(chan struct{}), make(chan struct{}), make(chan struct{})
	q.mu.Lock()
	defer q.mu.Unlock()
	q.plugins = append(q.plugins, p)
	p.start()
	return p
}

func (p *plugin) String() string {
	if p.isLoglet() {
		return fmt.Sprintf("loglet %d on %s", p.group, p.backend.name)
	}
	return fmt.Sprintf("%s@%d", p.backend.name, p.generation)
}

func (p *plugin) isLoglet() bool   { return p.group != consensus.Metadata }
func (p *plugin) id() uint64       { return p.replicaID }
func (p *plugin) frozen() bool     { return p.paused.left() > 0 || p.owner.Paused() }
func (p *plugin) responsive() bool { return p.up && !p.frozen() && p.cut.left() == 0 }

func (p *plugin) locked(f func()) {
	p.q.mu.Lock()
	defer p.q.mu.Unlock()
	f()
}

func (p *plugin) wake() {
	select {
	case p.work <- struct{}{}:
	default:
	}
}

func (p *plugin) signal() {
	close(p.changed)
	p.changed = make(chan struct{})
}

func (p *plugin) start() {
	p.up, p.commit = true, p.dir.snapshot.Index
	if p.backend.remembersCommit {
		p.commit = max(p.commit, p.dir.commit)
	}
	p.follow(consensus.NoLeader, p.dir.term)
	p.signal()
}

// crash ends the plugin's process.
func (p *plugin) crash() {
	for _, waiting := range p.proposals {
		waiting.result <- consensus.Result{Err: consensus.ErrUnavailable}
	}
	p.up, p.replica, p.proposals, p.lastExit = false, replica{}, nil, "signal: killed"
	p.paused.end.Store(0)
	p.announce()
	p.signal()
}

// exit ends the plugin's process and its supervision.
func (p *plugin) exit(err error) {
	if p.err == nil {
		p.err = err
		p.crash()
		p.q.plugins = slices.DeleteFunc(p.q.plugins, func(other *plugin) bool { return other == p })
	}
}

func (p *plugin) kill(d time.Duration) {
	p.down.extend(d)
	p.locked(p.crash)
}

// Run implements backendswitch.Backend.
func (p *plugin) Run(ctx context.Context) (err error) {
	tick := time.NewTimer(0)
	defer tick.Stop()
	for err == nil {
		select {
		case <-p.work:
		case <-tick.C:
		case <-ctx.Done():
			p.stop()
			return nil
		}
		shim.Yield()
		tick.Reset(between(p.rand, heartbeat/2, 3*heartbeat/2))
		if p.supervise() {
			p.accept()
			p.replicate(ctx)
		}
		p.locked(func() { err = p.err })
	}
	return err
}

func (p *plugin) stop() {
	sleep.For(p.owner.alive, min(p.paused.left(), stopGrace)+between(p.rand, time.Millisecond, p.backend.startup))
	shim.Yield()
	p.locked(func() {
		if p.err == nil {
			p.q.trace.add(p.m.String(), anyPartition, "%v stops", p)
		}
		if p.leads() && !p.frozen() && !p.habits.keepsLead && p.blocked() == 0 {
			p.transfer(consensus.NoLeader)
		}
		p.exit(consensus.ErrShuttingDown)
	})
}

// supervise does what depends on the clock, and reports whether the plugin is a running leader.
func (p *plugin) supervise() bool {
	p.q.mu.Lock()
	defer p.q.mu.Unlock()
	if p.syncAge() > stuckSync {
		p.restart()
	}
	if !p.up && p.err == nil && p.down.left() == 0 {
		p.start()
	}
	if !p.up || p.frozen() {
		return false
	}
	if time.Since(p.heard) > between(p.rand, p.backend.election, 2*p.backend.election) && (p.leads() || !p.campaign(false)) {
		p.follow(consensus.NoLeader, p.dir.term)
	}
	if every := p.backend.snapshotEvery; p.wanted == 0 && p.commit >= p.dir.snapshot.Index+every {
		p.want(p.commit)
	}
	p.answer()
	return p.leads()
}

func (p *plugin) want(index uint64) {
	p.wanted = index
	close(p.wantedNow)
	p.wantedNow = make(chan struct{})
}

// accept appends the proposals that have arrived.
func (p *plugin) accept() {
	var steps []string
	p.locked(func() {
		if p.leads() && slices.ContainsFunc(p.proposals, func(next *proposal) bool { return next.index == 0 }) && !p.synced() {
			return
		}
		var dropped *proposal // the first
		for _, next := range slices.Clone(p.proposals) {
			if next.index != 0 || !p.leads() || p.frozen() {
				continue
			}
			if err := p.refusal(next); err != nil {
				p.reject(next, err)
				continue
			}
			spared := p.habits.dropsSingly && p.droppedLast
			p.droppedLast = p.now(p.habits.drops) && !spared
			if p.droppedLast {
				p.q.trace.add(p.m.String(), anyPartition, "%v drops proposal %d", p, next.Sequence)
				dropped, p.sequence = cmp.Or(dropped, next), next.Sequence
				p.reject(next, consensus.ErrOverloaded)
				continue
			}
			taken := p.stepsOf(next.Data)
			if data, ok := p.backend.defect.afflict(p, taken[0], next.Data); ok {
				next.index, p.sequence = p.dir.append(data), next.Sequence
				steps = append(steps, taken...)
			}
		}
		// As in the SDK, the sequence is rewound only now: the proposals after a dropped one commit, but are void.
		if dropped != nil {
			p.sequence = dropped.Sequence - 1
		}
	})
	p.reached(proposed, steps)
}

// now reports whether something happens that does so once in n times, or never for 0.
func (p *plugin) now(n int) bool { return n > 0 && p.rand.IntN(n) == 0 }

func (p *plugin) reject(next *proposal, err error) {
	next.result <- consensus.Result{Outcome: consensus.Rejected, Err: err}
	p.proposals = slices.DeleteFunc(p.proposals, func(other *proposal) bool { return other == next })
}

// stepsOf returns the steps that an entry takes. The first is that of a switch, or ""; the others are those of moves
// or of an upgrade.
func (p *plugin) stepsOf(data []byte) []string {
	switch {
	case p.isLoglet():
		return append([]string{""}, sealsOf(data)...)
	case p.m.c.plan.upgrade != nil:
		return append([]string{""}, stepsOfUpgrade(data)...)
	case p.m.c.plan.moves.planned():
		return append([]string{backendswitch.StepOf(data)}, stepsOfMoves(data)...)
	}
	return []string{backendswitch.StepOf(data)}
}

// refusal returns why a leader does not append a proposal.
func (p *plugin) refusal(next *proposal) error {
	switch {
	case next.Term != p.dir.term:
		return consensus.ErrTermMismatch
	case p.commit < p.ready:
		return consensus.ErrLeaderNotReady
	case p.transferring.left() > 0:
		return consensus.ErrTransferPending
	case next.Sequence != p.sequence+1:
		return consensus.ErrOutOfSequence
	case len(next.Data) > maxProposalBytes:
		return consensus.ErrTooLarge
	}
	return nil
}

// answer gives their outcomes to the proposals that have one.
func (p *plugin) answer() {
	p.proposals = slices.DeleteFunc(p.proposals, func(next *proposal) bool {
		switch {
		case next.index == 0 && p.leads(): // accept decides
			return false
		case next.index == 0 && len(p.late) < p.habits.late:
			p.late = append(p.late, next.Data)
			next.result <- consensus.Result{Err: consensus.ErrLeadershipLost}
		case next.index == 0:
			next.result <- consensus.Result{Outcome: consensus.Rejected, Err: consensus.ErrNotLeader}
		case !p.leads() || next.Term != p.dir.term:
			next.result <- consensus.Result{Err: consensus.ErrLeadershipLost}
		case next.index > p.commit:
			return false
		case p.now(p.habits.losesOutcomes):
			next.result <- consensus.Result{Err: consensus.ErrTimeout}
		case p.q.loseOutcome:
			p.q.loseOutcome = false
			next.result <- consensus.Result{Err: consensus.ErrTimeout}
		default:
			next.result <- consensus.Result{Outcome: consensus.Committed, Index: next.index}
		}
		return true
	})
}

// replicate is a leader's round trip to its followers. They learn of a commit in the next round.
func (p *plugin) replicate(ctx context.Context) {
	var (
		followers   []*plugin
		term, index uint64
		steps       []string
	)
	travel := func(arrive func()) {
		sleep.For(ctx, between(p.rand, p.backend.latency/20, p.backend.latency/2))
		p.locked(func() {
			if p.leads() && !p.frozen() {
				arrive()
			}
		})
	}
	travel(func() {
		term, index = p.dir.term, p.dir.last().Index
		followers = p.send(p.withoutLatecomer(p.q.reach(p)))
	})
	travel(func() {
		before := p.commit
		if term == p.dir.term {
			p.collect(followers, index)
		}
		for i := before + 1; i <= p.commit; i++ {
			steps = append(steps, p.stepsOf(p.dir.at(i).Data)...)
			p.wake()
		}
	})
	p.reached(committed, steps)
	p.locked(func() {
		if !p.frozen() {
			p.answer()
		}
	})
}

// withoutLatecomer now and then leaves a follower out of a round, so that the replicas' logs differ. It does so only if
// the followers that can receive the entries remain a majority. Otherwise the model itself would depose a healthy leader.
func (p *plugin) withoutLatecomer(followers []*plugin) []*plugin {
	late := p.rand.IntN(4 * brokers)
	if late >= len(followers) {
		return followers
	}
	rest := slices.Concat(followers[:late], followers[late+1:])
	receiving := slices.DeleteFunc(slices.Clone(rest), func(other *plugin) bool { return !p.entriesPass(other) })
	if !p.majority(receiving) {
		return followers
	}
	return rest
}

func (p *plugin) reached(at moment, steps []string) {
	for _, step := range steps {
		if step != "" {
			p.m.c.reached(point{step, at}, p.m)
		}
	}
}
