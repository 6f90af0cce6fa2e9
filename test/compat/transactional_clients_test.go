//go:build integration

package compat

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

const transactedRecords = 50

// transactor runs the scenario with one client. name is its transactional id and its group.
//
//  1. A producer writes "zombie" to NAME-out and is replaced. Its commit must fail as fenced.
//  2. The successor copies NAME-in to NAME-out, ten records and their offset per transaction.
//     In between it aborts transactions that write "aborted" and a wrong offset.
//  3. The client reads NAME-out with read_committed and returns the values.
type transactor func(ctx context.Context, t *testing.T, c *lab.Cluster, name string) []string

// TestTransactionalClients runs one scenario with five clients, in both group protocols where a
// client has them.
//
//test:gate /(python|kafkajs)/classic/etcd-raft
//test:long
func TestTransactionalClients(t *testing.T) {
	script := filepath.Join("testdata", "clients", "transact.py")
	t.Run("franz-go", func(t *testing.T) {
		transact(t, "classic", franzTransactor())
		transact(t, "consumer", franzTransactor(kgo.ServerSideBalancer()))
	})
	t.Run("java", func(t *testing.T) {
		args := jvmArgs(compile(t, t.TempDir(), "Transact.java"), "Transact")
		transact(t, "classic", programTransactor("java", args, "classic"))
		transact(t, "consumer", programTransactor("java", args, "consumer"))
	})
	t.Run("old-librdkafka", func(t *testing.T) {
		const python = "/usr/bin/python3" // sees the distribution's packages
		version, err := command(within(t, time.Minute), nil, python, "-c", "import confluent_kafka as k; print(k.libversion()[0])")
		if err != nil {
			missing(t, "the distribution's librdkafka for Python", "apt-get install python3-confluent-kafka")
		}
		t.Log("librdkafka", version)
		transact(t, "classic", programTransactor(python, []string{script}))
	})
	t.Run("confluent-kafka-python", func(t *testing.T) {
		need(t, "python3", "apt-get install python3 python3-venv")
		dir := t.TempDir()
		python := filepath.Join(dir, "bin", "python")
		install(t, "python3", "-m", "venv", dir)
		install(t, python, "-m", "pip", "install", "-q", "confluent-kafka==2.16.2")
		transact(t, "classic", programTransactor(python, []string{script}))
		transact(t, "consumer", programTransactor(python, []string{script}, "group.protocol=consumer"))
	})
	t.Run("kafkajs", func(t *testing.T) {
		need(t, "npm", "apt-get install npm")
		dir := t.TempDir()
		install(t, "npm", "install", "--silent", "--no-audit", "--prefix", dir, "kafkajs@2.2.4")
		must.NoError(t, os.CopyFS(dir, os.DirFS(filepath.Dir(script)))) // next to the modules
		transact(t, "classic", programTransactor("node", []string{filepath.Join(dir, "transact.js")}))
	})
}

func transact(t *testing.T, groupProtocol string, run transactor) {
	name := "txn-" + filepath.Base(t.Name()) + "-" + groupProtocol
	t.Run(groupProtocol, func(t *testing.T) {
		forEachBackend(t, func(t *testing.T, c *lab.Cluster) {
			ctx := within(t, time.Minute)
			want := numbered(name, transactedRecords)
			must.NoError(t, produceTo(ctx, c, name+"-in", nil, want))
			must.NoError(t, c.CreateTopic(ctx, c.Node(1), name+"-out", 3, 3, nil))
			same(t, run(ctx, t, c, name), want)

			same(t, readToEnd(ctx, t, c, name+"-out", kgo.ReadCommitted()), want)
			if all := readToEnd(ctx, t, c, name+"-out", kgo.ReadUncommitted()); !slices.Contains(all, "zombie") || !slices.Contains(all, "aborted") {
				t.Errorf("the aborted records never reached the log: %q", all)
			}
			client, err := lab.Client(c.Bootstrap()...)
			must.NoError(t, err)
			defer client.Close()
			awaitConsumed(ctx, t, client, name, name+"-in")
			groups, err := kadm.NewClient(client).ListGroupsByType(ctx, []string{groupProtocol})
			must.NoError(t, err)
			if _, ok := groups[name]; !ok {
				t.Errorf("%s is not a %s group", name, groupProtocol)
			}
		})
	})
}

