package health

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/protocol/adminrpc"
)

func TestAdviceFitsWhatFillsTheDisk(t *testing.T) {
	of := func(kinds ...adminrpc.Cleanup) (r adminrpc.Report) {
		for i, kind := range kinds {
			r.Space.Largest = append(r.Space.Largest, adminrpc.TopicSize{Topic: string(rune('a' + i)), Cleanup: kind})
		}
		return r
	}
	stuck := of(adminrpc.CompactionStuck, adminrpc.Internal)
	stuck.Space.Largest[0].CompactionLacks, stuck.Space.Largest[1].CompactionLacks = 5<<20+1, 1
	const grow = " | grow the volume"
	for want, r := range map[string]adminrpc.Report{
		"trim, delete or shorten the retention of a, c | delete b, where compaction already removes what it can" + grow: of("", adminrpc.Compacted, ""),
		"lower min.compaction.lag.ms of b" + grow:                                    of(adminrpc.Internal, adminrpc.CompactedLate),
		"lower local.retention.ms or local.retention.bytes of a" + grow:              of(adminrpc.Tiered),
		"trim or delete b | delete records of a at the mirror's source" + grow:       of(adminrpc.Mirrored, adminrpc.TrimsOnly),
		"delete a topic" + grow:                                                      {Space: adminrpc.Space{Records: 1, Resume: 20}, Aside: adminrpc.AsideSummary{Bytes: 2}},
		"check and remove the 3 B that it has set aside (quorate aside list)" + grow: {Space: adminrpc.Space{Resume: 20}, Aside: adminrpc.AsideSummary{Bytes: 3}},
		"raise disk.max.bytes if the volume has room (quorate broker config set)":    {Space: adminrpc.Space{Limit: 1}},
		"remove other programs' files from the disk of /wal | grow that volume":      {Space: adminrpc.Space{Dir: "/wal", CommitLog: true, Records: 1}},

		"delete a, whose compaction cannot continue" + grow + " by 11 MiB or more, so that compaction can rewrite a large segment of a, b": stuck,
	} {
		if got := strings.Join(remedies(r), " | "); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}
