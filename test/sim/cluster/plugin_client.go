package cluster

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/test/sim/shim"
)

// This file is the plugin as its broker sees it: consensus.Client.

const maxProposalBytes = 1 << 20

// await calls done with the lock held until it returns true. Nothing is called while the plugin is paused.
func (p *plugin) await(ctx context.Context, done func() bool) error {
	for ctx.Err() == nil {
		shim.Yield()
		var changed <-chan struct{}
		var resumed <-chan time.Time
		p.locked(func() {
			if left := p.paused.left(); left > 0 {
				changed, resumed = p.changed, time.After(left)
			} else if !done() {
				changed = p.changed
			}
		})
		if changed == nil {
			return nil
		}
		select {
		case <-changed:
		case <-resumed:
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}

// call is a request to the plugin's process.
func (p *plugin) call(ctx context.Context, f func() error) (err error) {
	if cause := p.await(ctx, func() bool {
		err = consensus.ErrUnavailable
		if p.up {
			err = f()
		}
		return true
	}); cause != nil {
		return fmt.Errorf("%w: %w", consensus.ErrTimeout, cause)
	}
	return err
}

func (p *plugin) Describe() consensus.Description {
	return consensus.Description{Backend: p.backend.name, Version: "1", Capabilities: capabilities, Limits: consensus.Limits{
		MaxGroups: 1, MaxMembers: maxMembers, MaxProposalBytes: maxProposalBytes, MaxInflightProposals: 1024, MaxInflightBytes: 64 << 20,
	}}
}

func (p *plugin) LeaderFor(consensus.GroupID) (consensus.Leadership, <-chan struct{}) {
	p.q.mu.Lock()
	defer p.q.mu.Unlock()
	return p.shown, p.newer
}

func (p *plugin) Enqueue(request consensus.Proposal) <-chan consensus.Result {
	shim.Yield()
	request.Data = slices.Clone(request.Data)
	sent := &proposal{Proposal: request, result: make(chan consensus.Result, 1)}
	inFlight := func(other *proposal) bool { return other.Term == sent.Term && other.Sequence == sent.Sequence }
	p.locked(func() {
		switch {
		case !p.up:
			p.reject(sent, consensus.ErrUnavailable)
		case p.isLoglet() && slices.ContainsFunc(p.proposals, inFlight):
			p.reject(sent, consensus.ErrOutOfSequence)
		case p.habits.window > 0 && len(p.proposals) >= p.habits.window:
			p.reject(sent, consensus.ErrOverloaded)
		case p.now(4 * p.habits.losesOutcomes): // the stream breaks before the proposal arrives
			sent.result <- consensus.Result{Err: consensus.ErrUnavailable}
		default:
			p.proposals = append(p.proposals, sent)
			p.wake()
		}
	})
	return sent.result
}

func (p *plugin) Propose(ctx context.Context, request consensus.Proposal) consensus.Result {
	select {
	case result := <-p.Enqueue(request):
		return result
	case <-ctx.Done():
		return consensus.Result{Err: fmt.Errorf("%w: %w", consensus.ErrTimeout, ctx.Err())}
	}
}

func (p *plugin) Subscribe(ctx context.Context, g consensus.GroupID, from uint64, handle func(consensus.Batch) error) error {
	for {
		var batch consensus.Batch
		var failure error
		err := p.await(ctx, func() bool {
			batch, failure = p.read(from)
			return failure != nil || len(batch.Entries) > 0
		})
		if err := cmp.Or(err, failure); err != nil {
			return err
		}
		lag := p.lag()
		if !sleep.For(ctx, lag+p.m.c.seed.latency(p.backend.latency, p.m.host, int(batch.Commit))) {
			return ctx.Err()
		}
		if lag > 0 && p.m.skipsImages.Load() {
			continue // the next batch has all that was committed meanwhile
		}
		shim.Yield()
		var steps []string
		for i, e := range batch.Entries {
			taken := p.stepsOf(e.Data)
			steps, batch.Entries[i] = append(steps, taken...), p.backend.defect.misread(p, taken[0], e)
		}
		if p.isLoglet() { // lies about the metadata begin above the auditor
			batch = p.m.c.plan.lie.tell(p.m, g, batch)
		}
		err = handle(batch)
		p.reached(delivered, steps)
		if err != nil {
			return err
		}
		from += uint64(len(batch.Entries))
	}
}

// lag returns for how long the plugin delivers nothing.
func (p *plugin) lag() time.Duration {
	if p.isLoglet() {
		return p.m.logletsLagging.left()
	}
	return p.m.lagging.left()
}

func (p *plugin) read(from uint64) (batch consensus.Batch, err error) {
	switch last := p.dir.last().Index; {
	case !p.up:
		return batch, p.err
	case from <= p.dir.compacted():
		return batch, fmt.Errorf("read %v from %d: %w", p, from, consensus.ErrCompacted)
	case from > last+1:
		return batch, fmt.Errorf("read %v from %d, but it ends at %d: %w", p, from, last, consensus.ErrAheadOfLog)
	}
	for index := from; index <= p.commit && len(batch.Entries) < p.backend.batch; index++ {
		e := p.dir.at(index).Entry
		e.Data = slices.Clone(e.Data)
		batch.Entries = append(batch.Entries, e)
	}
	batch.Commit = p.commit
	return batch, nil
}

func (p *plugin) ReadIndex(ctx context.Context, _ consensus.GroupID) (index, term uint64, err error) {
	err = p.call(ctx, func() error {
		if p.shown.Role != consensus.LeaderReady || !p.majority(p.send(p.q.reach(p))) {
			return consensus.ErrNotLeader
		}
		index, term = p.commit, p.dir.term
		return nil
	})
	return index, term, err
}

func (p *plugin) SaveSnapshot(ctx context.Context, _ consensus.GroupID, m consensus.SnapshotMeta, r io.Reader) error {
	image, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	return p.call(ctx, func() error {
		switch {
		case m.Index <= p.dir.snapshot.Index:
			return consensus.ErrSnapshotStale
		case !p.dir.holds(stored{Index: m.Index, Term: m.Term}):
			p.m.c.history.violate(imagesAgree, anyPartition, "%v saves a snapshot of entry %d in term %d, which %v does not hold", p.m, m.Index, m.Term, p)
			return consensus.ErrInvalidArgument
		case m.Index > p.commit: // the plugin has restarted since
			return consensus.ErrInvalidArgument
		}
		m.Size = uint64(len(image))
		p.dir.snapshot, p.dir.image = m, image
		p.dir.compact(m.Index - min(m.Index, cmp.Or(p.dir.retain, p.backend.retain)))
		p.q.trace.add(p.m.String(), anyPartition, "%v has a snapshot at %d, and entries after %d", p, m.Index, p.dir.compacted())
		p.want(0)
		return nil
	})
}

func (p *plugin) Snapshot(ctx context.Context, _ consensus.GroupID) (m consensus.SnapshotMeta, r io.ReadCloser, err error) {
	err = p.call(ctx, func() error {
		if p.dir.snapshot.Index == 0 {
			return consensus.ErrNoSnapshot
		}
		m, r = p.dir.snapshot, io.NopCloser(bytes.NewReader(p.dir.image))
		return nil
	})
	return m, r, err
}

func (p *plugin) SnapshotWanted(consensus.GroupID) (uint64, <-chan struct{}) {
	p.q.mu.Lock()
	defer p.q.mu.Unlock()
	return p.wanted, p.wantedNow
}

func (p *plugin) Members(ctx context.Context, _ consensus.GroupID) (m consensus.Membership, err error) {
	err = p.call(ctx, func() error {
		m = p.dir.last().members
		m.Members, m.Pending = slices.Clone(m.Members), m.ConfigIndex > max(1, p.commit)
		return nil
	})
	return m, err
}

func (p *plugin) Status(ctx context.Context, _ consensus.GroupID) (s consensus.Status, err error) {
	err = p.call(ctx, func() error {
		s = consensus.Status{
			Leadership: p.shown, FirstIndex: p.dir.compacted() + 1, LastIndex: p.dir.last().Index,
			CommitIndex: p.commit, SnapshotIndex: p.dir.snapshot.Index,
		}
		for _, other := range p.q.reach(p) {
			if p.leads() {
				s.Peers = append(s.Peers, consensus.PeerStatus{ReplicaID: other.id(), Match: other.commit, Next: other.commit + 1})
			}
		}
		return nil
	})
	return s, err
}

// ChangeMembers can add and promote learners, and remove a follower.
func (p *plugin) ChangeMembers(ctx context.Context, g consensus.GroupID, expect uint64, changes []consensus.Change) (consensus.Membership, error) {
	var index, term uint64
	err := p.call(ctx, func() error {
		switch now := p.dir.last().members; {
		case p.shown.Role != consensus.LeaderReady:
			return consensus.ErrNotLeader
		case len(changes) != 1 || !slices.Contains([]consensus.ChangeOp{consensus.AddLearner, consensus.Promote, consensus.Remove}, changes[0].Op):
			return consensus.ErrUnsupported
		case now.ConfigIndex != expect:
			return consensus.ErrStaleConfig
		case now.ConfigIndex > p.commit:
			return consensus.ErrConfigPending
		case (p.role(changes[0].Member.ReplicaID) == 0) != (changes[0].Op == consensus.AddLearner):
			return consensus.ErrInvalidArgument
		default:
			index, term = p.dir.configure(changed(now.Members, changes[0])), p.dir.term
			p.wake()
			return nil
		}
	})
	if err != nil {
		return consensus.Membership{}, err
	}
	deposed := false
	if p.await(ctx, func() bool { deposed = !p.leads() || p.dir.term != term; return deposed || p.commit >= index }) != nil || deposed {
		return consensus.Membership{}, consensus.ErrTimeout
	}
	return p.Members(ctx, g)
}

func changed(members []consensus.Member, c consensus.Change) []consensus.Member {
	members = slices.Clone(members)
	if c.Op == consensus.AddLearner {
		c.Member.Role = consensus.LearnerMember
		return append(members, c.Member)
	}
	i := slices.IndexFunc(members, func(m consensus.Member) bool { return m.ReplicaID == c.Member.ReplicaID })
	if c.Op == consensus.Remove {
		return slices.Delete(members, i, i+1)
	}
	members[i].Role = consensus.Voter
	return members
}

func (p *plugin) TransferLeadership(ctx context.Context, _ consensus.GroupID, to uint64) error {
	if p.habits.keepsLead {
		return consensus.ErrUnsupported
	}
	var blocked time.Duration
	p.locked(func() { blocked = p.blocked() })
	if blocked > 0 && !sleep.For(ctx, blocked) {
		return fmt.Errorf("%w: %w", consensus.ErrTimeout, ctx.Err())
	}
	if p.isLoglet() { // the successor catches up first
		p.transferring.extend(p.backend.latency)
		sleep.For(ctx, p.backend.latency)
	}
	return p.call(ctx, func() error {
		switch {
		case !p.leads():
			return consensus.ErrNotLeader
		case !p.transfer(to):
			return consensus.ErrTimeout
		}
		return nil
	})
}

func (p *plugin) Metrics(context.Context) ([]consensus.Metric, error) {
	return nil, consensus.ErrUnsupported
}

func (p *plugin) ReloadPeerTLS(context.Context, consensus.PeerTLS) error {
	return consensus.ErrUnsupported
}

func (p *plugin) Health() consensus.Health {
	p.q.mu.Lock()
	defer p.q.mu.Unlock()
	switch {
	case p.err != nil:
		return consensus.Health{State: "failed", LastExit: p.err.Error()}
	case !p.up:
		return consensus.Health{State: "backoff", LastExit: p.lastExit}
	case p.syncAge() > slowSync:
		return consensus.Health{State: "slow", LastExit: p.lastExit, SyncAge: p.syncAge()}
	}
	return consensus.Health{State: "running", LastExit: p.lastExit, SyncAge: p.syncAge()}
}

// Restart is that of host.Host.
func (p *plugin) Restart(why error) {
	p.q.trace.add(p.m.String(), anyPartition, "restarts %v: %v", p, why)
	p.locked(p.restart)
}
