//go:build integration

package upgrade

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/node/snapshotfile"
	"github.com/quorate/quorate/test/must"
)

// The first release's metadata, as an export and as an archive, is restored on either backend, and used to
// recover a node. Each time the node serves everything at this version's level.
func TestArchives(t *testing.T) {
	t.Parallel()
	for _, backend := range []string{"etcd-raft", "hashicorp-raft"} {
		run := func(name string, prepare func(context.Context, *testing.T, *sample)) {
			t.Run(backend+"/"+name, func(t *testing.T) {
				t.Parallel()
				s := unpack(t, withRecords, backend+"-clean")
				ctx := within(t, time.Minute)
				prepare(ctx, t, s)
				s.start(ctx, t)
				awaitLevel(ctx, t, s.Cluster, metadata.LowestServedLevel)
				s.checkWhole(ctx, t)
			})
		}
		stem, err := filepath.Abs(filepath.Join("testdata", withRecords.commit, backend))
		must.NoError(t, err)
		for _, form := range []string{"export", "qa"} {
			run("other backend "+form, func(ctx context.Context, t *testing.T, s *sample) {
				must.NoError(t, s.SetBackend(otherBackend(s.Cluster)))
				s.restore(ctx, t, "--file", stem+"."+form)
			})
		}
		run("restore export", func(ctx context.Context, t *testing.T, s *sample) {
			s.restore(ctx, t, "--file", stem+".export")
		})
		run("restore qa without a log", func(ctx context.Context, t *testing.T, s *sample) {
			s.removeBackendLogs(t)
			s.restore(ctx, t, "--file", stem+".qa")
		})
		run("recover", func(ctx context.Context, t *testing.T, s *sample) {
			s.offline(ctx, t, "recover", "--yes", "--i-understand-that-data-may-be-lost", "--archive", stem+".qa")
		})
	}
}

// A restore works on a directory that this version has never served. It reads the release's own logs.
func TestRestoreBeforeTheFirstStart(t *testing.T) {
	t.Parallel()
	for i, r := range since(withUsers) {
		name := []string{"etcd-raft-clean", "hashicorp-raft-clean"}[i%2]
		t.Run(r.commit+"/"+name, func(t *testing.T) {
			t.Parallel()
			s := unpack(t, r, name)
			ctx := within(t, time.Minute)
			s.restore(ctx, t)
			s.start(ctx, t)
			s.awaitBackends(ctx, t)
			s.checkWhole(ctx, t)
		})
	}
}

// An archive of a lower level brings back users, ACLs, settings, mirrors and tiered topics on a node that has lost its logs.
func TestArchiveWithUsers(t *testing.T) {
	t.Parallel()
	s := unpack(t, withDeadLetters, "hashicorp-raft-clean")
	ctx := within(t, time.Minute)
	archive, err := filepath.Abs(filepath.Join("testdata", s.commit, "hashicorp-raft.qa"))
	must.NoError(t, err)
	s.removeBackendLogs(t)
	s.restore(ctx, t, "--file", archive)
	s.start(ctx, t)
	s.awaitBackends(ctx, t)
	s.checkWhole(ctx, t)
}

// A sample runs once on this version, and then loses all its backends' logs. The restore meets tiered and mirrored topics.
func TestMigratedSampleLeavesItsBackend(t *testing.T) {
	t.Parallel()
	s := unpack(t, withDeadLetters, "etcd-raft-clean")
	ctx := within(t, 2*time.Minute)
	s.start(ctx, t)
	s.awaitBackends(ctx, t)
	stopAll(ctx, t, s.Cluster)
	s.removeBackendLogs(t)

	if out := s.restore(ctx, t); !strings.Contains(out, "comes from the copy") {
		t.Fatalf("the restore has not used the node's copy of the metadata:\n%s", out)
	}
	s.start(ctx, t)
	s.awaitBackends(ctx, t)
	s.checkWhole(ctx, t)
	s.drainShareGroups(ctx, t)
}

func (s *sample) removeBackendLogs(t *testing.T) {
	t.Helper()
	must.NoError(t, os.RemoveAll(filepath.Join(s.dataDir(s.Node(1)), "consensus")))
}

// restore restores the metadata of a stopped single node, and returns the command's output. It reads the new log's level
// from an export, because a start would migrate a lower one.
func (s *sample) restore(ctx context.Context, t *testing.T, flags ...string) string {
	t.Helper()
	out := s.offline(ctx, t, append([]string{"snapshot", "restore"}, flags...)...)
	file := filepath.Join(t.TempDir(), "restored.export")
	s.offline(ctx, t, "export", "--linger", "0s", "--file", file)
	img, err := snapshotfile.Read(file)
	must.NoError(t, err)
	if img.FeatureLevel != metadata.LowestServedLevel {
		t.Errorf("the restored log is at feature level %d, want %d", img.FeatureLevel, metadata.LowestServedLevel)
	}
	return out
}
