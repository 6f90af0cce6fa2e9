package loglet

import (
	"log/slog"
	"testing"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/checkquorum"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/quarantine"
)

func TestLeaderOnAStoreNeedsMostMembers(t *testing.T) {
	onBroker(t, func(b *broker) {
		b.aside = quarantine.New(disk.OS{}, b.TempDir(), slog.New(slog.DiscardHandler))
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

// A store that has gone back lacks a member's committed records. Its leader must not count on that member.
func TestMemberConfirmsOnlyATermThatItCanFollow(t *testing.T) {
	for name, goBack := range map[string]func(*broker){
		"the term cannot begin": func(b *broker) { b.fail("cut 1", errBroken) },
		"it repeats an epoch":   func(b *broker) { b.locked(func() { b.partitions[1].log.HighWatermark = 5 }) },
	} {
		onBroker(t, func(b *broker) {
			b.aside = quarantine.New(disk.OS{}, b.TempDir(), slog.New(slog.DiscardHandler))
			confirms := func() bool {
				lead, _ := b.replica().LeaderFor(consensus.Metadata)
				confirmed, err := b.set.witness.Confirm(b.Context(), checkquorum.Claim{Group: theLoglet, Term: lead.Term, Leader: lead.Leader, Member: 1})
				is(b, err, nil)
				return confirmed
			}
			b.startUnder(2)
			equal(b, "confirms the first term", confirms(), true)
			equal(b, "shows the store", b.view(1).OnStore, true)
			goBack(b)
			b.elect(3)
			equal(b, "confirms the second term although "+name, confirms(), false)
		})
	}
}

// The member would otherwise join the ISR with other records than its leader has.
func TestMemberHoldsNoSealBeforeItsCommittedRecords(t *testing.T) {
	onBroker(t, func(b *broker) {
		b.aside = quarantine.New(disk.OS{}, b.TempDir(), slog.New(slog.DiscardHandler))
		b.startUnder(2)
		b.locked(func() { b.partitions[1].log.HighWatermark = 5 })
		b.commit(op{kind: opSeal, slot: 1})
		b.wantLogged("slot 1 is sealed at offset 0", 1)
	})
}

func TestLeaderOnAStoreRepeatsNoEpoch(t *testing.T) {
	onBroker(t, func(b *broker) {
		b.aside = quarantine.New(disk.OS{}, b.TempDir(), slog.New(slog.DiscardHandler))
		b.change(func(l *metadata.Loglet) { l.Terms, l.Leader = 1, 2 }) // the store has lost that term
		b.start()
		b.elect(1)
		b.pass(b.cfg.ReportInterval)
		equal(b, "takes appends in the recorded term", b.view(1).Pipeline != nil, false)
		b.elect(1)
		b.pass(b.cfg.ReportInterval)
		equal(b, "takes appends in the next", b.view(1).Pipeline != nil, true)
	})
}

// A backend asks for a snapshot when its store has lost values.
func TestAnIdleLogletOnAStoreSavesARequestedSnapshot(t *testing.T) {
	onBroker(t, func(b *broker) {
		b.aside = quarantine.New(disk.OS{}, b.TempDir(), slog.New(slog.DiscardHandler))
		b.startUnder(1)
		b.pass(2 * b.cfg.CheckpointInterval)
		b.want("snapshots")
		b.replica().WantSnapshot(1)
		b.pass(2 * b.cfg.CheckpointInterval)
		b.want("snapshots", "2")
	})
}
