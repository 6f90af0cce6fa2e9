package metadatarecovery

import (
	"log/slog"
	"testing"

	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/core/node/metadatarecovery/restoreplan"
)

// An interrupted restore ends the same way on every node: committed if any node has committed it.
func TestResolvePendingRestore(t *testing.T) {
	tests := []struct {
		name              string
		committed, dryRun bool
		nodes             []restoreplan.Hello
		incarnation       string
		pending           bool
	}{
		{name: "the other nodes are not known yet", pending: true},
		{name: "this node has committed", committed: true, incarnation: "next"},
		{name: "another node has committed", nodes: []restoreplan.Hello{{}, {Incarnation: "next"}}, incarnation: "next"},
		{name: "no node has committed", nodes: []restoreplan.Hello{{}, {Incarnation: "earlier"}}},
		{name: "a dry run", committed: true, dryRun: true, nodes: []restoreplan.Hello{{Incarnation: "next"}}, pending: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			check := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			dir, err := datadir.OpenForRestore(t.TempDir(), datadir.Identity{ClusterID: "c", NodeID: 1, Backend: "solo"}, false)
			check(err)
			defer dir.Close()
			_, err = dir.NewLogDir()
			check(err)
			check(dir.Prepare(datadir.Switch{Incarnation: "next", Kept: dir.KeptName(), Committed: tt.committed}))
			r := &restoration{Restore: &Restore{Log: slog.New(slog.DiscardHandler), DryRun: tt.dryRun}, dir: dir}
			check(r.resolvePending(tt.nodes))
			pending, err := dir.Pending()
			check(err)
			incarnation, err := datadir.IncarnationOf(dir.Path, "")
			check(err)
			if incarnation != tt.incarnation || (pending != nil) != tt.pending {
				t.Errorf("got incarnation %q and pending switch %+v, want %q and pending %t", incarnation, pending, tt.incarnation, tt.pending)
			}
		})
	}
}
