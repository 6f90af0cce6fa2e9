package repository

import (
	"cmp"
	"context"
	"slices"
	"sort"

	"github.com/quorate/quorate/core/storage/remotelog"
)

// use is one point's chain in a folder.
type use struct {
	start, end int64
	head       remotelog.Ref
	point      *Summary
}

// strand is the union of chains that continue each other. Most chains of a partition overlap, so checking strands
// instead of chains keeps the work proportional to the number of chunks and points.
type strand struct {
	chunks []remotelog.Entry // in order, without a gap
	uses   []use             // newest first
}

// strandsOf returns the strands that have the chunks of all uses, except for those that it passes to unreadable. It sorts uses.
func (l *Location) strandsOf(ctx context.Context, folder string, uses []use, unreadable func(use, error)) (all []*strand, _ error) {
	slices.SortFunc(uses, func(a, b use) int { return cmp.Compare(b.point.ID, a.point.ID) })
	chunksOf := func(u use) ([]remotelog.Entry, error) {
		return l.Chunks(ctx, Chain{Folder: folder, Start: u.start, End: u.end, Head: u.head})
	}
	type tip struct {
		ref remotelog.Ref
		end int64
	}
	known := map[tip]*strand{}
	prepend := func(s *strand, chunks []remotelog.Entry) {
		s.chunks = slices.Concat(chunks, s.chunks)
		for _, e := range chunks {
			known[tip{e.Ref, e.End}] = s
		}
	}
	for i, u := range uses {
		s := known[tip{u.head, u.end}]
		if s != nil && s.chunks[0].Base > u.start {
			// Retention moves each start a little. The oldest chain that still ends in the strand extends it the furthest.
			oldest := i
			for oldest+1 < len(uses) && known[tip{uses[oldest+1].head, uses[oldest+1].end}] == s {
				oldest++
			}
			if older, err := chunksOf(uses[oldest]); err == nil { // otherwise that chain reports it in its turn
				prepend(s, older[:max(0, slices.Index(older, s.chunks[0]))])
			}
		}
		if s == nil || s.chunks[0].Base > u.start {
			chunks, err := chunksOf(u)
			if IsFault(err) {
				unreadable(u, err)
				continue
			}
			if err != nil {
				return nil, err
			}
			s = &strand{}
			prepend(s, chunks)
			all = append(all, s)
		}
		s.uses = append(s.uses, u)
	}
	return all, nil
}

// blame pairs faulty chunks, which are in order, with the points that need them. It reports each such point, and each chunk
// with its newest point, but not all pairs.
func (s *strand) blame(faulty []remotelog.Entry, report func(remotelog.Entry, *Summary)) {
	unreported := len(faulty)
	for _, u := range s.uses {
		from := sort.Search(len(faulty), func(i int) bool { return faulty[i].End > u.start })
		upTo := sort.Search(len(faulty), func(i int) bool { return faulty[i].Base >= u.end })
		for i := from; i < upTo && (i == from || i < unreported); i++ {
			report(faulty[i], u.point)
		}
		if from < upTo {
			unreported = min(unreported, from)
		}
	}
}
