//go:build integration

package cluster

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// A member is away for longer than the backend keeps its log, by either limit. Its topics fall back to in-sync replicas,
// it catches up under load, and the topics return by themselves. The backend's log is bounded throughout.
//
//test:long
func TestTopicsOutliveAMember(t *testing.T) {
	for _, backend := range backends {
		t.Run(backend+"/killed", func(t *testing.T) {
			outliveMember(t, backend, kill, map[string]any{"checkpoint_bytes": 1 << 20, "max_lag_bytes": 8 << 20, "max_lag_time": "1h"}, 64)
		})
		t.Run(backend+"/frozen", func(t *testing.T) { outliveMember(t, backend, freeze, shortLimits(), 8) })
	}
}

// logBound leaves room for twice max_lag_bytes, at which producers wait, and for a few segments of each group. It is less
// than the test of that limit writes in either phase.
const logBound = 48 << 20

// outliveMember writes that many MiB with all members, and again without one.
func outliveMember(t *testing.T, backend string, away func(*lab.Node) fault, limits map[string]any, mebibytes int) {
	c := start(t, lab.Options{Backend: backend, Nodes: 3, TopicLimits: limits, BackendOptions: map[string]any{"log_segment_bytes": 2 << 20}})
	ctx := within(t, 2*time.Minute)
	f := startFlow(ctx, t, c, "steady", backend)
	member := c.Node(3)
	must.NoError(t, c.CreateTopicOn(ctx, "bulk", 1, c.Nodes()...))
	must.NoError(t, c.Move(ctx, backend, "bulk"))
	client, value, largest := producer(t, c), make([]byte, 1<<19), int64(0)
	write := func() {
		for range mebibytes {
			must.NoError(t, client.ProduceSync(ctx, &kgo.Record{Topic: "bulk", Value: value}, &kgo.Record{Topic: "bulk", Value: value}).FirstErr())
			for _, n := range c.Nodes() {
				largest = max(largest, changingSize(t, n.TopicsDir(backend)))
			}
		}
	}
	write()
	must.NoError(t, c.AwaitReplication(ctx, backend, f.topic, "bulk"))
	t.Logf("with all members, the backend kept up to %d MiB", largest>>20)

	back, err := away(member).do(ctx)
	must.NoError(t, err)
	write()
	must.NoError(t, c.Node(1).AwaitPartitions(ctx, "on in-sync replicas because of the member", func(p lab.Partition) bool {
		return p.Now == lab.ISR && strings.Contains(p.Why, fmt.Sprint("broker ", member.ID))
	}, "bulk"))
	must.NoError(t, f.records.AwaitEveryPartition(ctx))
	t.Logf("without one, up to %d MiB", largest>>20)
	if largest == 0 || largest > logBound {
		t.Errorf("the backend kept up to %d MiB, want at most %d", largest>>20, logBound>>20)
	}

	must.NoError(t, back(ctx))
	must.NoError(t, member.AwaitReady(ctx))
	must.NoError(t, c.AwaitReplication(ctx, backend, f.topic, "bulk"))
	finishFlows(ctx, t, c, f)
	awaitReplicated(ctx, t, c, "bulk")
	wantOffsets(ctx, t, c, "bulk", 0, int64(4*mebibytes))
}

func freeze(n *lab.Node) fault {
	return fault{fmt.Sprintf("freeze node %d", n.ID), []int{n.ID}, func(context.Context) (func(context.Context) error, error) {
		thaw, err := n.Freeze()
		return func(context.Context) error { return thaw() }, err
	}}
}

// changingSize returns the size of the files in a directory that a node may be changing or removing.
func changingSize(t *testing.T, dir string) (bytes int64) {
	t.Helper()
	must.NoError(t, filepath.Walk(dir, func(_ string, info fs.FileInfo, err error) error {
		if err == nil {
			bytes += info.Size()
		} else if !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	}))
	return bytes
}

// No timeout can remove the frozen follower in this cluster. A record for in-sync replicas therefore waits until the
// follower thaws, while records for the backend that are sent after it are acknowledged and read.
//
//test:gate /etcd-raft
//test:long /hashicorp-raft
func TestTopicsIgnoreAFrozenFollower(t *testing.T) {
	for _, backend := range backends {
		t.Run(backend, func(t *testing.T) {
			never := time.Hour.Milliseconds()
			c := start(t, lab.Options{
				Backend: backend, Nodes: 3, TopicLimits: map[string]any{"max_lag_time": "1h"},
				Kafka: map[string]any{"broker.session.timeout.ms": never, "replica.lag.time.max.ms": never},
			})
			ctx := within(t, time.Minute)
			const inSync, carried = "in-sync", "carried"
			must.NoError(t, c.CreateTopicOn(ctx, carried, 1, c.Nodes()...))
			must.NoError(t, c.CreateTopicOn(ctx, inSync, 1, c.Nodes()...))
			must.NoError(t, c.Move(ctx, backend, carried))
			must.NoError(t, c.AwaitPartitions(ctx, "led by node 1", func(p lab.Partition) bool { return p.Leader == 1 && len(p.ISR) == 3 }, inSync, carried))
			// A connection answers in order, so each topic has a client of its own.
			slow, fast := producer(t, c), producer(t, c, kgo.ConsumeTopics(carried))
			must.NoError(t, slow.ProduceSync(ctx, &kgo.Record{Topic: inSync}).FirstErr())
			roundTrip := func(value string) {
				must.NoError(t, fast.ProduceSync(ctx, &kgo.Record{Topic: carried, Value: []byte(value)}).FirstErr())
				if got := fast.PollFetches(ctx).Records(); len(got) != 1 || string(got[0].Value) != value {
					t.Fatalf("read %v, want the record %q", got, value)
				}
			}
			roundTrip("before")

			thaw, err := c.Node(3).Freeze()
			must.NoError(t, err)
			acknowledged := make(chan error, 1)
			slow.Produce(ctx, &kgo.Record{Topic: inSync}, func(_ *kgo.Record, err error) { acknowledged <- err })
			for n := range 500 {
				roundTrip(fmt.Sprint(n))
			}
			if len(acknowledged) > 0 {
				t.Fatalf("in-sync replicas answered without the follower, so the test proves nothing: %v", <-acknowledged)
			}
			must.NoError(t, thaw())
			must.NoError(t, <-acknowledged)
			awaitReplicated(ctx, t, c, inSync, carried)
		})
	}
}

