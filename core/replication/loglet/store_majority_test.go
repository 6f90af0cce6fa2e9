package loglet

import (
	"log/slog"
	"testing"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/majority"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/aside"
	"github.com/quorate/quorate/core/storage/disk"
)

func TestLeaderOnAStoreNeedsMostMembers(t *testing.T) {
	onBroker(t, func(b *broker) {
		b.aside = aside.New(disk.OS{}, b.TempDir(), slog.New(slog.DiscardHandler))
		wantLeads := func(confirmed bool) {
			b.Helper()
			b.fail("majority", map[bool]error{false: errBroken}[confirmed])
			b.pass(b.cfg.silentAfter() + b.cfg.ReportInterval)
			v := b.view(1)
			equal(b, "takes appends", v.Pipeline != nil, confirmed)
			equal(b, "has a leader", v.Leader != metadata.NoLeader, confirmed)
		}
		b.start()
		wantLeads(false)
		b.elect(1)
		wantLeads(false)
		equal(b, "terms", b.view(1).Terms, 0) // a term of its own would outrank the other members' epochs
		wantLeads(true)
		wantLeads(false)
		wantLeads(true)
	})
}

// A member cannot begin a term whose store lacks its committed records. The leader must not count on it.
func TestMemberConfirmsOnlyATermThatItHasApplied(t *testing.T) {
	onBroker(t, func(b *broker) {
		b.aside = aside.New(disk.OS{}, b.TempDir(), slog.New(slog.DiscardHandler))
		confirms := func() bool {
			lead, _ := b.replica().LeaderFor(consensus.Metadata)
			confirmed, err := b.set.witness.Confirm(b.Context(), majority.Claim{Group: theLoglet, Term: lead.Term, Leader: lead.Leader, Member: 1})
			is(b, err, nil)
			return confirmed
		}
		b.startUnder(2)
		equal(b, "confirms the first term", confirms(), true)
		equal(b, "shows the store", b.view(1).OnStore, true)
		b.fail("cut 1", errBroken)
		b.elect(3)
		equal(b, "confirms the second term", confirms(), false)
	})
}
