package loglet

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/aside"
	"github.com/quorate/quorate/core/storage/disk"
)

const (
	// storeTimeout bounds the calls that tell whether a log exists, and where it ends.
	storeTimeout = 30 * time.Second
	// evacuationPause is the time between attempts to copy a log, each of which may read all of it.
	evacuationPause = 30 * time.Second
)

// errNotYet makes keepTidy try again without a warning.
var errNotYet = fmt.Errorf("%w: the log is not set aside yet", consensus.ErrUnavailable)

// UseAside lets the set move the records of removed loglets from external stores to this node's disk. Call it before the
// first image.
func (s *Set) UseAside(store *aside.Store) { s.evacuator.aside = store }

// An evacuator takes the log of a removed loglet out of its store. It first sets aside the records of every partition
// that is not known to have left cleanly.
//
// Only the group's leader does so. One copy is enough, and a member that has not heard of the removal cannot append
// while another leads. The leader then retires the log, because the members that were lost will never release it.
type evacuator struct {
	aside      *aside.Store // nil if such logs stay in their stores
	unreadable sync.Map     // the ids of the groups that stay, because their logs are damaged
	postponed  sync.Map     // by group id, the time of the next attempt
}

// wants reports whether a group has to be evacuated, if it is on a store.
func (e *evacuator) wants(g StoredGroup, img *metadata.Image) bool {
	_, unreadable := e.unreadable.Load(g.ID)
	return e.aside != nil && !unreadable && g.removed(img)
}

// evacuate destroys a group once its records are set aside, here or by another member. Repeat it after an error.
func (e *evacuator) evacuate(ctx context.Context, p *process, backend Backend, g StoredGroup, img *metadata.Image) error {
	if _, saved := p.ended.Load(g.ID); saved {
		return p.destroy(ctx, backend, g.ID)
	}
	next, _ := e.postponed.Load(g.ID)
	if at, ok := next.(time.Time); ok && time.Now().Before(at) {
		return errNotYet
	}
	e.postponed.Delete(g.ID)
	opening, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	switch err := backend.OpenGroup(opening, GroupSpec(g.ID)); {
	case errors.Is(err, consensus.ErrGroupNotFound): // another member has retired it (rule E1)
		return p.destroy(ctx, backend, g.ID)
	case err != nil:
		return err
	}
	last, err := endAsLeader(ctx, backend, g.ID)
	if errors.Is(err, consensus.ErrGroupNotFound) {
		// The log is gone, or the group is only closed. Opening it tells which, but only in a new process.
		select {
		case p.errands <- func() {}:
		case <-ctx.Done():
		}
		return errNotYet
	}
	if err != nil {
		return err
	}
	labels := g.Slots()
	err = e.save(ctx, backend, g.ID, last, func(slot uint32) (aside.Origin, bool) { return inDoubt(slot, labels, img) })
	if _, final := errors.AsType[damaged](err); final || errors.Is(err, disk.ErrDamaged) {
		p.log.Warn("cannot read the log of a removed loglet; it stays in the store", "loglet", g.ID, "error", err)
		e.unreadable.Store(g.ID, true)
		p.tidied()
		return nil
	}
	if err != nil {
		e.postponed.Store(g.ID, time.Now().Add(evacuationPause))
		return fmt.Errorf("set aside the log of loglet %d: %w", g.ID, err)
	}
	if now, err := endAsLeader(ctx, backend, g.ID); err != nil || now != last { // another member may have led meanwhile
		return errors.Join(errNotYet, err)
	}
	p.ended.Store(g.ID, true)
	return p.destroy(ctx, backend, g.ID)
}

// endAsLeader returns the last index of a group's log, or errNotYet unless this member leads it.
func endAsLeader(ctx context.Context, backend Backend, g consensus.GroupID) (uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	index, term, err := backend.ReadIndex(ctx, g)
	lead, _ := backend.LeaderFor(g)
	if !errors.Is(err, consensus.ErrGroupNotFound) && (lead.Role != consensus.LeaderReady || err == nil && lead.Term != term) {
		return 0, errNotYet
	}
	return index, err
}

// save sets aside the batches of the chosen slots, from the group's snapshot up to index last. The earlier ones are on the
// members' disks.
func (e *evacuator) save(ctx context.Context, backend Backend, g consensus.GroupID, last uint64, choose func(slot uint32) (aside.Origin, bool)) error {
	reason := fmt.Sprintf("the partition left the store's log of loglet %d uncleanly; the topic may lack the last of these records", g)
	return e.aside.SaveStream(reason, func(add func(aside.Origin, []byte) error) error {
		var failed error
		r := batchReader{sink: func(slot uint32, batches []byte) error {
			if origin, ok := choose(slot); ok {
				failed = add(origin, batches)
			}
			return failed
		}}
		if err := r.skipTo(readSnapshot(backend.Snapshot(ctx, g))); err != nil || r.index >= last {
			return err
		}
		err := r.follow(ctx, backend, g, func() bool { return r.index >= last })
		if failed != nil {
			return failed // not damage of the log
		}
		if err == nil && r.index < last {
			return errNotYet
		}
		return err
	})
}

// inDoubt reports whether the log may hold the last copy of a record of a slot that has left, and names its partition.
func inDoubt(slot uint32, labels map[uint32]Label, img *metadata.Image) (aside.Origin, bool) {
	label, labeled := labels[slot]
	return originOf(slot, label, img), !labeled || !label.released(img)
}

// originOf names the partition of a slot. The label is zero if the partition joined while this member was down.
func originOf(slot uint32, l Label, img *metadata.Image) aside.Origin {
	if t, ok := img.TopicByID(l.Topic); ok {
		return aside.Origin{Topic: t.Name, TopicID: l.Topic, Partition: l.Partition}
	}
	o := aside.Origin{Partition: l.Partition}
	binary.BigEndian.PutUint32(o.TopicID[:], slot) // keeps the slots apart; an id without a name is not stored
	return o
}
