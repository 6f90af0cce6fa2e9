//go:build integration

package compat

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// toolsTime bounds all of a backend's tools together.
const toolsTime = 3 * time.Minute

// TestTools runs Kafka's own command line tools as documented.
//
//test:gate /etcd-raft
//test:long /hashicorp-raft
//test:stress -topics /etcd-raft
func TestTools(t *testing.T) {
	need(t, "java", installJava)
	jars := javaClient(t)
	forEachBackend(t, func(t *testing.T, c *lab.Cluster) {
		tools := startTools(t, jars, strings.Join(c.Bootstrap(), ","))
		for _, part := range []struct {
			name string
			test func(*testing.T, *lab.Cluster, *kafkaTools)
		}{
			{"topics", topicsTool},
			{"configs", configsTool},
			{"groups and offsets", groupsTool},
			{"log directories", logDirsTool},
			{"leader election", leaderElectionTool},
			{"reassignment", reassignTool},
			{"quorum and features", featuresTool},
		} {
			t.Run(part.name, func(t *testing.T) {
				tools.t = t
				part.test(t, c, tools)
			})
		}
	})
}

func topicsTool(_ *testing.T, _ *lab.Cluster, k *kafkaTools) {
	k.want([]string{"Created topic tools"}, "TopicCommand", "--create", "--topic", "tools", "--partitions", "2", "--replication-factor", "3",
		"--config", "compression.type=lz4", "--config", "retention.ms=7200000")
	k.want([]string{"PartitionCount: 2", "ReplicationFactor: 3", "compression.type=lz4", "retention.ms=7200000"}, "TopicCommand", "--describe", "--topic", "tools")
	k.run("TopicCommand", "--alter", "--topic", "tools", "--partitions", "3")
	k.want([]string{"tools"}, "TopicCommand", "--list")
	k.want([]string{"PartitionCount: 3"}, "TopicCommand", "--describe", "--topic", "tools")
	k.run("TopicCommand", "--create", "--topic", "brief")
	k.run("TopicCommand", "--delete", "--topic", "brief")
}

func configsTool(t *testing.T, c *lab.Cluster, k *kafkaTools) {
	topic := []string{"--entity-type", "topics", "--entity-name", "tools"}
	for _, on := range []struct {
		entity              []string
		name, value, source string
	}{
		{topic, "cleanup.policy", "compact", "DYNAMIC_TOPIC_CONFIG"},
		{[]string{"--entity-type", "brokers", "--entity-default"}, "log.cleaner.backoff.ms", "20000", "DYNAMIC_DEFAULT_BROKER_CONFIG"},
		{[]string{"--entity-type", "brokers", "--entity-name", "2"}, "leader.replication.throttled.rate", "1000000", "DYNAMIC_BROKER_CONFIG"},
	} {
		set := on.name + "=" + on.value
		k.want([]string{"Completed updating"}, "ConfigCommand", append([]string{"--alter", "--add-config", set}, on.entity...)...)
		described := func(when string, as func(out string) bool) {
			must.NoError(k.t, lab.Await(within(k.t, time.Minute), set+" "+when, func(context.Context) (bool, string) { // any broker may answer, even the last to learn of the change
				out := k.run("ConfigCommand", append([]string{"--describe"}, on.entity...)...)
				return as(out), out
			}))
		}
		described("is shown", func(out string) bool { return strings.Contains(out, set) && strings.Contains(out, on.source) })
		k.run("ConfigCommand", append([]string{"--alter", "--delete-config", on.name}, on.entity...)...)
		described("is gone", func(out string) bool { return !strings.Contains(out, set) })
	}
	for _, mechanism := range append([]string{lab.ISR}, backends...) {
		k.run("ConfigCommand", append([]string{"--alter", "--add-config", lab.ReplicationSetting + "=" + mechanism}, topic...)...)
		must.NoError(t, c.AwaitReplication(within(t, time.Minute), mechanism, "tools"))
	}
	k.run("ConfigCommand", append([]string{"--alter", "--delete-config", lab.ReplicationSetting}, topic...)...)
	must.NoError(t, c.AwaitReplication(within(t, time.Minute), cmp.Or(c.Replication, lab.ISR), "tools"))
	k.want([]string{"min.insync.replicas=2", "num.partitions=4", "default.replication.factor=3"}, "ConfigCommand", "--describe", "--all", "--entity-type", "brokers", "--entity-name", "1")
}