// A partition without a majority has no leader, whatever the survivor holds. A second member brings it back. If none
// returns, an unclean election hands the partition to the survivor. Five nodes keep the metadata log working meanwhile.
//
//test:gate /hashicorp-raft
//test:long /etcd-raft
func TestTopicsNeedAMajority(t *testing.T) {
	for _, backend := range backends {
		t.Run(backend, func(t *testing.T) {
			c := start(t, lab.Options{Backend: backend, Nodes: 5, TopicLimits: map[string]any{"max_lag_time": "1h"}})
			ctx := within(t, 2*time.Minute)
			const topic, weak = "orders", "acks-1" // retries with acks=1 may repeat a record
			survivor, second, third := c.Node(1), c.Node(2), c.Node(3)
			must.NoError(t, c.CreateTopicOn(ctx, topic, 1, survivor, second, third))
			must.NoError(t, c.CreateTopicOn(ctx, weak, 1, survivor, second, third))
			must.NoError(t, c.Move(ctx, backend, topic, weak))
			client := producer(t, c)
			var records []*kgo.Record
			write := func() <-chan error {
				r, done := &kgo.Record{Topic: topic, Value: fmt.Append(nil, len(records))}, make(chan error, 1)
				records = append(records, r)
				client.Produce(ctx, r, func(_ *kgo.Record, err error) { done <- err })
				return done
			}
			weakClient := producer(t, c, kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.LeaderAck()))
			writeWeak := func() <-chan error {
				done := make(chan error, 1)
				weakClient.Produce(ctx, &kgo.Record{Topic: weak}, func(_ *kgo.Record, err error) { done <- err })
				return done
			}
			awaitNoLeader := func() {
				must.NoError(t, c.AwaitPartitions(ctx, "without a leader", func(p lab.Partition) bool {
					return p.Leader < 0 && p.Now == backend && strings.Contains(p.Why, "needs 2 of brokers [1 2 3]")
				}, topic))
			}
			must.NoError(t, errors.Join(<-write(), <-writeWeak()))
			killAndOutwaitPlugins(ctx, t, second, third)
			waiting, waitingWeak := write(), writeWeak()
			awaitNoLeader()
			if len(waitingWeak) > 0 {
				t.Fatalf("a record with acks=1 was answered without a majority: %v", <-waitingWeak)
			}
			if len(waiting) > 0 {
				t.Fatalf("a record was answered without a majority: %v", <-waiting)
			}
			must.NoError(t, lab.StartNodes(ctx, second))
			must.NoError(t, errors.Join(<-waiting, <-waitingWeak))
			must.NoError(t, lab.Await(ctx, "the survivor to have both records", func(ctx context.Context) (bool, string) { // it may be a follower by now
				dump, err := logDump(ctx, survivor, topic, 0)
				return strings.Contains(dump, "| offset: 1 "), fmt.Sprint(dump, err)
			}))

			must.NoError(t, second.Kill())
			awaitNoLeader()
			var partitions kadm.TopicsSet
			partitions.Add(topic, 0)
			must.NoError(t, lab.Await(ctx, "an unclean election", func(ctx context.Context) (bool, string) {
				results, err := kadm.NewClient(client).ElectLeaders(ctx, kadm.ElectLiveReplica, partitions)
				result, answered := results[topic][0]
				return err == nil && answered && result.Err == nil, fmt.Sprint(result, err)
			}))
			must.NoError(t, c.AwaitPartitions(ctx, "on the survivor alone", func(p lab.Partition) bool {
				return p.Now == lab.ISR && p.Leader == 1 && slices.Equal(p.ISR, []int32{1})
			}, topic))
			wantRecords(ctx, t, c, records)

			must.NoError(t, lab.StartNodes(ctx, second, third))
			must.NoError(t, c.AwaitReplication(ctx, backend, topic))
			must.NoError(t, <-write())
			wantRecords(ctx, t, c, records)
			awaitReplicated(ctx, t, c, topic)
		})
	}
}

// killAndOutwaitPlugins returns once nothing of the nodes can count towards a majority. A plugin outlives its killed
// broker for a moment, in which it still stores and acknowledges entries.
func killAndOutwaitPlugins(ctx context.Context, t *testing.T, nodes ...*lab.Node) {
	t.Helper()
	for _, n := range nodes {
		must.NoError(t, n.Kill())
	}
	for _, n := range nodes {
		must.NoError(t, lab.Await(ctx, fmt.Sprintf("the plugins of node %d to exit", n.ID), func(context.Context) (bool, string) {
			pids, err := n.Plugins()
			return err == nil && len(pids) == 0, fmt.Sprint(pids, err)
		}))
	}
}
