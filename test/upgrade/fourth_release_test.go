//go:build integration

package upgrade

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// The samples of the fourth release hold all that those of the third do, disk identities, and a tiered, a mirrored and a
// promoted topic.
func TestFourthReleaseSamples(t *testing.T) {
	eachSample(t, fourthRelease, 5, func(t *testing.T, binary, name, archive string) {
		s := unpackSample(t, binary, archive)
		identities := s.identities(t)
		s.start(t)
		s.otherTopics = []string{"jobs", "history", "copied", "promoted"}
		ctx := within(t, 2*time.Minute)
		s.checkBackends(ctx, t, name)
		if *record {
			recordContents(t, s.Cluster, archive)
			return
		}
		s.checkTieredAndMirrored(ctx, t, 100)
		s.checkAll(ctx, t, archive, 6)
		raiseLevel(ctx, t, s.Cluster)
		s.checkJobs(ctx, t)
		s.checkTieredAndMirrored(ctx, t, 101)
		wantLines(t, "identities", s.identities(t), identities...)
		wantNothingAside(ctx, t, s.Cluster)
	})
}

// identities returns the ids of each node's cluster and directory.
func (s sample) identities(t *testing.T) (all []string) {
	t.Helper()
	for _, n := range s.Nodes() {
		content, err := os.ReadFile(filepath.Join(n.Dir, "data", fmt.Sprint(n.ID), "identity"))
		must.NoError(t, err)
		_, content, _ = bytes.Cut(content, []byte(" ")) // after the checksum
		var ids struct{ Founding, Directory string }
		must.NoError(t, json.NewDecoder(bytes.NewReader(content)).Decode(&ids))
		if ids.Founding == "" || ids.Directory == "" {
			t.Fatalf("node %d has the identity %+v", n.ID, ids)
		}
		all = append(all, fmt.Sprint(n.ID, ids))
	}
	return all
}

// series describes a topic of one partition that holds the values first to last, starting at an offset.
type series struct {
	topic, format       string
	offset, first, last int
}

func wantSeries(ctx context.Context, t *testing.T, c *lab.Cluster, all ...series) {
	t.Helper()
	for _, want := range all {
		records, err := lab.ReadPartition(ctx, c.Bootstrap(), want.topic, 0)
		must.NoError(t, err)
		if len(records) != want.last-want.first+1 {
			t.Fatalf("%s has %d records, want the values %d to %d", want.topic, len(records), want.first, want.last)
		}
		for i, r := range records {
			if r.Offset != int64(want.offset+i) || string(r.Value) != fmt.Sprintf(want.format, want.first+i) {
				t.Fatalf("%s has %q at offset %d, want %d at %d", want.topic, r.Value, r.Offset, want.first+i, want.offset+i)
			}
		}
	}
}

func tieredAndMirrored(lastPromoted int) []series {
	return []series{
		{topic: "history", format: "%01000d", first: 1, last: 4000},
		{topic: "copied", format: "%d", offset: 30, first: 30, last: 99},
		{topic: "promoted", format: "%d", offset: 30, first: 30, last: lastPromoted},
	}
}

// checkTieredAndMirrored reads the three topics, and adds the next value to the promoted one.
func (s sample) checkTieredAndMirrored(ctx context.Context, t *testing.T, lastPromoted int) {
	t.Helper()
	wantSeries(ctx, t, s.Cluster, tieredAndMirrored(lastPromoted)...)
	client, err := lab.Client(s.Bootstrap()...)
	must.NoError(t, err)
	defer client.Close()
	next := fmt.Append(nil, lastPromoted+1)
	must.NoError(t, client.ProduceSync(ctx, &kgo.Record{Topic: "promoted", Value: next}).FirstErr())
	if err := client.ProduceSync(ctx, &kgo.Record{Topic: "copied", Value: next}).FirstErr(); !errors.Is(err, kerr.PolicyViolation) {
		t.Errorf("write to the mirrored topic: got %v, want %v", err, kerr.PolicyViolation)
	}
}

// A cluster of the fourth release is upgraded like one of the third, but with TLS, and with frequent snapshots that the
// other version must read.
//
//test:dist
func TestRollingUpgradeFromFourthRelease(t *testing.T) { upgradeWithTLS(t, fourthRelease, 6) }

func upgradeWithTLS(t *testing.T, release string, level int16) {
	t.Parallel()
	for _, backend := range []string{"etcd-raft", "hashicorp-raft"} {
		t.Run(backend, func(t *testing.T) {
			t.Parallel()
			opts := lab.Options{Backend: backend, ClusterTLS: true, SnapshotEntries: 200, RetainEntries: 50}
			upgradeWithConsensusTopic(t, opts, released(t, release), level)
		})
	}
}
