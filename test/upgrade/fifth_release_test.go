//go:build integration

package upgrade

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// bulk is the topic of large batches.
var bulk = series{topic: "bulk", format: "%01000d", first: 1, last: 3000}

// The samples of the fifth release hold all that those of the fourth do, a topic of large batches, and an ACL for a subnet.
func TestFifthReleaseSamples(t *testing.T) {
	eachSample(t, fifthRelease, 5, func(t *testing.T, binary, name, archive string) {
		s := unpackSample(t, binary, archive)
		identities := s.identities(t)
		s.start(t)
		s.otherTopics = []string{"jobs", "history", "copied", "promoted", "bulk"}
		s.otherACLs = []string{"ALLOW User:carol from 192.0.2.0/24: READ LITERAL TOPIC jobs"}
		ctx := within(t, 2*time.Minute)
		s.checkBackends(ctx, t, name)
		if *record {
			recordContents(t, s.Cluster, archive)
			return
		}
		must.NoError(t, s.AwaitReplication(ctx, "isr", bulk.topic))
		wantSeries(ctx, t, s.Cluster, bulk)
		s.checkTieredAndMirrored(ctx, t, 101)
		s.checkAll(ctx, t, archive, 7)
		deadLetters := []string{"group", "alter", "workers", "--config", "errors.deadletterqueue.topic.name=dlq.jobs"}
		if _, errs, _ := s.Run(ctx, append(deadLetters, "--bootstrap", s.Node(1).Client)...); !strings.Contains(errs, "requires feature level 8") {
			t.Errorf("naming a dead-letter topic at level 7 printed %q", errs)
		}
		last := fmt.Sprint(s.Nodes()[len(s.Nodes())-1].ID)
		quorate(ctx, t, s.Cluster, "broker", "config", "set", "disk.max.bytes=1000000000000", "--broker", last)
		out, errs, err := s.Run(ctx, "broker", "config", "unset", "disk.max.bytes", "--broker", last, "--bootstrap", s.Node(1).Client)
		if err != nil || errs != "" || !strings.Contains(out, "default") {
			t.Errorf("unsetting a setting that level 7 does not list printed %q and %q (%v)", out, errs, err)
		}
		raiseLevel(ctx, t, s.Cluster)
		quorate(ctx, t, s.Cluster, deadLetters...)
		s.checkJobs(ctx, t)
		wantSeries(ctx, t, s.Cluster, bulk)
		s.checkTieredAndMirrored(ctx, t, 102)
		wantLines(t, "identities", s.identities(t), identities...)
		wantNothingAside(ctx, t, s.Cluster)
	})
}

// Both points of each sample's backup restore into a new cluster, which has neither the sample's data nor its object store.
func TestFifthReleaseBackups(t *testing.T) {
	t.Parallel()
	for name, archive := range samplesOf(t, fifthRelease, 5) {
		for point, lastPromoted := range []int{100, 101} {
			t.Run(fmt.Sprintf("%s/point-%d", name, point+1), func(t *testing.T) {
				c, ctx := cluster(t, lab.Options{Binary: current, Backend: "solo", Nodes: 1}), within(t, time.Minute)
				extract(t, archive, c.Node(1), "./backup")
				backup := filepath.Join(c.Node(1).Dir, "backup")
				must.NoError(t, c.Start(ctx))

				var verified struct{ Points []struct{ ID string } }
				must.NoError(t, json.Unmarshal([]byte(quorate(ctx, t, c, "backup", "verify", backup, "-o", "json")), &verified))
				if len(verified.Points) != 2 {
					t.Fatalf("the backup has the points %v, want two", verified.Points)
				}
				quorate(ctx, t, c, "backup", "restore", backup, "--all", "--point", verified.Points[point].ID)

				topics, err := topicsOn(ctx, c.Node(1))
				must.NoError(t, err)
				wantLines(t, "restored topics", topics.Names(), "jobs", "history", "copied", "promoted")
				wantSeries(ctx, t, c, series{topic: "jobs", format: "%d", first: 1, last: 100})
				wantSeries(ctx, t, c, tieredAndMirrored(lastPromoted)...)
			})
		}
	}
}

// The sample's files are a copy of those that wrote its backup, so they take the location over, and continue its chains.
func TestFifthReleaseBackupIsContinued(t *testing.T) {
	s := unpackSample(t, current, samplesOf(t, fifthRelease, 5)["solo-killed"])
	s.start(t)
	ctx, backup := within(t, time.Minute), filepath.Join(s.Node(1).Dir, "backup")
	saved := []string{"jobs", "history", "copied", "promoted"}
	topics, err := topicsOn(ctx, s.Node(1))
	must.NoError(t, err)
	create := []string{"backup", "create", backup}
	for _, topic := range topics.Names() {
		if !slices.Contains(saved, topic) {
			create = append(create, "--exclude", topic)
		}
	}
	_, refusal, err := s.Run(ctx, append(create, "--bootstrap", s.Node(1).Client)...)
	moved := regexp.MustCompile(`--moved-after 00000002-\w+`).FindString(refusal)
	if err == nil || moved == "" {
		t.Fatalf("got %v: %s", err, refusal)
	}
	chunks := filepath.Join(backup, "chunks/*/*/00000000000000000000-*")
	before, _ := filepath.Glob(chunks)
	quorate(ctx, t, s.Cluster, append(create, strings.Fields(moved)...)...)
	if after, _ := filepath.Glob(chunks); len(before) == 0 || !slices.Equal(after, before) {
		t.Errorf("the chains began with %v, and now with %v", before, after)
	}
	quorate(ctx, t, s.Cluster, "backup", "prune", backup, "--keep", "0s")
	quorate(ctx, t, s.Cluster, "backup", "verify", backup)

	c := cluster(t, lab.Options{Binary: current, Backend: "solo", Nodes: 1})
	must.NoError(t, c.Start(ctx))
	quorate(ctx, t, c, "backup", "restore", backup, "--all", "--accept-expiry")
	wantSeries(ctx, t, c, series{topic: "jobs", format: "%d", first: 1, last: 100})
	wantSeries(ctx, t, c, tieredAndMirrored(101)...)
}

// A cluster of the fifth release is upgraded like one of the fourth.
//
//test:dist
func TestRollingUpgradeFromFifthRelease(t *testing.T) { upgradeWithTLS(t, fifthRelease, 7) }
