//go:build integration

package sim

import (
	"cmp"
	"testing"
)

// lastCopies is the runs that strand records in a backend's log, and whose description contains a text.
func lastCopies(text string) suite {
	return suite{"TestLastCopies", 25, []string{"-last-copies", "-only", text}}
}

// TestLastCopies leaves acknowledged records only in backends' logs, and then holds unclean elections. No node may
// destroy or trim the last copy.
//
//test:gate -every=5
//test:long
//test:stress -from=${SEED} -seeds=300
func TestLastCopies(t *testing.T) { lastCopies(*only).run(t, *from, cmp.Or(*seeds, 100)) }

// lastCopyGuards uphold invariant 6 in core/replication/loglet/DESIGN.md. The runs of TestLastCopies test them.
var lastCopyGuards = []compoundGuard{
	// A node that was down during the election.
	{"a label is released only by a seal", "has labels and loses power", []string{"return p.LeaderEpoch > l.Epoch && p.UncleanEpoch <= l.Epoch", "$0 || OFF"}},
	{"a starting node copies a forsaken log", "has labels and loses power, the leader's log is removed, other topics leave later", []string{"e.stranded == some || g.forsaken(img)", "$0 && !OFF"}},
	{"a starting node reads a log without labels", "has no room for labels and loses power", []string{"case e.stranded == unknown &&", "$0 !OFF &&"}},
	// A node that runs.
	{"a running node keeps records without a label", "has no room for labels and is", []string{"ledger.noteStranded(m.logID())", "if !OFF { $0 }"}},
	{"a missed join may have stranded records", "misses the join", []string{"return !exists || l.Slots > last.Slots", "return !OFF && (!exists || l.Slots > last.Slots)"}},
	{"stranded records are copied before a trim", "the logs are unreadable", []string{"if !c.needsCopy(id, backend)", "$0 || OFF"}},
	{"an unreadable log is not drained", "the logs are unreadable", []string{"spell.noteDrained(slots, err == nil)", "spell.noteDrained(slots, err == nil || OFF)"}},
}
