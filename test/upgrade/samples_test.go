//go:build integration

package upgrade

import (
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/test/must"
)

var record = flag.Bool("record", false, "have TestSamples… record what the previous release reads from its samples, and test nothing")

// Samples of several nodes share their ports, so they run in turn, beside the other tests.
func TestSamplesOfClusters(t *testing.T) { eachSample(t, true) }

func TestSamplesOfSingleNodes(t *testing.T) { eachSample(t, false) }

func eachSample(t *testing.T, clusters bool) {
	t.Parallel()
	test, tested := opensWhole, allReleases
	if *record {
		test, tested = recordContents, allReleases[len(allReleases)-1:]
	}
	for _, r := range tested {
		for _, name := range r.names(t) {
			if isCluster := nodesIn(name) > 1; isCluster != clusters {
				continue
			}
			t.Run(r.commit+"/"+name, func(t *testing.T) {
				if !clusters {
					t.Parallel()
				}
				test(t, unpack(t, r, name))
			})
		}
	}
}

// opensWhole checks that a sample is migrated by its first start, and holds everything that testdata/README.md lists. It
// must still do so after new writes, a compaction and a restart of each node.
func opensWhole(t *testing.T, s *sample) {
	ctx := within(t, 2*time.Minute)
	var identities []string
	if s.has(withTiering) {
		identities = s.identities(ctx, t)
	}
	s.start(ctx, t)
	awaitLevel(ctx, t, s.Cluster, metadata.LowestServedLevel)
	s.awaitBackends(ctx, t)
	if s.has(withUsers) {
		s.checkMember(ctx, t)
	}
	first := s.checkWhole(ctx, t)
	if identities == nil { // the migration has assigned them
		identities = s.identities(ctx, t)
	}

	added := produceMore(ctx, t, s.Node(1), first)
	s.compactTable(ctx, t, first.records["table-0"])
	resumeGroup(ctx, t, s.Node(1), first.Groups["readers"], first.count("orders")+added)
	if s.has(withTiering) {
		s.writeToMirrored(ctx, t)
	}

	for _, n := range s.Nodes() {
		restartWith(ctx, t, n, current)
	}
	s.connect(t)
	awaitLevel(ctx, t, s.Cluster, metadata.LowestServedLevel)
	s.awaitBackends(ctx, t)
	s.checkChangedRecords(ctx, t, first, added)
	s.checkTheRest(ctx, t)
	s.drainShareGroups(ctx, t)
	wantLines(t, "identities", s.identities(ctx, t), identities...)
	wantNothingAside(ctx, t, s.Cluster)
}

// Two of three voters migrate the cluster and take writes. The third finds the new level when it returns, and catches up.
func TestNodeThatMissedTheMigration(t *testing.T) {
	t.Parallel()
	for name, r := range map[string]release{"hashicorp-raft-three-killed": withUsers, "etcd-raft-four-killed": withDeadLetters} {
		t.Run(r.commit+"/"+name, func(t *testing.T) {
			s := unpack(t, r, name)
			ctx, late := within(t, 2*time.Minute), s.Node(3)
			must.NoError(t, lab.StartNodes(ctx, late.Others()...))
			awaitLevel(ctx, t, s.Cluster, metadata.LowestServedLevel)
			must.NoError(t, s.Node(1).AwaitPartitions(ctx, "running leaders", func(p lab.Partition) bool {
				return p.Leader > 0 && int(p.Leader) != late.ID
			}, "orders"))
			first, err := read(ctx, s.Node(1), "orders", "table")
			must.NoError(t, err)
			added := produceMore(ctx, t, s.Node(1), first)

			must.NoError(t, lab.StartNodes(ctx, late))
			s.connect(t)
			awaitLevel(ctx, t, s.Cluster, metadata.LowestServedLevel)
			s.awaitBackends(ctx, t)
			must.NoError(t, late.AwaitTopic(ctx, "orders", 3))
			found, err := read(ctx, late, "orders", "table")
			must.NoError(t, err)
			s.recorded(t).heldBy(t, found)
			if got, want := found.count("orders"), s.recorded(t).count("orders")+added; got != want {
				t.Errorf("got %d orders, want %d", got, want)
			}
			s.checkTheRest(ctx, t)
			s.identities(ctx, t)
			wantNothingAside(ctx, t, s.Cluster)
		})
	}
}

