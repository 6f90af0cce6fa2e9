package grayfailure

import (
	"fmt"
	"slices"
)

// KindFull is the illness of a broker whose disk is full while others have room.
const KindFull Kind = "full"

// Space says whether a broker's disk takes records. It is empty if there is room.
type Space string

// The states of a disk without room.
const (
	SpaceTight Space = "tight" // it is about to be full, so nothing is gained by relying on it
	SpaceFull  Space = "full"
)

// findFull adds the full members to a verdict, if at least half of all members are well and have room. Replicas usually fill
// together; they then all stay in sync, and serve everything but producers.
func (v *Verdict) findFull(cfg Config, members []Member) {
	roomy := 0
	for _, m := range members {
		// The report of a member that has just started may precede its first measurement.
		if v.Well[m.ID] && m.UpFor >= cfg.settle() && m.Report != nil && m.Report.Space == "" {
			roomy++
		}
	}
	if 2*roomy < len(members) {
		return
	}
	for _, m := range members {
		if m.Report == nil || m.Report.Space != SpaceFull || slices.ContainsFunc(v.Findings, func(f Finding) bool { return f.Broker == m.ID }) {
			continue
		}
		cause := fmt.Sprintf("the disk of node %d is full", m.ID)
		v.Findings = append(v.Findings, Finding{Broker: m.ID, Kind: KindFull, Cause: cause, HandingOver: m.Report.HandingOver})
		delete(v.Well, m.ID)
		delete(v.Recovered, m.ID)
	}
}
