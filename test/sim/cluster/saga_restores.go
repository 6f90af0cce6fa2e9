package cluster

import (
	"bytes"
	"slices"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/node/metadatarecovery/restoreplan"
	"github.com/quorate/quorate/core/replication/partitiondirs"
)

// This file follows the chronicle through a restore, and checks what that has chosen.

// holdings has the records in the partitions of some machines, by host.
type holdings map[int32]map[entry]bool

func (h *chronicle) recordsOn(machines []*machine) holdings {
	held := holdings{}
	for _, m := range machines {
		held[int32(m.host)] = map[entry]bool{}
		for _, t := range sagaPartitions {
			for _, e := range m.intactRecords(t.String()) {
				held[int32(m.host)][entry{offset: e.offset, value: e.value}] = true
			}
		}
	}
	return held
}

// has reports whether a node had a fact before a restore.
func (held holdings) has(s restoreplan.Survey, f *fact) bool {
	switch f.kind {
	case aRecord:
		return held[s.Node][entry{offset: f.offset, value: f.value}]
	case aQuota:
		return bytes.Contains(s.Metadata, []byte(f.value))
	}
	return slices.ContainsFunc(s.Copies, func(c partitiondirs.Copy) bool { return c.Own && c.Name() == f.target.String() && c.Start >= f.offset })
}

// noteRestore checks which era a restore has continued, and begins the next one with what that owes.
func (h *chronicle) noteRestore(r *restoration, held holdings) {
	h.mu.Lock()
	defer h.mu.Unlock()
	source := r.plan.Source().Node
	if r.history != nil {
		source = r.history[0]
	}
	chosen := r.found[slices.IndexFunc(r.found, func(s restoreplan.Survey) bool { return s.Node == source })]
	kept := h.era(chosen.Incarnation)
	if r.history == nil {
		h.checkChoice(r, kept)
	}
	heirs := h.surveysOf(r, kept)
	next := newEra(r.machines, r.onto, kept)
	for _, f := range kept.owed {
		holders := len(slices.DeleteFunc(slices.Clone(heirs), func(s restoreplan.Survey) bool { return !held.has(s, f) }))
		// If all nodes take part, a record is owed even if none of them has kept it in its partition.
		guaranteed := f.kind == aRecord && len(heirs) == len(kept.voters) && !h.isExcused(f)
		var owed bool
		switch {
		case r.file != nil && f.kind == aQuota: // a node's copy may lag behind its log
			owed = bytes.Contains(snapshotOf(r.file), []byte(f.value)) && !kept.doubtful[f]
		case r.history != nil:
			owed = held.has(chosen, f) && !kept.doubtful[f]
		case kept.doubtful[f]:
			owed = holders >= metadata.Majority(brokers)
		default:
			owed = holders > 0 || guaranteed
		}
		if owed {
			settled := *f
			settled.database = nil // the partitions or the new log have it now
			next.owed = append(next.owed, &settled)
		}
	}
	h.eras[r.incarnation] = next
}

func (h *chronicle) surveysOf(r *restoration, e *era) []restoreplan.Survey {
	return slices.DeleteFunc(slices.Clone(r.found), func(s restoreplan.Survey) bool { return h.era(s.Incarnation) != e })
}

// checkChoice verifies a restore that has chosen among several eras by itself.
func (h *chronicle) checkChoice(r *restoration, kept *era) {
	// Only clocks tell whether the nodes that were left out have run before a restore or beside it.
	clocksAgree := !slices.ContainsFunc(r.machines, func(m *machine) bool { return m.site.skew != 0 })
	for _, s := range r.found {
		other := h.era(s.Incarnation)
		ordered := clocksAgree || other.descendsFrom(kept) // the same holds for two restores of different nodes
		continued := ordered && other.born.After(kept.born) && !other.first.IsZero()
		outlasted := other.last.After(kept.born) && other.last.After(kept.lastLeaseOf(other))
		ranBeside := outlasted && len(h.surveysOf(r, other)) >= len(h.surveysOf(r, kept))
		if other != kept && (continued || (ranBeside && clocksAgree)) {
			h.c.history.violate(rightHistoryIsKept, anyPartition, "the restore has set aside the history of node %d, in which the cluster has continued", s.Node)
		}
	}
}
