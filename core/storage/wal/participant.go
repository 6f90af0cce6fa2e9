package wal

import (
	"context"
	"sync/atomic"

	"github.com/quorate/quorate/core/storage/wal/ring"
)

// Owner identifies a log in the commit log. A recreated topic has a different ID.
type Owner struct {
	TopicID   [16]byte
	Partition int32
}

func (o Owner) ring() ring.Owner { return ring.Owner{ID: o.TopicID, Part: o.Partition} }

func ownerOf(o ring.Owner) Owner { return Owner{TopicID: o.ID, Partition: o.Part} }

// Hooks is everything the committer needs from an open log.
type Hooks interface {
	// Committed reports that the records before end are durable. It runs inside the round and must not
	// block.
	Committed(end int64)
	// OnDurable runs on the notifier goroutine after Committed or Fail. It may block.
	OnDurable()
	// Fail reports the committer's permanent failure. It must not block.
	Fail(error)
	// Checkpoint syncs the log's own files and calls SetPoint. Any error but ErrClosed is permanent.
	Checkpoint() error
	// Bypassed reports whether the log bypasses the commit log and has records at or after offset. It
	// runs under the committer's mutex and must not block.
	Bypassed(offset int64) bool
}

// logTable is what the committer knows about the partition logs. Committer.mu guards it.
type logTable struct {
	open     map[*Participant]struct{}
	dirty    []*Participant     // logs with frames that no checkpoint covers
	lastFile map[Owner]uint64   // the last ring file with a frame of each log
	points   map[Owner]Point    // where recovery of each log begins
	replayed map[Owner]Place    // the end of the last replayed frame of each log, until it is opened
	deleted  map[Owner]struct{} // deleted logs that may still have a point or frames on disk
}

func newLogTable() logTable {
	return logTable{
		open:     map[*Participant]struct{}{},
		lastFile: map[Owner]uint64{},
		points:   map[Owner]Point{},
		deleted:  map[Owner]struct{}{},
	}
}

// A Participant is one partition log's membership in the commit log.
type Participant struct {
	c     *Committer
	owner Owner
	dir   string

	inQueue atomic.Int64            // bytes of its batches that wait for a round
	backlog atomic.Pointer[backlog] // nil until its first large append

	// Guarded by c.mu.
	hooks      Hooks  // set once, by Attach
	framesIn   uint64 // the last ring file with a frame of this log
	dirtySince uint64 // the first ring file with a frame that no checkpoint covers; 0 if none
	attached   bool   // checkpoints and the notifier skip a log that is still being opened
	notifying  bool   // queued for the notifier
}

// Join makes a zero p the participant for the log in dir, which is about to be opened, and returns p. Only
// Recovered and Barrier may be called before Attach.
func (p *Participant) Join(c *Committer, owner Owner, dir string) *Participant {
	p.c, p.owner, p.dir = c, owner, dir
	return p
}

// Recovered returns the log's recovery point, or NoPoint, and the end of the last frame that was
// replayed into it, or the zero Place. All records before that place are durable: any that bypassed the
// commit log were synced before a later frame was committed.
func (p *Participant) Recovered() (point Point, replayed Place) {
	p.c.mu.Lock()
	defer p.c.mu.Unlock()
	point, ok := p.c.logs.points[p.owner]
	if !ok {
		point = NoPoint
	}
	return point, p.c.logs.replayed[p.owner]
}

// Attach registers the opened log and its current recovery point.
func (p *Participant) Attach(hooks Hooks, point Point) error {
	c := p.c
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.err(); err != nil {
		return err
	}
	c.logs.open[p] = struct{}{}
	p.hooks, p.attached = hooks, true
	c.logs.points[p.owner] = point
	delete(c.logs.replayed, p.owner)
	delete(c.logs.deleted, p.owner) // the new log's barrier has invalidated the old point
	return nil
}

// Reserve waits for n bytes of queue space. If it has to wait, it first calls waits, which may be nil.
// The caller must not hold another reservation, or a lock that Hooks.Checkpoint needs, because
// checkpoints free the space.
func (p *Participant) Reserve(n int, waits func()) (Reservation, error) {
	if err := p.c.admit(p, n, waits); err != nil {
		return Reservation{}, err
	}
	return Reservation{committer: p.c, bytes: n}, nil
}

