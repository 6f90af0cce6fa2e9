package loglet

import (
	"log/slog"
	"testing"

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
