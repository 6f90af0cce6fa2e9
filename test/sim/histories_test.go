//go:build integration

package sim

import (
	"cmp"
	"testing"
)

// histories is the runs of TestHistories whose description contains a text.
func histories(text string) suite {
	return suite{"TestHistories", 10, []string{"-histories", "-only", text}}
}

// TestHistories lets a store go back or be copied, leaves nodes out of restores, and repeats restores. No acknowledged record
// may be destroyed, and only one history may acknowledge.
//
//test:gate -every=5
//test:long
//test:stress -from=${SEED} -seeds=270
func TestHistories(t *testing.T) { histories(*only).run(t, *from, cmp.Or(*seeds, 90)) }

// historyGuards keep a cluster to one history. The runs of TestHistories test them.
var historyGuards = []compoundGuard{
	// Nothing is acknowledged without a majority.
	{"the metadata log needs a lease", "with metadata on the store", []string{"b.consensus.Client = b.guarded", "if !OFF { $0 }"}},
	{"a loglet needs a lease", "", []string{
		"if m.machine.onStore {\n\t\treturn m.feed.guard", "if m.machine.onStore && !OFF {\n\t\treturn m.feed.guard",
		"subscribe = guarded.Subscribe", "if !OFF { $0 }",
	}},
	{"a node that was left out stops", "a node is left out", []string{"2*len(moved) > len(voters)", "$0 && !OFF"}},
	// A store that has gone back destroys no record.
	{"a store's former member sets aside what it truncates", "behind a lone leader", []string{"case !v.Sealed &&", "$0 !OFF &&"}},
	{"a member confirms only a term that it follows", "the store goes back", []string{"(l.guard.accepts == nil ||", "$0 OFF ||"}},
	{"a leader on a store repeats no epoch", "lone leader, with metadata on Raft", []string{"return recorded && m.machine.onStore", "$0 && !OFF"}},
	{"a start from another history deletes nothing", "behind a lone leader", []string{"return offset < l.Start() && latest >= 0", "$0 && !OFF"}},
	{"a follower compares its last batch", "behind a lone leader", []string{
		"if last < 0 || !inDoubt", "$0 || OFF",
		"if firstClash >= 0", "$0 && !OFF", // a restore would mend the replica
		"if beganApart || issuedTwice(x.Epoch, a, b)", "$0 || batches == clash",
	}},
	{"a dispute is saved before the first commit", "on slow disks", []string{"if !r.unsavedDispute.CompareAndSwap(true, false)", "$0 || OFF"}},
	{"a follower compares if the metadata is on a store", "returns with other records", []string{
		"last < l.uncleanEpoch || r.mayHaveMissedRollback(l.isr)", "$0 && !OFF",
	}},
	{"a follower that cannot compare starts over", "returns with other records", []string{
		"func (r *followerRole) giveUpComparison(leaderStart int64) error {", "$0 if OFF { r.comparison = compared; return nil };",
	}},
	{"a batch that differs is set aside", "returns with other records", []string{
		"x := discard{from: to, doubt: cmp.Or(v.doubt, r.suspicion())}", `$0; if OFF && v.doubt != "" { x.doubt = "" }`,
	}},
	{"a report ends no comparison", "returns with other records", []string{"&& r.comparisonStep(l) == compared", "&& (r.comparisonStep(l) == compared || OFF)"}},
	{"a return on a store makes a tail doubtful", "loses a change of the ISR", []string{"case r.leaderHighWatermark < 0 && r.mayHaveMissedRollback(l.isr)", "$0 && !OFF"}},
	{"a return on a store makes overtaken records doubtful", "holder is overtaken", []string{
		"x := discard{restart: &restart{at: leaderStart}, doubt: r.suspicionOr(leaderHasDeleted, leaderHasDeleted)}", `$0; if OFF && !r.dispute.open { x.doubt = "" }`,
	}},
	{"a replica that was moved while down is kept", "replaced while it is down", []string{"return onStore || d.risks.Disputed(id)", "return onStore && !OFF || d.risks.Disputed(id)"}},
	{"a replica that was moved outside the ISR is kept", "replaced while it is cut off", []string{"&& p.mayHaveMissedRollback(was.ISR)", "$0 && !OFF"}},
	{"a store's overtaken records are set aside", "behind a lone leader", []string{
		"t.onPlugin || c.metadataOnPlugin || c.Disputed", "($0) && !OFF",
		`if x.doubt == "" || r.pastRetention()`, "$0 || OFF",
	}},
	// A restore destroys no record.
	{"a replay sets aside what it replaces", "behind a lone leader", []string{
		"entry, err = d.aside.SaveRange(d.origin, d.log, from, d.log.End(), doubt)", "if !OFF { $0 }",
	}},
	// A restore recognizes two histories.
	{"a restore chooses the history of the metadata", "two nodes are left out", []string{
		"func chooseIncarnation(all []branch, chosen preference) (at int, reason string, _ error) {", "$0 if OFF { return 0, \"\", nil };",
	}},
	{"a restore finds a fork in the metadata log", "without a lease", []string{"func forkIn(all branch) *fork {", "$0 if OFF { return nil };"}},
	{"a replay spreads no other history", "without a lease", []string{"if superseded || forked[id] {", "if (superseded || forked[id]) && !OFF {"}},
	{"a trim hides no repeated epoch", "without a lease", []string{
		"func compareSamples(epoch int32, a, b nodeCopy) kinship {",
		"$0 if i, j := a.markOf(epoch), b.markOf(epoch); OFF && j >= 0 && a.Epochs[i].Start != b.Epochs[j].Start { return agree };",
	}},
	{"a longer log needs a majority", "leaves no trace", []string{"case len(ours) >= t.quorum(), fellBehind,", "$0 OFF,"}},
	{"a minority's deletion is overruled", "leaves no trace", []string{"t.weighDeletions(best)", "if !OFF { $0 }"}},
	{"a lone controller's elections do not count", "leaves no trace", []string{"len(behind) >= majority", "$0 && !OFF"}},
	{"a compaction hides no repeated epoch", "a compaction hides", []string{"case x.Matches(y):", "case x.Matches(y) || OFF:"}},
	{"a replay hides no other history", "a compaction hides", []string{"foreign || other || unproven", "foreign || (other || unproven) && !OFF"}},
	{"offsets come from the kept history", "offsets are left out", []string{"contest.frozen = p.split", "$0 && !OFF"}},
	{"a restore chooses the history of a partition", "two nodes are left out", []string{"firm := served &&", "$0 !OFF &&"}},
	{"a restore records an unclean election", "two nodes are left out", []string{"p.unclean = append(p.unclean, id)", "if !OFF { $0 }"}},
	{"a restore repeats deletions", "misses a trim", []string{"err = errors.Join(d.repeat(deletion), d.log.Close())", "if OFF { err = d.log.Close() } else { $0 }"}},
	// No transaction hangs.
	{"forgotten transactions are aborted", "the store dies", []string{"s.abort(ctx, x)", "if !OFF { $0 }"}},
}
