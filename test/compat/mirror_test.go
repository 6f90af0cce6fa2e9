//go:build integration

package compat

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// mirrorConfig mirrors one topic, and looks for changes every second.
const mirrorConfig = `clusters = source, target
source.bootstrap.servers = %s
target.bootstrap.servers = %s
source->target.enabled = true
source->target.topics = mirrored
source->target.emit.heartbeats.enabled = false
source->target.emit.checkpoints.enabled = false
target->source.enabled = false
target->source.emit.heartbeats.enabled = false
refresh.topics.interval.seconds = 1
sync.topic.configs.interval.seconds = 1
replication.factor = 3
offset-syncs.topic.replication.factor = 3
config.storage.replication.factor = 3
offset.storage.replication.factor = 3
status.storage.replication.factor = 3
`

// TestMirrorMaker has MirrorMaker 2 copy a topic with its settings from one cluster to
// another, and propagate a changed setting.
//
//test:long
func TestMirrorMaker(t *testing.T) {
	need(t, "java", installJava)
	jars := mavenJars(t, "mirror")
	ctx := within(t, 3*time.Minute)
	source, target := shared(t, "etcd-raft"), shared(t, "hashicorp-raft")
	must.NoError(t, source.CreateTopic(ctx, source.Node(1), "mirrored", 2, 3, map[string]*string{
		"compression.type": new("zstd"), "cleanup.policy": new("compact"),
	}))
	from, err := kgo.NewClient(kgo.SeedBrokers(source.Bootstrap()...), kgo.DefaultProduceTopic("mirrored"))
	must.NoError(t, err)
	defer from.Close()
	want := numbered("mirrored", 100)
	for _, v := range want {
		from.Produce(ctx, &kgo.Record{Key: []byte(v), Value: []byte(v)}, nil)
	}
	must.NoError(t, from.Flush(ctx))

	startMirror(ctx, t, jars, fmt.Sprintf(mirrorConfig, strings.Join(source.Bootstrap(), ","), strings.Join(target.Bootstrap(), ",")))
	to, err := kgo.NewClient(kgo.SeedBrokers(target.Bootstrap()...))
	must.NoError(t, err)
	defer to.Close()
	awaitSettings(ctx, t, to, map[string]string{"compression.type": "zstd", "cleanup.policy": "compact", "retention.ms": "604800000"})

	_, err = kadm.NewClient(from).AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: "retention.ms", Value: new("9000000")}}, "mirrored")
	must.NoError(t, err)
	awaitSettings(ctx, t, to, map[string]string{"compression.type": "zstd", "cleanup.policy": "compact", "retention.ms": "9000000"})

	var got []string
	must.NoError(t, lab.Await(ctx, "every record to be mirrored", func(ctx context.Context) (bool, string) {
		got = nil
		for p := range int32(2) {
			records, err := lab.ReadPartition(ctx, target.Bootstrap(), "source.mirrored", p)
			if err != nil {
				return false, err.Error()
			}
			for _, r := range records {
				got = append(got, string(r.Value))
			}
		}
		return len(got) >= len(want), fmt.Sprint(len(got), " records")
	}))
	same(t, got, want)
}

