//go:build integration

package upgrade

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/protocol/adminrpc/mirrors"
	"github.com/quorate/quorate/test/must"
)

// series describes a topic of one partition that holds the values first to last, starting at an offset.
type series struct {
	topic, format       string
	offset, first, last int
}

var (
	jobs   = series{topic: "jobs", format: "%d", first: 1, last: 100}
	bulk   = series{topic: "bulk", format: "%01000d", first: 1, last: 3000}
	chores = series{topic: "chores", format: "%d", first: 1, last: 10}
)

func letters(count int) series {
	return series{topic: "dlq.chores", format: "%d", first: 1, last: count}
}

func tieredAndMirrored(lastPromoted int) []series {
	return []series{
		{topic: "history", format: "%01000d", first: 1, last: 4000},
		{topic: "copied", format: "%d", offset: 30, first: 30, last: 99},
		{topic: "promoted", format: "%d", offset: 30, first: 30, last: lastPromoted},
	}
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

// checkMirror checks that the cluster still knows its mirror, and which topics that copies.
func (s *sample) checkMirror(ctx context.Context, t *testing.T) {
	t.Helper()
	// The exit code may report that the source is gone.
	out, errs, _ := s.Run(ctx, "mirror", "status", "-o", "json", "--bootstrap", s.Node(1).Client)
	var all []mirrors.Status
	if err := json.Unmarshal([]byte(out), &all); err != nil || len(all) != 1 || all[0].Source != "old" {
		t.Fatalf("mirror status: %v\n%s%s, want one mirror of the source old", err, out, errs)
	}
	var copied []string
	for _, topic := range all[0].Topics {
		copied = append(copied, topic.Name)
	}
	wantLines(t, "mirrored topics", copied, "copied")
	wantLines(t, "promoted topics", all[0].Promoted, "promoted")
}

// writeToMirrored adds the next value to the promoted topic, and checks that the mirrored one refuses it.
func (s *sample) writeToMirrored(ctx context.Context, t *testing.T) {
	t.Helper()
	client, err := lab.Client(s.Bootstrap()...)
	must.NoError(t, err)
	defer client.Close()
	s.lastPromoted++
	next := fmt.Append(nil, s.lastPromoted)
	must.NoError(t, client.ProduceSync(ctx, &kgo.Record{Topic: "promoted", Value: next}).FirstErr())
	if err := client.ProduceSync(ctx, &kgo.Record{Topic: "copied", Value: next}).FirstErr(); !errors.Is(err, kerr.PolicyViolation) {
		t.Errorf("write to the mirrored topic: got %v, want %v", err, kerr.PolicyViolation)
	}
}

// An unpacked sample is a copy of the disks that uploaded the objects. Its release left no marks of ownership in the
// store, so the migrated cluster must not take the objects for its own.
func TestMigratedCopyDeletesNoObjects(t *testing.T) {
	t.Parallel()
	s := unpack(t, withTiering, "solo-killed")
	s.Flags = append(s.Flags, "--set", "kafka/remote.log.manager.task.interval.ms=100", "--set", "kafka/remote.log.delete.delay.ms=500")
	chunks, err := filepath.Glob(filepath.Join(s.Node(1).Dir, "objects/*/0/*.chunk"))
	if err != nil || len(chunks) == 0 {
		t.Fatalf("the sample has the objects %v, %v", chunks, err)
	}
	ctx := within(t, time.Minute)
	s.start(ctx, t)
	quorate(ctx, t, s.Cluster, "topic", "delete", "history")
	must.NoError(t, lab.Await(ctx, "the warning about inherited objects", func(ctx context.Context) (bool, string) {
		out, errs, err := s.Run(ctx, "cluster", "health", "--bootstrap", s.Node(1).Client)
		return strings.Contains(out, "remote.log.delete.inherited"), fmt.Sprint(out, errs, err)
	}))
	for _, chunk := range chunks {
		_, err := os.Stat(chunk)
		must.NoError(t, err)
	}
}
