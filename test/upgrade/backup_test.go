//go:build integration

package upgrade

import (
	"encoding/json"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// backedUp lists the topics in the samples' backups.
var backedUp = []string{"jobs", "history", "copied", "promoted"}

// Both points of each sample's backup restore into a new cluster, which has neither the sample's data nor its object store.
func TestBackups(t *testing.T) {
	t.Parallel()
	for _, r := range since(withBackups) {
		for _, name := range r.names(t) {
			t.Run(r.commit+"/"+name, func(t *testing.T) {
				t.Parallel()
				restoreBothPoints(t, r.archive(name))
			})
		}
	}
}

func restoreBothPoints(t *testing.T, archive string) {
	c, ctx := cluster(t, lab.Options{Binary: current, Backend: "solo", Nodes: 1}), within(t, time.Minute)
	extract(t, archive, c.Node(1), "./backup")
	backup := filepath.Join(c.Node(1).Dir, "backup")
	must.NoError(t, c.Start(ctx))

	var verified struct{ Points []struct{ ID string } }
	must.NoError(t, json.Unmarshal([]byte(quorate(ctx, t, c, "backup", "verify", backup, "-o", "json")), &verified))
	if len(verified.Points) != 2 {
		t.Fatalf("the backup has the points %v, want two", verified.Points)
	}
	for point, lastPromoted := range []int{100, 101} {
		if point > 0 {
			quorate(ctx, t, c, append([]string{"topic", "delete"}, backedUp...)...)
		}
		quorate(ctx, t, c, "backup", "restore", backup, "--all", "--point", verified.Points[point].ID)
		topics, err := topicsOn(ctx, c.Node(1))
		must.NoError(t, err)
		wantLines(t, "restored topics", topics.Names(), backedUp...)
		wantSeries(ctx, t, c, jobs)
		wantSeries(ctx, t, c, tieredAndMirrored(lastPromoted)...)
	}
}

// The sample's files are a copy of those that wrote its backup, so they take the location over, and continue its chains.
func TestBackupIsContinued(t *testing.T) {
	t.Parallel()
	s := unpack(t, withBackups, "solo-killed")
	ctx, backup := within(t, time.Minute), filepath.Join(s.Node(1).Dir, "backup")
	s.start(ctx, t)
	topics, err := topicsOn(ctx, s.Node(1))
	must.NoError(t, err)
	create := []string{"backup", "create", backup}
	for _, topic := range topics.Names() {
		if !slices.Contains(backedUp, topic) {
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
	wantSeries(ctx, t, c, jobs)
	wantSeries(ctx, t, c, tieredAndMirrored(101)...)
}
