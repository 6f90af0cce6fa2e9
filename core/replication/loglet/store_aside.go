package loglet

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/quarantine"
)

const (
	// storeTimeout bounds the calls that tell whether a log exists, and where it ends.
	storeTimeout = 30 * time.Second
	// asidePause is the time between attempts to copy a log, each of which may read all of it.
	asidePause = 30 * time.Second
)

// errNotYet makes keepTidy and checkpoints.run try again without a warning.
var errNotYet = fmt.Errorf("%w: the log is not set aside yet", consensus.ErrUnavailable)

// UseAside lets the set move the records of removed loglets from external stores to this node's disk. Call it before the
// first image.
func (s *Set) UseAside(store *quarantine.Store) { s.cleanup.evacuator.aside = store }

// onStore reports whether a backend, which may be nil, keeps its logs in an external store. All members of a loglet then
// share one log, and deleting the backend's directory does not remove it (rule E4 of the contract).
func onStore(backend Backend) bool { return backend != nil && backend.Describe().OnStore() }

// An evacuator sets aside records from a log in a store: those of every partition that is not known to have left cleanly.
type evacuator struct {
	aside  *quarantine.Store // nil if such logs stay in their stores
	ledger *ledger
}

// evacuate saves the records of a removed loglet, so that its log can be retired. It returns nil once it has noted in the
// ledger that the log is saved, gone or unreadable. Repeat it after an error.
//
// Only the group's leader saves the records. One copy is enough, and a member that has not heard of the removal cannot
// append while another leads.
func (e *evacuator) evacuate(ctx context.Context, p *process, backend Backend, g StoredGroup, img *metadata.Image) error {
	id := logID{p.name, g.ID}
	if time.Now().Before(e.ledger.of(id).nextAttempt) {
		return errNotYet
	}
	opening, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	switch err := backend.OpenGroup(opening, GroupSpec(g.ID)); {
	case errors.Is(err, consensus.ErrGroupNotFound): // another member has retired it (rule E1)
		e.ledger.noteGone(id)
		return nil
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
	err = e.save(ctx, backend, g.ID, last, func(slot uint32) (quarantine.Origin, bool) { return inDoubt(slot, labels, img) })
	if _, final := errors.AsType[damaged](err); final || errors.Is(err, disk.ErrDamaged) {
		p.log.Warn("cannot read the log of a removed loglet; it stays in the store", "loglet", g.ID, "error", err)
		e.ledger.noteUnreadable(id)
		return nil
	}
	if err != nil {
		e.ledger.postpone(id, time.Now().Add(asidePause))
		return fmt.Errorf("set aside the log of loglet %d: %w", g.ID, err)
	}
	if now, err := endAsLeader(ctx, backend, g.ID); err != nil || now != last { // another member may have led meanwhile
		return errors.Join(errNotYet, err)
	}
	e.ledger.noteSaved(id)
	return nil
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
func (e *evacuator) save(ctx context.Context, backend Backend, g consensus.GroupID, last uint64, choose func(slot uint32) (quarantine.Origin, bool)) error {
	reason := fmt.Sprintf("the partition left the store's log of loglet %d uncleanly; the topic may lack the last of these records", g)
	return e.aside.SaveStream(reason, func(add func(quarantine.Origin, []byte) error) error {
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
func inDoubt(slot uint32, labels map[uint32]Label, img *metadata.Image) (quarantine.Origin, bool) {
	label, labeled := labels[slot]
	return originOf(slot, label, img), !labeled || !label.released(img)
}

// originOf names the partition of a slot. The label is zero if the partition joined while this member was down.
func originOf(slot uint32, l Label, img *metadata.Image) quarantine.Origin {
	if t, ok := img.TopicByID(l.Topic); ok {
		return quarantine.Origin{Topic: t.Name, TopicID: l.Topic, Partition: l.Partition}
	}
	o := quarantine.Origin{Partition: l.Partition}
	binary.BigEndian.PutUint32(o.TopicID[:], slot) // keeps the slots apart; an id without a name is not stored
	return o
}