// TestBackToKafka runs MirrorMaker 2 with the manual's file, from Quorate to Apache Kafka. The records keep their topic and
// timestamps and get new offsets, aborted ones stay behind, and a group that had read everything continues at the end.
//
//test:long
func TestBackToKafka(t *testing.T) {
	need(t, "java", installJava)
	const topic, group = "going-back", "going-back"
	jars, source, kafka := mavenJars(t, "mirror"), shared(t, backends[0]), startKafka(t, nil)
	ctx := within(t, 5*time.Minute)
	must.NoError(t, source.CreateTopic(ctx, source.Node(1), topic, 1, 3, nil))
	from, err := kgo.NewClient(kgo.SeedBrokers(source.Bootstrap()...), kgo.DefaultProduceTopic(topic), kgo.TransactionalID(topic))
	must.NoError(t, err)
	defer from.Close()
	written := time.Now().Add(-time.Hour)
	var last *kgo.Record
	for _, value := range []string{"aborted", "one", "two"} {
		last = &kgo.Record{Value: []byte(value), Timestamp: written}
		must.NoError(t, from.BeginTransaction())
		must.NoError(t, from.ProduceSync(ctx, last).FirstErr())
		must.NoError(t, from.EndTransaction(ctx, value != "aborted"))
	}
	var read kadm.Offsets
	read.AddOffset(topic, 0, last.Offset+1, -1)
	must.NoError(t, kadm.NewClient(from).CommitAllOffsets(ctx, group, read))

	page, err := os.ReadFile(movingPage)
	must.NoError(t, err)
	config := strings.NewReplacer("quorate-1:9092", source.Bootstrap()[0], "kafka-1:9092", kafka, "orders", topic).
		Replace(regexp.MustCompile("(?s)```properties(.*?)```").FindStringSubmatch(string(page))[1])
	for _, of := range []string{"", "checkpoints.topic.", "heartbeats.topic.", "config.storage.", "offset.storage.", "status.storage."} {
		config += of + "replication.factor = 1\n" // Kafka has one node
	}
	startMirror(ctx, t, jars, config)

	to, err := lab.Client(kafka)
	must.NoError(t, err)
	defer to.Close()
	must.NoError(t, lab.Await(ctx, "the group's offset on Kafka to be 2", func(ctx context.Context) (bool, string) {
		offsets, err := kadm.NewClient(to).FetchOffsets(ctx, group)
		got, _ := offsets.Lookup(topic, 0)
		return got.At == 2, fmt.Sprint(got.At, err)
	}))
	records, err := lab.ReadPartition(ctx, []string{kafka}, topic, 0)
	must.NoError(t, err)
	var got []string
	for _, r := range records {
		got = append(got, fmt.Sprintf("%d %s %v", r.Offset, r.Value, r.Timestamp.UnixMilli() == written.UnixMilli()))
	}
	same(t, got, []string{"0 one true", "1 two true"})
}

// awaitSettings waits until the mirrored topic has settings.
func awaitSettings(ctx context.Context, t *testing.T, client *kgo.Client, want map[string]string) {
	t.Helper()
	must.NoError(t, lab.Await(ctx, fmt.Sprintf("the mirrored topic to have %v", want), func(ctx context.Context) (bool, string) {
		resources, err := kadm.NewClient(client).DescribeTopicConfigs(ctx, "source.mirrored")
		if err != nil {
			return false, err.Error()
		}
		got := map[string]string{}
		for _, c := range resources[0].Configs {
			if _, ok := want[c.Key]; ok {
				got[c.Key] = c.MaybeValue()
			}
		}
		return fmt.Sprint(got) == fmt.Sprint(want), fmt.Sprint(got, resources[0].Err)
	}))
}

// startMirror runs MirrorMaker until the test ends. If the test fails, its last lines are shown.
func startMirror(ctx context.Context, t *testing.T, jars, config string) {
	t.Helper()
	dir := t.TempDir()
	file := filepath.Join(dir, "mirror.properties")
	must.NoError(t, os.WriteFile(file, []byte(config), 0o600))
	log, err := os.Create(filepath.Join(dir, "mirror.log"))
	must.NoError(t, err)
	ctx, stop := context.WithCancel(ctx)
	cmd := exec.CommandContext(ctx, "java", "-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", jars, "org.apache.kafka.connect.mirror.MirrorMaker", file)
	cmd.Stdout, cmd.Stderr = log, log
	must.NoError(t, cmd.Start())
	t.Cleanup(func() {
		stop()
		_ = cmd.Wait() // it was killed
		if out, err := os.ReadFile(log.Name()); err == nil && t.Failed() {
			t.Logf("MirrorMaker:\n%s", out[max(0, len(out)-20_000):])
		}
		must.NoError(t, log.Close())
	})
}

// mavenJars is the class path of a project in the java directory, which Maven fetches if it is not there.
func mavenJars(t *testing.T, name string) string {
	t.Helper()
	project := filepath.Join("java", name)
	dir := filepath.Join(project, "target", "dependency")
	if jars, err := filepath.Glob(filepath.Join(dir, "*.jar")); err == nil && len(jars) > 0 {
		return strings.Join(jars, string(os.PathListSeparator))
	}
	need(t, "mvn", "install it with: apt-get install maven")
	_, err := combined(within(t, 2*time.Minute), "mvn", "-q", "-B", "-f", project, "dependency:copy-dependencies")
	must.NoError(t, err)
	jars, err := filepath.Glob(filepath.Join(dir, "*.jar"))
	must.NoError(t, err)
	return strings.Join(jars, string(os.PathListSeparator))
}
