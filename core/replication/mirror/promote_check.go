package mirror

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/quorate/quorate/core/replication/mirror/copier"
	"github.com/quorate/quorate/core/replication/mirror/source"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/protocol/adminrpc/mirrors"
)

const (
	// quietTime is how long the source must have had no writes before a promotion.
	quietTime = time.Second
	// catchUpTime is how long a promotion waits for the last records.
	catchUpTime = 5 * time.Second
)

// sourceEnds is where the partitions of a promotion end at the source.
type sourceEnds struct {
	*visit
	partitions  []source.Partition
	end, stable map[source.Key]source.Offset
}

func (p *promotion) readEnds(ctx context.Context) (e sourceEnds, err error) {
	if e.visit, err = p.visit(ctx, p.mirror, p.names); err != nil {
		return e, err
	}
	for _, t := range p.topics {
		how, _ := p.img.MirrorTopic(t.ID)
		theirs, err := e.layout.Original(p.mirror, t, how)
		if err != nil {
			return e, err
		}
		e.partitions = append(e.partitions, theirs.Partitions...)
	}
	e.end = e.client.Offsets(ctx, e.partitions, source.End)
	e.stable = e.client.Offsets(ctx, e.partitions, source.Stable) // afterwards, or new records would look like a transaction
	for _, each := range e.partitions {
		if err := cmp.Or(e.end[each.Key].Err, e.stable[each.Key].Err); err != nil {
			return e, err
		}
	}
	return e, nil
}

// awaitCopies gives the copies a moment to reach the source's ends, and returns what is still missing.
func (p *promotion) awaitCopies(ctx context.Context, e sourceEnds) (missing []string) {
	for deadline := time.Now().Add(catchUpTime); ; {
		sleep.For(ctx, quietTime)
		p.askLeaders(ctx)
		missing = nil
		hopeless := false
		for _, theirs := range e.partitions {
			if why, passes := p.incomplete(theirs, e); why != "" {
				missing, hopeless = append(missing, fmt.Sprint(theirs.Key, " ", why)), hopeless || !passes
			}
		}
		if len(missing) == 0 || hopeless || time.Now().After(deadline) || ctx.Err() != nil {
			return missing
		}
	}
}

// incomplete returns why a partition must not be promoted, or "", and whether waiting may help.
func (p *promotion) incomplete(theirs source.Partition, e sourceEnds) (why string, passes bool) {
	t, _ := p.img.Topic(theirs.Topic)
	end, stable := e.end[theirs.Key].Offset, e.stable[theirs.Key].Offset
	switch r, exists := p.reports[copier.ID{Topic: t.ID, Partition: theirs.Number}]; {
	case !exists:
		return "is new at the source, and has not been copied yet", false
	case r.State == mirrors.Stopped:
		return "has stopped: " + r.Reason, false
	case r.State == mirrors.Paused:
		return "is paused: run 'quorate mirror resume'", false
	case stable < end:
		return fmt.Sprintf("has an open transaction at the source, from offset %d: stop its producer, and wait until it ends", stable), false
	case r.Agreed == nil || *r.Agreed != copier.Agreement{Ours: r.LeaderEpoch, Theirs: theirs.LeaderEpoch}:
		return "is waiting: " + cmp.Or(r.Reason, "a leader has just changed"), true
	case r.End < end:
		return fmt.Sprintf("lacks offsets %d to %d: wait until 'quorate mirror status' shows no lag", r.End, end-1), true
	case r.End > end:
		return "still gets records at the source: stop the producers there first", false
	}
	return "", false
}

// movedSince describes the partitions that may have changed at the source.
func (p *promotion) movedSince(ctx context.Context, before sourceEnds) (moved []string) {
	after, err := p.readEnds(ctx)
	for try := 0; err != nil && try < 3 && sleep.For(ctx, quietTime); try++ {
		after, err = p.readEnds(ctx)
	}
	if err != nil {
		return []string{"the source could not be checked again: " + text(err)}
	}
	for _, each := range after.partitions {
		if was, existed := before.end[each.Key]; !existed || after.end[each.Key].Offset != was.Offset {
			moved = append(moved, fmt.Sprintf("%v now ends at offset %d at the source, not at %d", each.Key, after.end[each.Key].Offset, was.Offset))
		}
	}
	return moved
}
