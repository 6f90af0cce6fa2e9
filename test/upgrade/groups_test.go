//go:build integration

package upgrade

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// checkOffsets checks a group's offsets in the partitions of orders, and their metadata.
func (s *sample) checkOffsets(ctx context.Context, t *testing.T, group string, want ...int64) {
	t.Helper()
	offsets, err := s.admin.FetchOffsets(ctx, group)
	must.NoError(t, errors.Join(err, offsets.Error()))
	for p, want := range want {
		if got, _ := offsets.Lookup("orders", int32(p)); got.At != want || got.Metadata != group {
			t.Errorf("group %s, orders-%d: got offset %d with metadata %q, want %d and the group's name", group, p, got.At, got.Metadata, want)
		}
	}
}

func (s *sample) checkGroupTypes(ctx context.Context, t *testing.T) {
	t.Helper()
	for kind, want := range map[string]string{"classic": "readers", "consumer": "modern"} {
		groups, err := s.admin.ListGroupsByType(ctx, []string{kind})
		must.NoError(t, err)
		wantLines(t, kind+" groups", groups.Groups(), want)
	}
}

// checkMember checks that the group modern still has the member that it had when the nodes were killed.
func (s *sample) checkMember(ctx context.Context, t *testing.T) {
	t.Helper()
	described, err := s.admin.DescribeConsumerGroups(ctx, "modern")
	must.NoError(t, errors.Join(err, described.Error()))
	if members := described["modern"].Members; len(members) > 1 || (len(members) == 1) != s.killed() {
		t.Errorf("group modern has %d members, want one if the node was killed and none otherwise", len(members))
	}
}

// resumeGroup consumes from the group's committed offsets to the end, and commits.
func resumeGroup(ctx context.Context, t *testing.T, n *lab.Node, committed map[string]int64, total int) {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(n.Client), kgo.ConsumerGroup("readers"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit())
	must.NoError(t, err)
	defer client.Close()
	rest := total
	for _, at := range committed {
		rest -= int(at)
	}
	next := maps.Clone(committed)
	for rest > 0 {
		fetches := client.PollFetches(ctx)
		must.NoError(t, fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) {
			p := partitionName(r.Topic, r.Partition)
			if r.Offset != next[p] {
				t.Fatalf("%s: the group resumes at offset %d, want %d", p, r.Offset, next[p])
			}
			next[p]++
			rest--
		})
	}
	must.NoError(t, client.CommitUncommittedOffsets(ctx))
}

// checkJobs checks the topic jobs, and the offset and the setting of its share group.
func (s *sample) checkJobs(ctx context.Context, t *testing.T) {
	t.Helper()
	wantSeries(ctx, t, s.Cluster, jobs)
	described, err := s.admin.DescribeShareGroupOffsets(ctx, "workers")
	must.NoError(t, err, described.Error())
	if got, _ := described["workers"].Offsets.Lookup("jobs", 0); got.StartOffset != 40 || got.Err != nil {
		t.Errorf("share group workers: got start offset %d, %v; want 40", got.StartOffset, got.Err)
	}
	settings := strings.Join(strings.Fields(quorate(ctx, t, s.Cluster, "group", "settings", "workers")), " ")
	if !strings.Contains(settings, "share.auto.offset.reset earliest") {
		t.Errorf("the share group has lost its setting: %s", settings)
	}
}

// drainShareGroups has the share groups deliver the jobs and the dead letters that have been waiting.
func (s *sample) drainShareGroups(ctx context.Context, t *testing.T) {
	t.Helper()
	if s.has(withLoglets) {
		delivered := strings.Fields(quorate(ctx, t, s.Cluster, "consume", "jobs", "--share", "workers", "-e"))
		wantLines(t, "jobs of the share group", delivered, numbered("", 100)[40:]...)
	}
	if s.has(withDeadLetters) {
		quorate(ctx, t, s.Cluster, "topic", "alter", "dlq.chores", "--config", "errors.deadletterqueue.group.enable=true")
		must.NoError(t, lab.Await(ctx, "the waiting letters", func(ctx context.Context) (bool, string) {
			found, err := lab.ReadPartition(ctx, s.Bootstrap(), "dlq.chores", 0)
			return len(found) >= 10, fmt.Sprint(len(found), " letters, ", err)
		}))
		wantSeries(ctx, t, s.Cluster, letters(10))
	}
}