func groupsTool(t *testing.T, c *lab.Cluster, k *kafkaTools) {
	ctx := within(t, time.Minute)
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.DefaultProduceTopic("tools"), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ConsumerGroup("tools-group"), kgo.ConsumeTopics("tools"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.DisableAutoCommit())
	must.NoError(t, err)
	for range 10 {
		must.NoError(t, client.ProduceSync(ctx, &kgo.Record{Key: []byte("k"), Value: []byte("v"), Partition: 1}).FirstErr())
	}
	for n := 0; n < 10; {
		fetches := client.PollFetches(ctx)
		must.NoError(t, fetches.Err0())
		n += fetches.NumRecords()
	}
	must.NoError(t, client.CommitUncommittedOffsets(ctx))
	client.Close()

	k.want([]string{"tools-group"}, "consumer.group.ConsumerGroupCommand", "--list")
	k.want([]string{"tools-group", "10"}, "consumer.group.ConsumerGroupCommand", "--describe", "--group", "tools-group")
	k.want([]string{"tools-group"}, "consumer.group.ConsumerGroupCommand", "--reset-offsets", "--to-earliest", "--execute", "--topic", "tools", "--group", "tools-group")
	k.run("consumer.group.ConsumerGroupCommand", "--delete", "--group", "tools-group")

	k.want([]string{"tools:0:0", "tools:1:10", "tools:2:0"}, "GetOffsetShell", "--topic", "tools")
	k.want([]string{"low_watermark: 4"}, "DeleteRecordsCommand", "--offset-json-file", writeJSON(t, map[string]any{
		"version": 1, "partitions": []any{map[string]any{"topic": "tools", "partition": 1, "offset": 4}},
	}))
	k.want([]string{"tools:1:4"}, "GetOffsetShell", "--topic", "tools", "--time", "earliest")
}

func logDirsTool(t *testing.T, c *lab.Cluster, k *kafkaTools) {
	out := k.want([]string{`"partition":"tools-1"`, c.Node(2).DataDir()}, "LogDirsCommand", "--describe", "--broker-list", "1,2,3", "--topic-list", "tools")
	_, list, _ := strings.Cut(out, "{")
	var all struct {
		Brokers []struct {
			LogDirs []struct {
				Partitions []struct{ Size, OffsetLag int64 }
			}
		}
	}
	must.NoError(t, json.Unmarshal([]byte("{"+list), &all))
	var size int64
	for _, b := range all.Brokers {
		for _, d := range b.LogDirs {
			for _, p := range d.Partitions {
				size += p.Size
			}
		}
	}
	if len(all.Brokers) != 3 || size == 0 {
		t.Errorf("got %d brokers with %d bytes, want 3 with some data", len(all.Brokers), size)
	}
}

func leaderElectionTool(t *testing.T, c *lab.Cluster, k *kafkaTools) {
	ctx := within(t, time.Minute)
	client, err := lab.Client(c.Bootstrap()...)
	must.NoError(t, err)
	defer client.Close()
	topics, err := kadm.NewClient(client).ListTopics(ctx, "tools")
	must.NoError(t, errors.Join(err, topics.Error()))
	// On a backend, a new partition has the leader of its group, which an earlier test may have moved.
	first := c.Node(int(topics["tools"].Partitions[0].Replicas[0]))
	must.NoError(t, first.Stop(ctx))
	must.NoError(t, first.Start())
	must.NoError(t, first.AwaitReady(ctx))
	must.NoError(t, c.Node(1).AwaitTopic(ctx, "tools", 3))
	k.want([]string{"tools-0"}, "LeaderElectionCommand", "--election-type", "preferred", "--topic", "tools", "--partition", "0")
	must.NoError(t, lab.Await(ctx, "every partition to be led by its first replica, once that is in sync", func(context.Context) (bool, string) {
		out, code := k.try("LeaderElectionCommand", "--election-type", "preferred", "--all-topic-partitions")
		return code == "0", out
	}))
	k.want([]string{"Valid replica already elected for partitions tools-0"}, "LeaderElectionCommand", "--election-type", "preferred", "--topic", "tools", "--partition", "0")
	k.want([]string{"Valid replica already elected for partitions tools-0"}, "LeaderElectionCommand", "--election-type", "unclean", "--topic", "tools", "--partition", "0")
	now, err := c.Leader(ctx, c.Node(1), "tools", 0)
	must.NoError(t, err)
	if now != first {
		t.Errorf("node %d leads after the election, want %d", now.ID, first.ID)
	}
}

