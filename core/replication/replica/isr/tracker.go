package isr

import (
	"slices"
	"time"
)

// A Position is what a follower reports about itself. -1 means unknown.
type Position struct {
	Start, End     int64 // log start and end offsets
	Durable        int64 // the end of the part on stable storage
	BrokerEpoch    int64 // epoch of its broker registration
	PartitionEpoch int32 // the latest partition epoch it has applied
}

var unknown = Position{Start: -1, End: -1, Durable: -1, BrokerEpoch: -1, PartitionEpoch: -1}

// A Tracker holds what a leader knows about its followers during one leader epoch. The zero value has no
// followers.
type Tracker struct {
	followers map[int32]*follower
	change    *change // nil if none is pending
}

type follower struct {
	Position
	announcedStart int64 // the leader's log start in the last response; -1 before the first
	lastFetch      time.Time
	// lastCaughtUp is when the leader's log last ended at or before the follower's position, to within MaxLag/4.
	lastCaughtUp time.Time
	behind       pace
	presence     Presence  // may be nil
	attended     time.Time // when the fetch that set presence began
}

// A Presence stands in for the positions that a follower's fetches omit while the partition is idle.
type Presence interface {
	// CaughtUp returns the time of the last fetch during which the partition was idle, or the zero time.
	CaughtUp() time.Time
}

// NewTracker starts a leader epoch. ISR members count as caught up, which gives them MaxLag to fetch.
func NewTracker(v *View) Tracker {
	var t Tracker
	t.Update(nil, v)
	for _, id := range v.ISR {
		if f := t.followers[id]; f != nil {
			f.lastCaughtUp = v.Now
		}
	}
	return t
}

// Update applies a change of the assignment or the ISR within a leader epoch. A new partition epoch ends
// the pending change, whatever its outcome.
func (t *Tracker) Update(previousISR []int32, v *View) {
	var assigned map[int32]*follower // stays nil for a sole replica
	for _, id := range v.Replicas {
		if id == v.Leader {
			continue
		}
		f := t.followers[id]
		if f == nil {
			f = &follower{Position: unknown, announcedStart: -1}
		}
		if slices.Contains(previousISR, id) && !slices.Contains(v.ISR, id) {
			// Otherwise it would delay the high watermark while it copies what it missed.
			f.lastCaughtUp, f.behind, f.presence = time.Time{}, pace{}, nil
		}
		if assigned == nil {
			assigned = map[int32]*follower{}
		}
		assigned[id] = f
	}
	t.followers = assigned
	if t.change != nil && t.change.PartitionEpoch != v.PartitionEpoch {
		t.change = nil
	}
}

// Record stores a follower's position. It returns false if the follower is not assigned, or if the
// position comes from a process or replica that may have been replaced.
//
// Within a leader epoch, a running replica never loses records, so a position that arrives late on
// another connection lowers nothing. A replica that was removed and added again is empty, but reports a
// later partition epoch.
func (t *Tracker) Record(id int32, p Position, v *View) bool {
	f := t.followers[id]
	if f == nil {
		return false
	}
	if p.Durable < 0 || p.Durable > p.End {
		p.Durable = p.End
	}
	sameProcess, later := p.BrokerEpoch == f.BrokerEpoch, p.PartitionEpoch > f.PartitionEpoch
	switch {
	case p.BrokerEpoch >= 0 && p.BrokerEpoch < f.BrokerEpoch, sameProcess && p.PartitionEpoch < f.PartitionEpoch:
		return false
	case f.End >= 0 && (!sameProcess || later && p.Durable < f.Durable):
		f.lastCaughtUp, f.behind, f.presence = time.Time{}, pace{}, nil // a new process or replica may lack what the old one had
		f.Start, f.announcedStart = -1, -1
	case p.BrokerEpoch >= 0 && !later:
		p.End, p.Durable = max(p.End, f.End), max(p.Durable, f.Durable)
	}
	p.Start = max(p.Start, f.Start)
	f.Position, f.lastFetch = p, v.Now
	if f.safe(v) >= v.End {
		f.lastCaughtUp, f.behind = v.Now, pace{}
	}
	if at, ok := f.behind.reached(f.safe(v)); ok && at.After(f.lastCaughtUp) {
		f.lastCaughtUp = at
	}
	f.behind.note(v.End, v.Now, v.MaxLag)
	return true
}

// Attend lets p count as the fetches of a follower whose position was just recorded, by a fetch that began
// at v.Now. It returns false, and keeps the previous Presence, unless the follower has the leader's whole
// log. It does the same if a later fetch has attended, because the session of this one may be over.
func (t *Tracker) Attend(id int32, p Presence, v *View) bool {
	f := t.followers[id]
	if f == nil || f.safe(v) != v.End || v.Now.Before(f.attended) {
		return false
	}
	f.presence, f.attended = p, v.Now
	return true
}

// Position returns a follower's recorded position. All fields are -1 if there is none.
func (t *Tracker) Position(id int32) Position {
	if f := t.followers[id]; f != nil {
		return f.Position
	}
	return unknown
}

// LowWatermark returns the smallest log start among the leader, the followers on live brokers, and the electable ones.
// One of those that is down would bring deleted records back by taking over.
func (t *Tracker) LowWatermark(leaderStart int64, brokers Brokers, electable []int32) int64 {
	low := leaderStart
	for id, f := range t.followers {
		if b, ok := brokers.Broker(id); ok && !b.Fenced || slices.Contains(electable, id) {
			low = min(low, f.Start)
		}
	}
	return low
}

// AnnounceStart records that a response carries the leader's log start. It reports whether the start has
// moved since the last response and the follower has yet to reach it.
func (t *Tracker) AnnounceStart(id int32, start int64) (news bool) {
	f := t.followers[id]
	if f == nil {
		return false
	}
	news = f.announcedStart >= 0 && f.announcedStart < start && f.Start < start
	f.announcedStart = start
	return news
}