// Append commits batches, which the log has written to s at the given place and which end before
// offset end. A lazy append may wait up to SyncInterval for its round; see also Reservation.DeferSync.
// Append never waits for the disk. Calls must be in offset order, so that a torn round leaves no hole.
func (p *Participant) Append(r *Reservation, s Segment, at Place, batches []byte, end int64, lazy bool) {
	f := ring.Frame{Type: ring.Batches, Owner: p.owner.ring(), Base: at.Segment, Position: uint32(at.Position), Payload: batches}
	urgency := immediate
	if lazy {
		urgency = whenDue
	} else if r.deferSync {
		urgency = deferred
	}
	if missing := r.consume(len(batches)); missing > 0 {
		p.c.overdraw(missing)
	}
	// Lazy appends are already acknowledged, so they must become durable in one order across all logs. A power cut
	// could otherwise keep the commit of a transaction, and lose its records.
	held := p.holdBack(s, at, batches, end, !lazy && p.isLarge(len(batches)))
	if !held {
		p.c.add(f, commitEnd{log: p, end: end, appends: 1}, urgency)
		return
	}
	p.c.scheduleDrain(p)
	if urgency == immediate {
		p.c.deferral.release()
	}
}

// Await requests rounds until done returns true or an error, or ctx ends.
func (p *Participant) Await(ctx context.Context, done func() (bool, error)) error {
	for {
		ended := p.c.nextRound() // before done, so that no round is missed
		if ok, err := done(); ok || err != nil {
			return err
		}
		kick(p.c.wake.roundNow)
		select {
		case <-ended:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// SetPoint records the log's new recovery point. It must not run concurrently with Barrier.
func (p *Participant) SetPoint(point Point) {
	p.c.mu.Lock()
	defer p.c.mu.Unlock()
	p.c.logs.points[p.owner] = point
}

// Barrier durably invalidates the log's earlier frames and its recovery point. The caller has synced
// the log's files and blocks appends.
func (p *Participant) Barrier() error {
	c := p.c
	p.Drain()
	if err := c.commitQueue(); err != nil { // queued frames count too, even those of a deleted log
		return err
	}
	c.mu.Lock()
	onDisk := p.forgetPoint()
	c.mu.Unlock()
	if !onDisk {
		return nil
	}
	return p.commitBarrier(0)
}

// Floor durably invalidates the log's frames for segments below base. The caller has synced those
// segments and may then replace them. Appends may continue.
func (p *Participant) Floor(base int64) error {
	c := p.c
	p.Drain()
	if err := c.commitQueue(); err != nil {
		return err
	}
	c.mu.Lock()
	_, hasFrames := c.logs.lastFile[p.owner]
	c.mu.Unlock()
	if !hasFrames {
		return nil
	}
	return p.commitBarrier(base)
}

func (p *Participant) commitBarrier(base int64) error {
	p.c.add(ring.Frame{Type: ring.Barrier, Owner: p.owner.ring(), Base: base}, commitEnd{log: p, end: -1, appends: 1}, immediate)
	return p.c.commitQueue()
}

// Detach unregisters a closed log. Its frames stay until the next checkpoint; replaying them is
// harmless.
func (p *Participant) Detach() {
	p.c.mu.Lock()
	defer p.c.mu.Unlock()
	delete(p.c.logs.open, p)
}

// Drop forgets the recovery point of a deleted log. The point stays on disk until the points are next
// saved, so a log that is recreated before then needs a barrier.
func (p *Participant) Drop() {
	p.c.mu.Lock()
	defer p.c.mu.Unlock()
	if p.forgetPoint() {
		p.c.logs.deleted[p.owner] = struct{}{}
	}
}

// forgetPoint removes the recovery point from memory and reports whether the disk may still hold a
// point or frames of this owner. The caller holds c.mu.
func (p *Participant) forgetPoint() (onDisk bool) {
	_, hasPoint := p.c.logs.points[p.owner]
	_, hasFrames := p.c.logs.lastFile[p.owner]
	_, deleted := p.c.logs.deleted[p.owner]
	delete(p.c.logs.points, p.owner)
	return hasPoint || hasFrames || deleted
}
