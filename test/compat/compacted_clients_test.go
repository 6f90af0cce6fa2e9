//go:build integration

package compat

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/segmentio/kafka-go"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// reader returns the records that a client reads from partition 0 of a topic, as key=value.
type reader func(ctx context.Context, c *lab.Cluster, topic string) ([]string, error)

// Clients that never move past a response without records read a compacted topic of twenty
// segments as kcat does.
//
//test:long /etcd-raft
//test:stress /hashicorp-raft
func TestCompactedTopicWithOtherClients(t *testing.T) {
	need(t, "kcat", installKcat)
	readers := map[string]reader{
		"kafka-go":     readKafkaGo,
		"kafka-python": pythonReader(t),
		"kafkajs":      nodeReader(t),
	}
	forEachBackend(t, func(t *testing.T, c *lab.Cluster) {
		ctx := within(t, 2*time.Minute)
		const topic = "compacted-for-others"
		must.NoError(t, c.CreateTopic(ctx, c.Node(1), topic, 1, 3, map[string]*string{
			"cleanup.policy": new("compact"), "segment.bytes": new("1048576"), "min.cleanable.dirty.ratio": new("0.01"),
		}))
		const rounds = 20
		for round := range rounds {
			putTenKeys(ctx, t, c, topic, round)
		}
		must.NoError(t, lab.Await(ctx, "a compaction", func(ctx context.Context) (bool, string) {
			first, _, err := fetchAt(ctx, c, topic, 0)
			return err == nil && first > 1000*(rounds-2), fmt.Sprintf("the first record is at offset %d, %v", first, err)
		}))
		for name, read := range readers {
			t.Run(name, func(t *testing.T) {
				ctx := within(t, time.Minute)
				must.NoError(t, lab.Await(ctx, "the records that kcat reads", func(ctx context.Context) (bool, string) { // compaction may run between the two reads
					want, err := command(ctx, nil, "kcat", "-C", "-q", "-e", "-b", c.Node(1).Client, "-t", topic, "-o", "beginning", "-K", "=")
					must.NoError(t, err)
					got, err := read(ctx, c, topic)
					must.NoError(t, err)
					return len(want) > 0 && slices.Equal(got, want), fmt.Sprintf("%d records, %d by kcat", len(got), len(want))
				}))
			})
		}
	})
}

func readKafkaGo(ctx context.Context, c *lab.Cluster, topic string) (got []string, err error) {
	conn, err := kafka.DialLeader(ctx, "tcp", c.Node(1).Client, topic, 0)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	end, err := conn.ReadLastOffset()
	if err != nil {
		return nil, err
	}
	r := kafka.NewReader(kafka.ReaderConfig{Brokers: c.Bootstrap(), Topic: topic, MaxWait: 100 * time.Millisecond})
	defer r.Close()
	for {
		m, err := r.ReadMessage(ctx)
		if err != nil {
			return nil, fmt.Errorf("after %d records: %w", len(got), err)
		}
		got = append(got, fmt.Sprintf("%s=%s", m.Key, m.Value))
		if m.Offset >= end-1 {
			return got, nil
		}
	}
}

// pythonReader installs kafka-python in a temporary virtual environment.
func pythonReader(t *testing.T) reader {
	t.Helper()
	need(t, "python3", "apt-get install python3 python3-venv")
	dir := t.TempDir()
	install(t, "python3", "-m", "venv", dir)
	python := filepath.Join(dir, "bin", "python")
	install(t, python, "-m", "pip", "install", "-q", "kafka-python==2.2.15")
	return scriptReader(python, "read.py")
}

// nodeReader does the same with kafkajs.
func nodeReader(t *testing.T) reader {
	t.Helper()
	need(t, "npm", "apt-get install npm")
	dir := t.TempDir()
	install(t, "npm", "install", "--silent", "--prefix", dir, "kafkajs@2.2.4")
	script, err := os.ReadFile("testdata/clients/read.js")
	must.NoError(t, err)
	path := filepath.Join(dir, "read.js") // next to its modules
	must.NoError(t, os.WriteFile(path, script, 0o600))
	return scriptReader("node", path)
}

func install(t *testing.T, name string, args ...string) {
	t.Helper()
	if out, err := combined(within(t, 2*time.Minute), name, args...); err != nil {
		t.Fatalf("%v\n%s", err, strings.Join(out, "\n"))
	}
}

func scriptReader(program, script string) reader {
	if !filepath.IsAbs(script) {
		script = filepath.Join("testdata", "clients", script)
	}
	return func(ctx context.Context, c *lab.Cluster, topic string) ([]string, error) {
		return command(ctx, nil, program, script, strings.Join(c.Bootstrap(), ","), topic)
	}
}
