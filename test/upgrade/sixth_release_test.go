//go:build integration

package upgrade

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// The samples of the sixth release hold all that those of the fifth do, and a share group whose dead letters are waiting.
func TestSixthReleaseSamples(t *testing.T) {
	eachSample(t, sixthRelease, 5, func(t *testing.T, binary, name, archive string) {
		s := unpackSample(t, binary, archive)
		identities := s.identities(t)
		s.start(t)
		s.otherTopics = []string{"jobs", "history", "copied", "promoted", "bulk", "chores", "dlq.chores"}
		s.otherACLs = []string{"ALLOW User:carol from 192.0.2.0/24: READ LITERAL TOPIC jobs"}
		ctx := within(t, 2*time.Minute)
		s.checkBackends(ctx, t, name)
		if *record {
			recordContents(t, s.Cluster, archive)
			return
		}
		s.checkTieredAndMirrored(ctx, t, 101)
		s.checkAll(ctx, t, archive, 8)
		s.checkJobs(ctx, t)
		s.checkChores(ctx, t)
		wantSeries(ctx, t, s.Cluster, bulk)
		wantLines(t, "identities", s.identities(t), identities...)
		wantNothingAside(ctx, t, s.Cluster)
	})
}

// checkChores enables the dead-letter topic again, and expects the letters that have been waiting.
func (s sample) checkChores(ctx context.Context, t *testing.T) {
	t.Helper()
	letters := func() []string { return strings.Fields(quorate(ctx, t, s.Cluster, "consume", "dlq.chores", "-e")) }
	wantLines(t, "chores", strings.Fields(quorate(ctx, t, s.Cluster, "consume", "chores", "-e")), numbered("", 10)...)
	wantLines(t, "letters", letters(), numbered("", 5)...)
	quorate(ctx, t, s.Cluster, "topic", "alter", "dlq.chores", "--config", "errors.deadletterqueue.group.enable=true")
	must.NoError(t, lab.Await(ctx, "the waiting letters", func(context.Context) (bool, string) {
		found := letters()
		return len(found) >= 10, strings.Join(found, " ")
	}))
	wantLines(t, "letters", letters(), numbered("", 10)...)
}

// A sample runs once on this version, and then loses all its backends' logs. The restore meets tiered and mirrored topics.
func TestSixthReleaseLeavesItsBackend(t *testing.T) {
	t.Parallel()
	s := unpackSample(t, current, samplesOf(t, sixthRelease, 5)["etcd-raft-clean"])
	s.start(t)
	s.otherTopics = []string{"jobs", "history", "copied", "promoted", "bulk", "chores", "dlq.chores"}
	s.otherACLs = []string{"ALLOW User:carol from 192.0.2.0/24: READ LITERAL TOPIC jobs"}
	ctx, n := within(t, 2*time.Minute), s.Node(1)
	s.checkBackends(ctx, t, "etcd-raft-clean")
	must.NoError(t, n.Stop(ctx))
	must.NoError(t, os.RemoveAll(filepath.Join(n.Dir, "data", "1", "consensus")))

	restore := exec.CommandContext(ctx, current, "consensus", "snapshot", "restore", "--config", n.ConfigFile())
	restore.Dir, restore.Env = n.Dir, append(os.Environ(), s.Env...)
	if out, err := restore.CombinedOutput(); err != nil || !strings.Contains(string(out), "comes from the copy") {
		t.Fatalf("%v\n%s", err, out)
	}
	s.start(t)
	s.checkBackends(ctx, t, "etcd-raft-clean")
	s.checkTieredAndMirrored(ctx, t, 101)
	s.checkLedger(ctx, t)
	s.checkUsers(ctx, t)
	s.checkSettings(ctx, t)
	s.checkJobs(ctx, t)
	s.checkChores(ctx, t)
	wantSeries(ctx, t, s.Cluster, bulk)
}

// A cluster of the sixth release is upgraded like one of the fourth.
//
//test:dist
func TestRollingUpgradeFromSixthRelease(t *testing.T) { upgradeWithTLS(t, sixthRelease, 8) }
