//go:build integration

package sim

import (
	"cmp"
	"testing"
)

// tiers is the runs with tiered topics whose description contains a text.
func tiers(text string) suite { return suite{"TestTiers", 25, []string{"-tiers", "-only", text}} }

// TestTiers tiers the topics to a store that is slow, fails, loses answers and damages bytes, amid the other faults.
//
//test:gate -every=5
//test:long
//test:stress -from=${SEED} -seeds=450
func TestTiers(t *testing.T) { tiers(*only).run(t, *from, cmp.Or(*seeds, 75)) }

// tierGuards uphold the invariants in core/replication/replica/tiering/DESIGN.md. TestTiers tests them.
var tierGuards = []compoundGuard{
	// Chunks cover the log. The controller's TestMovesOfATier covers a deposed leader and an outdated move, whose races are too rare here.
	{"a chunk's name is never reused", "with lost answers", []string{"Random: rand.Uint64()}", "Random: map[bool]uint64{false: rand.Uint64()}[OFF]}"}},
	{"the tiered start only grows", "with deletions", []string{"if !old.Off { // records", "if !old.Off && !OFF { // records"}},
	// Records are deleted only on a recorded decision.
	{"local retention stays below the tiered end", "", []string{
		"policy.UpTo = min(o.highWatermark.Load(), stored)", "if OFF { stored = 1<<62 }; $0",
		"UpTo: min(r.highWatermark.Load(), p.Start)", "UpTo: min(r.highWatermark.Load(), map[bool]int64{false: p.Start, true: 1<<62}[OFF])",
	}},
	{"a catalogued chunk is kept", "", []string{"case all.names[path.Base(c.object.Name)]", "$0 && !OFF"}},
	{"a chunk that may yet be recorded is kept", "", []string{"case own && c.Version > t.pointer.Version", "$0 && !OFF"}},
	{"a failed upload is swept", "with lost answers", []string{"{ s.seen = sweepTrigger{} }", "{ if !OFF $0 }"}},
	// Both tiers read alike.
	{"a chunk has only decided transactions", "with transactions", []string{
		"limit := min(r.Log.LastStable(r.Committed), r.Settled)", "$0; if OFF { limit = r.Settled }",
	}},
	{"a replica that skips the chunks knows their producers", "", []string{
		"x := discard{restart: &restart{at: p.End,", "if OFF { producers = nil }; $0",
	}},
	{"the chunks prevail over an unclean leader", "with unclean elections", []string{"next.withheld = r.awaitsTier()", "$0 && !OFF"}},
	{"leader epochs reach into the chunks", "", []string{"ok && b.start < b.local", "$0 && !OFF"}},
	// A failing store delays no write.
	{"a follower joins without the store", "with an outage of the store", []string{"var refusal error\n\tif !r.Leads", "$0 && !OFF"}},
	// A bad chunk is an error.
	{"downloaded blocks are checked", "with damaged bytes", []string{"crc32.Checksum(data, castagnoli) != b.CRC", "$0 && !OFF"}},
	{"an unreadable chunk is not skipped", "", []string{"return res, true, rd.tierError(err)", "return res, !OFF, rd.tierError(err)"}},
}