// reassignTool moves a partition from one replica to two others, and back.
func reassignTool(t *testing.T, c *lab.Cluster, k *kafkaTools) {
	ctx := within(t, time.Minute)
	k.run("TopicCommand", "--create", "--topic", "moved", "--replica-assignment", "1")
	move := func(replicas ...int) string {
		return writeJSON(t, map[string]any{"version": 1, "partitions": []any{map[string]any{"topic": "moved", "partition": 0, "replicas": replicas}}})
	}
	reassign := func(words []string, args ...string) string {
		t.Helper()
		return k.want(words, "reassign.ReassignPartitionsCommand", args...)
	}
	settled := func(file string) {
		t.Helper()
		must.NoError(t, lab.Await(ctx, "the reassignment to end", func(context.Context) (bool, string) {
			out := k.run("reassign.ReassignPartitionsCommand", "--verify", "--reassignment-json-file", file)
			return strings.Contains(out, "Reassignment of partition moved-0 is completed"), out
		}))
		for _, args := range [][]string{{"--entity-type", "topics", "--entity-name", "moved"}, {"--entity-type", "brokers", "--entity-name", "1"}} {
			if out := k.run("ConfigCommand", append([]string{"--describe"}, args...)...); strings.Contains(out, "throttled") {
				t.Errorf("throttles were not removed:\n%s", out)
			}
		}
	}
	reassign([]string{"Proposed partition reassignment configuration", `"topic":"moved"`}, "--generate", "--broker-list", "2,3",
		"--topics-to-move-json-file", writeJSON(t, map[string]any{"version": 1, "topics": []any{map[string]any{"topic": "moved"}}}))

	file := move(2, 3)
	reassign([]string{"Successfully started partition reassignment for moved-0"}, "--execute", "--reassignment-json-file", file)
	settled(file)

	// At 100 bytes a second the records take minutes, until the throttle is raised.
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.DefaultProduceTopic("moved"), kgo.ProducerBatchCompression(kgo.NoCompression()))
	must.NoError(t, err)
	defer client.Close()
	for range 50 {
		must.NoError(t, client.ProduceSync(ctx, &kgo.Record{Value: make([]byte, 1000)}).FirstErr())
	}
	file = move(1, 3)
	reassign([]string{"The inter-broker throttle limit was set to 100 B/s"}, "--execute", "--reassignment-json-file", file, "--throttle", "100", "--replica-alter-log-dirs-throttle", "1000000")
	reassign([]string{"moved-0"}, "--list")
	reassign([]string{"is still in progress"}, "--verify", "--reassignment-json-file", file, "--preserve-throttles")
	reassign([]string{"Successfully cancelled partition reassignment for: moved-0"}, "--cancel", "--reassignment-json-file", file)
	reassign([]string{"No partition reassignments found"}, "--list")
	reassign(nil, "--execute", "--reassignment-json-file", file, "--throttle", "100")
	reassign([]string{"The inter-broker throttle limit was set to 50000000 B/s"}, "--execute", "--additional", "--reassignment-json-file", file, "--throttle", "50000000")
	settled(file)
	for _, id := range []int{1, 3} {
		if _, err := os.Stat(filepath.Join(c.Node(id).DataDir(), "moved-0")); err != nil {
			t.Error(err)
		}
	}
}

func featuresTool(t *testing.T, c *lab.Cluster, k *kafkaTools) {
	k.want([]string{"LeaderId:", "CurrentVoters:"}, "MetadataQuorumCommand", "describe", "--status")
	k.want([]string{"Follower"}, "MetadataQuorumCommand", "describe", "--replication")
	k.want([]string{"Feature: quorate.version", "SupportedMinVersion: 9", "SupportedMaxVersion: 10", "FinalizedVersionLevel: 10"}, "FeatureCommand", "describe")
	k.want([]string{"quorate.version can be upgraded to 10."}, "FeatureCommand", "upgrade", "--feature", "quorate.version=10", "--dry-run")
	if out, code := k.try("FeatureCommand", "downgrade", "--feature", "quorate.version=1"); code != "1" || !strings.Contains(out, "might delete metadata") {
		t.Errorf("a downgrade exited with %s, want 1 and a warning about metadata:\n%s", code, out)
	}
	k.want([]string{fmt.Sprintf("%s (id: 1 ", c.Node(1).Client)}, "BrokerApiVersionsCommand")
}

func writeJSON(t *testing.T, v any) string {
	t.Helper()
	b, err := json.Marshal(v)
	must.NoError(t, err)
	name := filepath.Join(t.TempDir(), "input.json")
	must.NoError(t, os.WriteFile(name, b, 0o600))
	return name
}