// checkWhole checks everything in a sample that no test has written to, and returns the topics orders and table and
// the groups' offsets. It changes nothing.
func (s *sample) checkWhole(ctx context.Context, t *testing.T) contents {
	t.Helper()
	found, err := read(ctx, s.Node(1), "orders", "table")
	must.NoError(t, err)
	s.recorded(t).heldBy(t, found)
	ordersAsWritten(t, found)
	tableAsWritten(t, found.records["table-0"])
	if s.has(withUsers) {
		s.checkOffsets(ctx, t, "readers", 2000, 1500, 500)
	}
	s.checkTheRest(ctx, t)
	return found
}

// checkTheRest checks everything but the topics orders and table and the group readers. It changes nothing.
func (s *sample) checkTheRest(ctx context.Context, t *testing.T) {
	t.Helper()
	if s.has(withUsers) {
		s.checkOffsets(ctx, t, "modern", 100, 200, 300)
		s.checkGroupTypes(ctx, t)
		s.checkTransactions(ctx, t)
		s.checkLogins(ctx, t)
		s.checkACLsAndQuotas(ctx, t)
		s.checkSettings(ctx, t)
	}
	if s.has(withLoglets) {
		s.checkJobs(ctx, t)
	}
	if s.has(withTiering) {
		wantSeries(ctx, t, s.Cluster, tieredAndMirrored(s.lastPromoted)...)
		s.checkMirror(ctx, t)
	}
	if s.has(withBackups) {
		must.NoError(t, s.AwaitReplication(ctx, lab.ISR, bulk.topic))
		wantSeries(ctx, t, s.Cluster, bulk)
	}
	if s.has(withDeadLetters) {
		wantSeries(ctx, t, s.Cluster, chores, letters(5))
	}
}

// awaitBackends waits until the sample is healthy, and runs each log on the backend that it was left on. Loglets elect
// their leaders after the nodes are ready.
func (s *sample) awaitBackends(ctx context.Context, t *testing.T) {
	t.Helper()
	health := awaitHealthy(ctx, t, s.Cluster)
	hasObserver := strings.Contains(strings.ToLower(health), "observer")
	if hasObserver != (nodesIn(s.name) == 4) {
		t.Errorf("want an observer only among four nodes:\n%s", health)
	}
	if !s.has(withLoglets) || s.Backend == "solo" {
		return
	}
	must.NoError(t, s.AwaitBackend(ctx, s.Backend))
	must.NoError(t, s.AwaitReplication(ctx, s.Backend, "orders", "table", "ledger", "__consumer_offsets", "__transaction_state"))
	must.NoError(t, s.AwaitReplication(ctx, otherBackend(s.Cluster), "jobs"))
}

// identities waits until every node has the ids of its cluster and its directory on disk, and returns them.
func (s *sample) identities(ctx context.Context, t *testing.T) (all []string) {
	t.Helper()
	for _, n := range s.Nodes() {
		var ids struct{ Founding, Directory string }
		must.NoError(t, lab.Await(ctx, fmt.Sprint("the identity of node ", n.ID), func(context.Context) (bool, string) {
			content, err := os.ReadFile(filepath.Join(s.dataDir(n), "identity"))
			if err != nil {
				return false, err.Error()
			}
			_, content, _ = bytes.Cut(content, []byte(" ")) // after the checksum
			err = json.NewDecoder(bytes.NewReader(content)).Decode(&ids)
			return err == nil && ids.Founding != "" && ids.Directory != "", fmt.Sprint(ids, err)
		}))
		all = append(all, fmt.Sprint(n.ID, ids))
	}
	return all
}
