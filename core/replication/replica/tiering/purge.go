package tiering

import (
	"context"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/remotelog"
)

// maxPurged bounds the memory for one listing of a topic.
const maxPurged = 100_000

// purger deletes the objects of deleted topics. It touches only the folders that the metadata lists as deleted, never one
// that is merely unknown. Every broker has a purger; the higher its id, the longer it waits.
type purger struct {
	*shared
	topics map[metadata.UUID]purge
}

type purge struct {
	noticed time.Time
	kept    uint64 // a hash of the rights that allowed no more deletions; the purge resumes when they change
}

func (p *purger) step(ctx context.Context) {
	img, known := p.Images.Current(), p.topics
	p.topics = map[metadata.UUID]purge{}
	may := p.rightsIn(img)
	for _, id := range img.TierPurges() {
		state, ok := known[id]
		if !ok {
			state.noticed = time.Now()
		}
		if time.Since(state.noticed) >= p.delay(img) && may.era != 0 && state.kept != hashOf(may) {
			onlyInherited, err := p.purge(ctx, id, may)
			if onlyInherited {
				state.kept = hashOf(may)
			}
			if err != nil && ctx.Err() == nil && p.leftovers.allow() {
				p.Log.Warn("cannot delete the objects of a deleted topic; retrying", "topic_id", id.String(), "error", err)
			}
		}
		p.topics[id] = state
	}
}

func (p *purger) delay(img *metadata.Image) time.Duration {
	delay := max(p.cfg.DeleteDelay(), p.cfg.Interval) // for uploads that are still under way
	for b := range img.Brokers() {
		if !b.Fenced && b.ID < p.ID {
			delay += min(10*p.cfg.Interval, never-delay)
		}
	}
	return delay
}

// purge deletes a topic's objects as far as the rights allow. Once a listing finds none, it records that the topic is gone.
func (p *purger) purge(ctx context.Context, topic metadata.UUID, may rights) (onlyInherited bool, err error) {
	folder, inUse := remotelog.TopicFolder(topic), false
	var garbage, others []listed
	err = p.eachChunk(ctx, folder, func(c listed) bool {
		inUse = inUse || may.inUse(c)
		switch {
		case c.Era == may.era && may.isShared(c):
			inUse = true
			p.warnOfShared(may, folder)
		case c.Era == may.era:
			garbage = append(garbage, c)
		case len(others) < maxPurged:
			others = append(others, c)
		}
		return len(garbage) < maxPurged
	})
	switch {
	case err != nil:
		return false, err
	case len(garbage) > 0:
		return false, p.deleteAll(ctx, garbage)
	case inUse:
		return true, nil
	case len(others) > 0 && may.inherited:
		return false, p.deleteAll(ctx, others)
	case len(others) > 0:
		p.warnOfInherited(may, folder)
		return true, nil
	}
	if err := p.abortUploads(ctx, folder, p.Clock.Now()); err != nil {
		return false, err
	}
	return false, p.commits.change(ctx, metadata.TierChanges{Purged: []metadata.UUID{topic}})
}
