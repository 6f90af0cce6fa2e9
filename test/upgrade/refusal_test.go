//go:build integration

package upgrade

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/test/must"
)

// twoWays are the phrases by which a refused node names each way to upgrade.
var twoWays = []string{"stop all nodes", "06776868"}

// This version cannot join a running cluster of a lower level. It exits without harm, and both ways that it names lead to
// an upgraded cluster. The previous release serves every level, so it stands in for the older ones.
//
//test:dist
func TestRefusalBelowTheServedLevel(t *testing.T) {
	t.Parallel()
	old := previous(t)
	for _, tt := range []struct {
		release
		name, way string
		upgrade   func(context.Context, *testing.T, *sample)
	}{
		{withUsers, "etcd-raft-three-killed", "stop", upgradeWithAStop},
		{withUsers, "hashicorp-raft-three-killed", "roll", upgradeWithoutAStop},
		{withDeadLetters, "hashicorp-raft-four-killed", "stop", upgradeWithAStop},
		{withDeadLetters, "etcd-raft-four-killed", "roll", upgradeWithoutAStop},
	} {
		t.Run(tt.commit+"/"+tt.name+"/"+tt.way, func(t *testing.T) {
			s := unpack(t, tt.release, tt.name)
			s.Binary = old
			s.Flags = append(s.Flags, "--set", "admin/auth=none") // to transfer the leadership
			ctx := within(t, 3*time.Minute)
			s.start(ctx, t)
			s.wantUnharmed(ctx, t)

			t.Log("one node of this version")
			last := s.Node(len(s.Nodes())) // a voter among three, and the observer among four
			for _, n := range slices.Compact([]*lab.Node{s.Node(3), last}) {
				stopNodes(ctx, t, n)
				wantRefused(ctx, t, n)
				restartWith(ctx, t, n, old)
				s.wantUnharmed(ctx, t)
			}

			t.Log("two voters of this version, beside an old one that has been the controller")
			must.NoError(t, lead(ctx, s.Cluster, s.Node(1)))
			others := s.Node(1).Others()
			slices.Reverse(others) // the observer stops while there is a controller
			stopNodes(ctx, t, others...)
			wantRefused(ctx, t, s.Node(2), s.Node(3))
			must.NoError(t, lab.StartNodes(ctx, others...))
			s.wantUnharmed(ctx, t)

			t.Log("two voters of this version, beside an old one whose log is too short to lead")
			must.NoError(t, lead(ctx, s.Cluster, s.Node(2)))
			stopNodes(ctx, t, s.Node(1))
			// Node 1 misses these entries.
			quorate(ctx, t, s.Cluster, "broker", "config", "set", "log.cleaner.backoff.ms=100", "--broker", "2")
			quorate(ctx, t, s.Cluster, "broker", "config", "unset", "log.cleaner.backoff.ms", "--broker", "2")
			stopNodes(ctx, t, others...)
			must.NoError(t, s.Node(1).Start())
			must.NoError(t, s.Node(1).AwaitAdmin(ctx))
			wantRefused(ctx, t, s.Node(2), s.Node(3))
			must.NoError(t, lab.StartNodes(ctx, others...))
			must.NoError(t, s.Node(1).AwaitReady(ctx))
			s.wantUnharmed(ctx, t)

			tt.upgrade(ctx, t, s)
			s.Binary = current
			s.connect(t)
			awaitLevel(ctx, t, s.Cluster, metadata.LowestServedLevel)
			s.awaitBackends(ctx, t)
			s.checkWhole(ctx, t)
			s.drainShareGroups(ctx, t)
			wantNothingAside(ctx, t, s.Cluster)
		})
	}
}

// wantRefused starts stopped nodes with this version, and expects each to fail and to name the two ways. The nodes keep
// their former binary for the next start.
func wantRefused(ctx context.Context, t *testing.T, nodes ...*lab.Node) {
	t.Helper()
	logged := map[int]int{}
	for _, n := range nodes {
		log, err := n.Log()
		must.NoError(t, err)
		logged[n.ID] = len(log)
		former := n.Binary
		n.Binary = current
		must.NoError(t, n.Start())
		n.Binary = former
	}
	for _, n := range nodes {
		code, err := n.AwaitEnd(ctx)
		must.NoError(t, err)
		log, err := n.Log()
		must.NoError(t, err)
		// Log lines may name a release for other reasons, so only the command's final error counts.
		_, message, _ := strings.Cut("\n"+log[logged[n.ID]:], "\nquorate: ")
		if code == 0 {
			t.Errorf("node %d has exited with code 0", n.ID)
		}
		for _, phrase := range twoWays {
			if !strings.Contains(strings.Join(strings.Fields(message), " "), phrase) {
				t.Errorf("node %d has exited with %q, want %q in it", n.ID, message, phrase)
			}
		}
	}
}

// wantUnharmed checks that the sample is healthy and whole, and still at the level of its release.
func (s *sample) wantUnharmed(ctx context.Context, t *testing.T) {
	t.Helper()
	s.connect(t)
	s.awaitBackends(ctx, t)
	awaitLevel(ctx, t, s.Cluster, s.level)
	s.checkWhole(ctx, t)
}

// upgradeWithAStop stops all nodes, and starts them with this version.
func upgradeWithAStop(ctx context.Context, t *testing.T, s *sample) {
	t.Helper()
	stopAll(ctx, t, s.Cluster)
	for _, n := range s.Nodes() {
		n.Binary = current
	}
	must.NoError(t, s.Start(ctx))
}

// upgradeWithoutAStop raises the level with the previous release, and then replaces one node at a time.
func upgradeWithoutAStop(ctx context.Context, t *testing.T, s *sample) {
	t.Helper()
	quorate(ctx, t, s.Cluster, "cluster", "upgrade")
	for _, n := range s.Nodes() {
		restartWith(ctx, t, n, current)
		awaitHealthy(ctx, t, s.Cluster)
	}
}
