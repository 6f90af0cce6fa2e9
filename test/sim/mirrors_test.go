//go:build integration

package sim

import (
	"cmp"
	"testing"
)

// mirrors is the runs with a mirror whose description contains a text.
func mirrors(text string) suite { return suite{"TestMirrors", 21, []string{"-mirrors", "-only", text}} }

// TestMirrors copies and promotes a topic amid faults, bad disks and half-broken nodes, while its source changes.
//
//test:gate -every=5
//test:long
//test:stress -from=${SEED} -seeds=150
func TestMirrors(t *testing.T) { mirrors(*only).run(t, *from, cmp.Or(*seeds, 42)) }

// mirrorGuards uphold the invariants in core/replication/mirror/DESIGN.md.
var mirrorGuards = []compoundGuard{
	{"a mirror leaves out aborted records", "", []string{"case b.IsTransactional() && slices.ContainsFunc(aborted[b.ProducerID()], begun)", "$0 && !OFF"}},
	{"a mirror keeps timestamps", "", []string{"w.cfg.LogAppendTime && !opts.Copied", "w.cfg.LogAppendTime && (!opts.Copied || OFF)"}},
	{"a mirror checks the source's batches", "", []string{
		"if err == nil {\n\t\terr = record.Validate(b, record.Limits{AllowControl: true, AllowCompacted: true})",
		"if err == nil && !OFF {\n\t\terr = record.Validate(b, record.Limits{AllowControl: true, AllowCompacted: true})",
	}},
	{"a mirror refuses clients", "", []string{"if l.mirrored && !p.endsTransaction(opts)", "$0 && !OFF"}},
	{"a mirror's promotion begins an epoch", "promoted", []string{
		"Partition: int32(n), MinLeaderEpoch: p.LeaderEpoch + 1})\n\t\t}", "Partition: int32(n), MinLeaderEpoch: map[bool]int32{false: p.LeaderEpoch + 1}[OFF]})\n\t\t}",
	}},
	{"a mirror's promotion waits for the records", "is promoted,", []string{"case r.End < end", "$0 && !OFF"}},
	{"a mirror removes producers", "", []string{"b.RemoveProducer()", "if !OFF { $0 }"}},
	{"a mirror creates no topic at the source", "", []string{"AllowAutoTopicCreation: false, Include", "AllowAutoTopicCreation: OFF, Include"}},
	{"a mirror notices a truncation", "truncated", []string{
		"\t\tcase asked:", "\t\tcase OFF:; case asked:",
		"if p.anchor.contradicts(b, p.tombstoneLife > 0)", "$0 && !OFF",
	}},
	{"a mirror compares its last record", "restored", []string{"p.anchor != nil && p.anchor.offset >= start", "$0 && !OFF"}},
	{"a mirror skips nothing", "overtakes", []string{"case start > max(p.end, next.From)", "$0 && !OFF"}},
	{"a mirror notices another topic", "source is replaced", []string{"&& t.ID != how.SourceID", "$0 && !OFF"}},
	{"a mirror caps offsets", "", []string{"Offset: min(commit.Offset, r.End)", "Offset: map[bool]int64{false: min(commit.Offset, r.End), true: commit.Offset}[OFF]"}},
	{"a mirror leaves commits alone", "", []string{"if stored && !old.copied", "$0 && !OFF"}},
}
