package copier

import (
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/core/replication/mirror/source"
)

// sweepPause is how long an idle partition may go unvisited. Its status and its log start lag by as much.
const sweepPause = time.Second

// roster keeps the cost of a fetch independent of the partitions that have no news. These stay in the session, and are
// visited again when the source mentions them, when a fetch fails, and in each sweep.
type roster struct {
	busy  []*partition
	idle  map[source.Key]*partition
	swept time.Time // zero makes the next round a sweep
}

// due returns the partitions that a round must visit.
func (r *roster) due(all []*partition, now time.Time) []*partition {
	if now.Sub(r.swept) >= sweepPause {
		clear(r.idle)
		r.busy, r.swept = append(r.busy[:0], all...), now
	}
	r.busy = slices.DeleteFunc(r.busy, func(p *partition) bool { return r.Has(p.from.Key) })
	return r.busy
}

// park takes effect with the next round.
func (r *roster) park(p *partition) {
	if r.idle == nil {
		r.idle = map[source.Key]*partition{}
	}
	r.idle[p.from.Key] = p
}

// wake returns the idle partitions that the result of a fetch concerns, and makes them busy.
func (r *roster) wake(fetched map[source.Key]*source.Fetched, failed error) []*partition {
	keys, before := maps.Keys(fetched), len(r.busy)
	if failed != nil {
		keys = maps.Keys(r.idle)
	}
	for key := range keys {
		if p := r.idle[key]; p != nil {
			delete(r.idle, key)
			r.busy = append(r.busy, p)
		}
	}
	return r.busy[before:]
}

// Len implements source.Idle.
func (r *roster) Len() int { return len(r.idle) }

// Has implements source.Idle.
func (r *roster) Has(key source.Key) bool { return r.idle[key] != nil }
