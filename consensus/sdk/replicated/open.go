package replicated

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/logstore"
	"github.com/quorate/quorate/consensus/sdk/queue"
	"github.com/quorate/quorate/consensus/sdk/replicated/internal/replicaio"
	"github.com/quorate/quorate/consensus/sdk/seglog"
)

// FirstWrite implements replicaio.Backend.
func (*backend[M]) FirstWrite(self uint64, spec consensus.GroupSpec) (seglog.Write, error) {
	w := seglog.Write{Group: uint64(spec.ID), State: new(seglog.State)}
	switch spec.Mode {
	case consensus.OpenBootstrap:
		c, err := firstConfiguration(self, spec.Members)
		if err != nil {
			return w, err
		}
		w.Entries = []Entry{{Index: 1, Term: 1, Type: typeConfiguration, Data: c.encode()}}
		w.State = &seglog.State{Term: 1, Commit: 1}
	case consensus.OpenJoin:
	case consensus.OpenRecover:
		return w, fmt.Errorf("%w: there is no data to recover the group from", consensus.ErrGroupNotFound)
	default:
		return w, fmt.Errorf("%w: open mode %d", consensus.ErrInvalidArgument, spec.Mode)
	}
	return w, nil
}

// openStored returns a group's part of the store, and creates the group if it does not exist yet.
func (b *backend[M]) openStored(spec consensus.GroupSpec) (*logstore.Group, error) {
	if _, exists := b.store.Log().Info(uint64(spec.ID)); !exists {
		w, err := b.FirstWrite(b.start.ReplicaID, spec)
		if err != nil {
			return nil, err
		}
		if err := b.store.Write(w); err != nil {
			return nil, err
		}
	}
	return b.store.Group(spec.ID, spec.Tuning)
}

// groupStore implements replicaio.Store on a real disk.
type groupStore struct {
	*logstore.Group
	store *logstore.Store
}

func (s groupStore) Submit(t logstore.Task) { s.store.Submit(t) }

func (groupStore) Discard(in *logstore.Received) error { return in.Discard() }

// recoverLoop returns a loop without an algorithm. It does not use m's network yet.
func recoverLoop(m replicaio.Machine) (_ *loop, err error) {
	l := &loop{electionTicks: m.ElectionTicks, inbox: newInbox(), view: new(view), store: m.Store, logger: m.Logger}
	if l.members, err = recoverMembers(m.ID, uint64(m.Group), m.Log); err != nil {
		return nil, fmt.Errorf("%w: read the members: %w", consensus.ErrStorageFailed, err)
	}
	l.log = newLog(uint64(m.Group), m.Log, l.members)
	l.log.batchBytes = m.BatchBytes
	if l.log.committed > l.log.last() {
		return nil, fmt.Errorf("%w: entries up to %d are committed, but the log ends at %d", consensus.ErrStorageFailed, l.log.committed, l.log.last())
	}
	l.spentTerm = l.log.state.Term
	return l, nil
}

// startAlgorithm connects a recovered loop to m's network and gives it an algorithm.
func (b *backend[M]) startAlgorithm(l *loop, m replicaio.Machine) Algorithm[M] {
	l.outbox.link, l.sendSnapshot = m.Link, m.SendSnapshot
	l.deliver()
	l.publish(true)
	algorithm := b.cfg.New(&Replica[M]{
		ID: m.ID, Group: m.Group, Log: l.log, Members: l.members, ElectionTicks: m.ElectionTicks,
		Options: m.Options, Logger: m.Logger, Rand: m.Rand, loop: l,
	})
	l.algorithm = algorithm
	return algorithm
}

func (b *backend[M]) startGroup(spec consensus.GroupSpec) (*group, error) {
	stored, err := b.openStored(spec)
	if err != nil {
		return nil, err
	}
	timing := b.start.Timing
	m := replicaio.Machine{
		ID: b.start.ReplicaID, Group: spec.ID, ElectionTicks: int(timing.ElectionTimeout / timing.Heartbeat), BatchBytes: batchBytes,
		Options: b.start.Options, Rand: rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64())), Logger: b.log.With("group", uint64(spec.ID)),
		Log: b.store.Log(), Store: groupStore{stored, b.store},
	}
	l, err := recoverLoop(m)
	if err != nil {
		return nil, err
	}
	r := &receiver[M]{inbox: l.inbox, store: b.store, stored: stored, logger: m.Logger}
	if r.link, err = b.transport.Open(spec, r); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	transfers := &snapshots{ctx: ctx, link: r.link, stored: stored}
	m.Link, m.SendSnapshot = r.link, transfers.send
	r.algorithm = b.startAlgorithm(l, m)

	var running sync.WaitGroup
	running.Go(func() {
		if code, why := l.run(ctx, timing.Heartbeat); why != nil {
			cancel()
			b.fatal(code, fmt.Errorf("group %d: %w", spec.ID, why))
		}
	})
	return &group{
		Group: stored, id: spec.ID, self: b.start.ReplicaID, election: timing.ElectionTimeout, log: b.store.Log(),
		inbox: l.inbox, view: l.view, inflight: queue.NewBudget(limits), stopped: ctx.Done(),
		stop: func() {
			cancel()
			running.Wait()
			r.link.Close()
			transfers.running.Wait()
		},
	}, nil
}
