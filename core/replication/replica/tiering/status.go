package tiering

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/log"
)

// readFailureShown is how long Status reports a failed read.
const readFailureShown = time.Minute

// longTransaction is how long a transaction may hold up the uploads before Status names it.
const longTransaction = 5 * time.Minute

type failure struct {
	err error
	at  time.Time
}

// Status describes a tiered partition on its leader.
type Status struct {
	Topic     string
	TopicID   metadata.UUID
	Partition int32
	// The store has the offsets from Start up to TieredEnd, and the leader's disk those from LocalStart on.
	Start, LocalStart, TieredEnd int64
	LocalBytes, RemoteBytes      int64
	// LagBytes and LagRecords are not uploaded yet.
	LagBytes, LagRecords int64
	// Overdue is how long the next upload has been due.
	Overdue time.Duration
	// Err is why the last attempt to upload or delete has failed, or a read in the last minute. It is usually empty.
	Err string
}

// Status describes the tiered partitions that this broker leads, sorted by topic and partition. It does not use the store.
func (s *Service) Status() (all []Status) {
	for _, t := range s.all() {
		if r, ok := t.owner.Replica(); ok && r.Leads && (r.Pointer != nil || r.Policy.Enabled) {
			all = append(all, t.status(r))
		}
	}
	slices.SortFunc(all, func(a, b Status) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	return all
}

func (t *Task) status(r Replica) Status {
	local := r.Log.Start()
	p := cmp.Or(r.Pointer, &metadata.Tier{Start: local, End: local})
	s := Status{
		Topic: r.Topic, TopicID: t.key.Topic, Partition: t.key.Partition, Start: p.Start, LocalStart: max(local, p.Start), TieredEnd: p.End,
		LocalBytes: r.Log.Size(), RemoteBytes: p.Bytes, LagRecords: max(0, r.Committed-p.End),
	}
	tail, err := r.Log.SegmentsFrom(p.End)
	s.LagBytes = sizeOf(tail)
	if err != nil {
		s.Err = err.Error()
	}
	if due := t.leader.uploader.due.Load(); due != 0 {
		s.Overdue = max(0, t.Clock.Now().Sub(time.UnixMilli(due)))
	}
	if stable := r.Log.LastStable(r.Committed); s.Overdue > longTransaction && stable <= p.End && stable < r.Committed {
		s.Err = fmt.Sprintf("uploads wait for the transaction that is open at offset %d; abort it if it hangs", stable)
	}
	read := t.readFailure.Load()
	_, surveyed := t.losses.of(p)
	if read != nil && (time.Since(read.at) > readFailureShown || isLost(read.err) && read.at.Before(surveyed)) {
		read = nil
	}
	if f := cmp.Or(t.keeper.failure.Load(), t.leader.failure.Load(), t.trimmer.failure.Load(), read); f != nil {
		s.Err = f.err.Error()
	}
	if lost := t.damage(r); len(lost) > 0 {
		d := lost[0]
		s.Err = fmt.Sprintf("the object store lacks offsets %d to %d (%s); %s", d.First, d.Last, d.Reason,
			cmp.Or(d.Obstacle, "put the object back, or lose only those records with: "+d.SkipCommand()))
	}
	return s
}

// Oldest returns the chunk of a pointer that retention deletes next. It is empty unless this leader has found that chunk.
func (t *Task) Oldest(p *metadata.Tier) log.Stretch {
	e := t.leader.oldest.Load()
	if e == nil || e.Base > p.Start || e.End <= p.Start {
		return log.Stretch{}
	}
	return log.Stretch{Start: p.Start, End: e.End, Newest: e.Newest, Written: e.written}
}

// HasLostChunk reports whether the leader's work, or a read in the last hour, has met a missing or damaged chunk.
func (t *Task) HasLostChunk() bool {
	lost := func(f *failure) bool { return f != nil && isLost(f.err) && time.Since(f.at) < time.Hour }
	return lost(t.leader.failure.Load()) || lost(t.readFailure.Load())
}
