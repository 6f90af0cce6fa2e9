//go:build integration

package compat

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

const (
	consoleProducer = "org.apache.kafka.tools.ConsoleProducer"
	consoleConsumer = "org.apache.kafka.tools.consumer.ConsoleConsumer"
)

// The Java client through its console tools: an idempotent producer with every codec, a consumer in a group, which also
// reads what the leaders have compressed.
//
//test:gate /etcd-raft
//test:long /hashicorp-raft
//test:stress -topics /etcd-raft
func TestJava(t *testing.T) {
	need(t, "java", installJava)
	jars := javaClient(t)
	forEachBackend(t, func(t *testing.T, c *lab.Cluster) {
		ctx := within(t, 3*time.Minute)
		const topic = "java"
		must.NoError(t, c.CreateTopic(ctx, c.Node(2), topic, 4, 3, nil))
		var want []string
		for _, codec := range []string{"none", "lz4", "zstd"} {
			values := numbered("java-"+codec, 300)
			_, err := command(ctx, values, "java", jvmArgs(jars, consoleProducer,
				"--bootstrap-server", c.Node(1).Client, "--topic", topic, "--compression-codec", codec,
				"--producer-property", "acks=all", "--producer-property", "enable.idempotence=true",
				"--producer-property", "compression.zstd.level=20")...) // from level 20, frames declare large windows
			must.NoError(t, err)
			want = append(want, values...)
		}
		for _, codec := range []string{"gzip", "snappy", "lz4", "zstd"} {
			values := append(numbered("stored-as-"+codec, 300), codec+strings.Repeat(" several blocks", 20_000))
			must.NoError(t, produceTo(ctx, c, topic+"-"+codec, map[string]*string{"compression.type": &codec}, values))
			want = append(want, values...)
		}
		got, err := command(ctx, nil, "java", jvmArgs(jars, consoleConsumer,
			"--bootstrap-server", c.Node(3).Client, "--include", topic+".*", "--group", "java-group",
			"--from-beginning", "--max-messages", fmt.Sprint(len(want)), "--timeout-ms", "60000")...)
		must.NoError(t, err)
		same(t, got, want)
	})
}

// produceTo creates a topic with a configuration and writes values to it, uncompressed.
func produceTo(ctx context.Context, c *lab.Cluster, topic string, config map[string]*string, values []string) error {
	if err := c.CreateTopic(ctx, c.Node(2), topic, 1, 3, config); err != nil {
		return err
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.DefaultProduceTopic(topic), kgo.ProducerBatchCompression(kgo.NoCompression()))
	if err != nil {
		return err
	}
	defer client.Close()
	records := make([]*kgo.Record, len(values))
	for i, v := range values {
		records[i] = kgo.StringRecord(v)
	}
	return client.ProduceSync(ctx, records...).FirstErr()
}

// javaClient returns the class path of the Java client. test/run.sh fetches the jars from Maven into the directory that
// QUORATE_JAVA_CLIENT names.
func javaClient(t *testing.T) string {
	t.Helper()
	dir := os.Getenv("QUORATE_JAVA_CLIENT")
	if dir == "" {
		dir = filepath.Join("java", "target", "dependency")
	}
	jars, err := filepath.Glob(filepath.Join(dir, "*.jar"))
	must.NoError(t, err)
	if len(jars) == 0 {
		const fetch = "fetch it with: mvn -f test/compat/java dependency:copy-dependencies"
		if os.Getenv("CI") != "" {
			t.Fatalf("no Java client in %s; %s", dir, fetch)
		}
		t.Skipf("SKIPPED: no Java client in %s; %s", dir, fetch)
	}
	return strings.Join(jars, string(os.PathListSeparator))
}
