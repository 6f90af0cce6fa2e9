package copier

import "time"

// MinTombstoneLife replaces a shorter delete.retention.ms, with which a mirror would stop at every hiccup.
const MinTombstoneLife = time.Minute

// completeness tracks when a copy last had everything that the source had. The source keeps each later tombstone for at
// least delete.retention.ms from then on.
type completeness struct {
	at     time.Time
	goal   int64 // the source's last stable offset at goalAt
	goalAt time.Time
}

// noteCompleteness follows a fetch that began at sent. The time is recorded now and then, for the next leader.
func (p *partition) noteCompleteness(sent time.Time) {
	if p.tombstoneLife == 0 {
		return
	}
	if c := &p.complete; p.position >= c.goal {
		*c = completeness{at: c.goalAt, goal: p.theirs.stable, goalAt: sent}
	}
	if at := p.clock.Date(p.complete.at); p.wanted == nil && at.Sub(time.UnixMilli(p.recorded.CompleteAt)) > p.tombstoneLife/4 {
		p.wanted = new(p.recorded)
		p.wanted.CompleteAt = at.UnixMilli()
	}
}

// checkTombstones stops a copy that meets a hole where the tombstone of a copied key may have been.
func (p *partition) checkTombstones(b batch) error {
	if hole := b.BaseOffset() > p.position || b.Count() <= b.LastOffsetDelta(); !hole || p.tombstoneLife == 0 || p.end <= p.recorded.From {
		return nil
	}
	sinceRecorded := p.clock.Now().Sub(time.UnixMilli(p.recorded.CompleteAt))
	if behind := min(time.Since(p.complete.at), sinceRecorded); behind > p.tombstoneLife {
		return stop("the copy has been behind for %v, longer than delete.retention.ms, and the source has compacted offset %d or later, so deleted keys may remain here; "+
			"'quorate mirror resume TOPIC --accept-loss' continues with those keys; deleting the topic here copies it again, which its consumers must wait for", behind.Round(time.Second), p.position)
	}
	return nil
}