// awaitConsumed waits until a group's stable offsets are at the end of a topic.
func awaitConsumed(ctx context.Context, t *testing.T, client *kgo.Client, group, topic string) {
	t.Helper()
	admin := kadm.NewClient(client)
	must.NoError(t, lab.Await(ctx, group+" to commit the end of "+topic, func(ctx context.Context) (bool, string) {
		ends, listErr := admin.ListEndOffsets(ctx, topic)
		offsets, err := admin.FetchOffsets(kadm.RequireStable(ctx), group)
		if err := errors.Join(listErr, ends.Error(), err, offsets.Error()); err != nil {
			return false, err.Error()
		}
		for p, end := range ends[topic] {
			if at := offsets[topic][p].At; at != end.Offset {
				return false, fmt.Sprintf("offset %d of %d in partition %d", at, end.Offset, p)
			}
		}
		return true, ""
	}))
}

// readToEnd returns the values of a topic whose transactions have all been decided.
func readToEnd(ctx context.Context, t *testing.T, c *lab.Cluster, topic string, level kgo.IsolationLevel) (values []string) {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.ConsumeTopics(topic), kgo.KeepControlRecords(), kgo.FetchIsolationLevel(level))
	must.NoError(t, err)
	defer client.Close()
	ends, err := kadm.NewClient(client).ListEndOffsets(ctx, topic)
	must.NoError(t, errors.Join(err, ends.Error()))
	read := map[int32]int64{}
	for p, end := range ends[topic] {
		for read[p] < end.Offset {
			fetches := client.PollFetches(ctx)
			must.NoError(t, fetches.Err())
			for _, r := range fetches.Records() {
				read[r.Partition] = r.Offset + 1
				if !r.Attrs.IsControl() {
					values = append(values, string(r.Value))
				}
			}
		}
	}
	return values
}

func programTransactor(program string, args []string, settings ...string) transactor {
	return func(ctx context.Context, t *testing.T, c *lab.Cluster, name string) []string {
		scenario := []string{strings.Join(c.Bootstrap(), ","), name, strconv.Itoa(transactedRecords)}
		values, err := command(ctx, nil, program, slices.Concat(args, scenario, settings)...)
		must.NoError(t, err)
		return values
	}
}

// franzTransactor aborts every batch once before it commits it; the session rewinds by itself.
func franzTransactor(groupOpts ...kgo.Opt) transactor {
	return func(ctx context.Context, t *testing.T, c *lab.Cluster, name string) []string {
		opts := []kgo.Opt{
			kgo.SeedBrokers(c.Bootstrap()...), kgo.TransactionalID(name),
			kgo.DefaultProduceTopic(name + "-out"), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()),
		}
		zombie, err := kgo.NewClient(opts...)
		must.NoError(t, err)
		defer zombie.Close()
		must.NoError(t, zombie.BeginTransaction())
		must.NoError(t, zombie.ProduceSync(ctx, kgo.StringRecord("zombie")).FirstErr())
		session, err := kgo.NewGroupTransactSession(append(slices.Concat(opts, groupOpts), kgo.ConsumerGroup(name), kgo.ConsumeTopics(name+"-in"))...)
		must.NoError(t, err)
		defer session.Close()
		_, _, err = session.Client().ProducerID(ctx)
		must.NoError(t, err)
		if err := zombie.EndTransaction(ctx, kgo.TryCommit); !errors.Is(err, kerr.ProducerFenced) {
			t.Fatalf("commit of a fenced producer: %v", err)
		}
		for left, end := transactedRecords, kgo.TryAbort; left > 0; end = !end {
			fetches := session.PollRecords(ctx, 10)
			must.NoError(t, fetches.Err())
			must.NoError(t, session.Begin())
			var out []*kgo.Record
			for _, r := range fetches.Records() {
				if end == kgo.TryAbort {
					r.Value = []byte("aborted")
				}
				out = append(out, kgo.SliceRecord(r.Value))
			}
			must.NoError(t, session.ProduceSync(ctx, out...).FirstErr())
			committed, err := session.End(ctx, end)
			must.NoError(t, err)
			if committed {
				left -= len(out)
			}
		}
		return readToEnd(ctx, t, c, name+"-out", kgo.ReadCommitted())
	}
}
