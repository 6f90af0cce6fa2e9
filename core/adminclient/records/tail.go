package records

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/quorate/quorate/core/adminclient/clienterror"
)

// Tail follows the ends of partitions. It polls instead of waiting in a fetch, which would hold up the client's other
// fetches, and it skips ahead instead of falling behind.
type Tail struct {
	last *Reader
	next map[int32]int64 // by partition; unknown until its leader has answered
}

// Arrivals are the records that were appended between two polls.
type Arrivals struct {
	Records []Excerpt // oldest first
	Gaps    []Gap     // they lie before Records
	Notes   []string
}

// Gap is a jump of a tail within a partition. The tail has shown the offsets before From, and continues at To.
type Gap struct {
	Partition int32
	From, To  int64
	Cause     GapCause
}

// GapCause says why a tail has jumped.
type GapCause int

// The causes of a gap.
const (
	TooMany    GapCause = iota // more records have arrived than a poll returns
	Deleted                    // the start of the log has passed them
	Unfollowed                 // the partition could not be read until now, so From is not known
	Truncated                  // the partition has become shorter, so To is below From
)

// Tail begins at the ends that the partitions had when r was opened.
func (r *Reader) Tail() *Tail {
	t := &Tail{last: r, next: map[int32]int64{}}
	for i := range r.Partitions {
		p := &r.Partitions[i]
		if t.next[p.ID] = r.end(p); p.Err != nil {
			t.next[p.ID] = unknown
		}
	}
	return t
}

// TailFrom continues at the Cursor of an earlier Tail of the same topic and scope. Partitions that the cursor lacks are
// read from their start.
func (r *Reader) TailFrom(at Cursor) *Tail {
	t := &Tail{last: r, next: map[int32]int64{}}
	for i, offset := range at[:min(len(at), len(r.Partitions))] {
		t.next[r.Partitions[i].ID] = offset
	}
	return t
}

// Cursor returns the position after the records that Poll has returned.
func (t *Tail) Cursor() Cursor {
	at := make(Cursor, len(t.last.Partitions))
	for i, p := range t.last.Partitions {
		at[i] = t.next[p.ID]
	}
	return at
}

// Poll waits for the interval, and then returns the newest records that it has not returned yet, up to most.
func (t *Tail) Poll(ctx context.Context, interval time.Duration, most int64) (a Arrivals, err error) {
	old := t.last
	if err := old.budget.rest(ctx, interval); err != nil {
		return a, err
	}
	r, err := Open(ctx, old.client, old.decoder, old.budget, old.Scope)
	switch {
	case err != nil:
		return a, err
	case r.topicID != old.topicID:
		return a, clienterror.New("topic "+r.Scope.Topic+" was deleted and created again", kerr.UnknownTopicID)
	}
	t.last, r.contents, r.listing = r, old.contents, old.listing
	waiting := t.backlog(&a)
	for i := range r.Partitions {
		p := &r.Partitions[i]
		from, to := t.next[p.ID], r.end(p)
		if p.Err != nil || from == to {
			continue
		}
		if waiting > most { // each partition gets its share
			share := min(max(int64(float64(to-from)/float64(waiting)*float64(most)), 1), most-int64(len(a.Records)))
			if to-share > from {
				a.Gaps = append(a.Gaps, Gap{p.ID, from, to - share, TooMany})
			}
			from = to - share
		}
		if t.next[p.ID], err = r.read(ctx, p, from, to, func(rec *Record) bool {
			a.Records = append(a.Records, rec.row())
			return true
		}); err != nil {
			break
		}
	}
	a.Records, a.Notes = byTime(a.Records), r.Notes()
	return a, err
}

// backlog moves the positions into the partitions, notes those jumps in a, and returns the number of offsets after the
// positions. A partition that was added is read from its start.
func (t *Tail) backlog(a *Arrivals) (offsets int64) {
	for i := range t.last.Partitions {
		p := &t.last.Partitions[i]
		if p.Err != nil {
			continue
		}
		next, end := t.next[p.ID], t.last.end(p)
		jump := func(to int64, cause GapCause) {
			a.Gaps = append(a.Gaps, Gap{p.ID, next, to, cause})
			t.next[p.ID] = to
		}
		switch {
		case next == unknown:
			jump(end, Unfollowed)
		case next < p.Start:
			jump(p.Start, Deleted)
		case next > end:
			jump(end, Truncated)
		}
		offsets += end - t.next[p.ID]
	}
	return offsets
}

// byTime interleaves runs of records by time. It keeps the order of each partition, even if its timestamps do not.
func byTime(list []Excerpt) []Excerpt {
	type keyed struct {
		Excerpt
		latest int64
	}
	all := make([]keyed, len(list))
	for i, e := range list {
		if all[i] = (keyed{e, e.Timestamp}); i > 0 && all[i-1].Partition == e.Partition {
			all[i].latest = max(e.Timestamp, all[i-1].latest)
		}
	}
	slices.SortStableFunc(all, func(a, b keyed) int { return cmp.Compare(a.latest, b.latest) })
	for i := range all {
		list[i] = all[i].Excerpt
	}
	return list
}
