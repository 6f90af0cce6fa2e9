//go:build integration

package cluster

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

var (
	damageRounds = flag.Int("damage.rounds", 1, "how many times TestDamage damages a file of every kind")
	damageSeed   = flag.Uint64("damage.seed", 1, "seed that picks the file, the position of the damage, and how the node is stopped")
	damageKind   = flag.String("damage.kind", "", "damage files of this kind only; empty means all kinds")
)

// remedy is an operator's remedy for a node that refuses to start because of a corrupt file.
type remedy func(n *lab.Node, file string) error

// replaceNode brings the node back as if it had lost its disk.
func replaceNode(n *lab.Node, _ string) error {
	return errors.Join(os.RemoveAll(n.DataDir()), n.Rejoin(n.Others()...))
}

// damageKinds are the kinds of files that a node has. out is nil if the node must
// serve in spite of the damage.
var damageKinds = []struct {
	kind    string
	pattern string // in the data directory
	pick    func(names []string) []string
	out     remedy
}{
	{"closed .log", "*-0/*.log", allButLast, nil},
	{"active .log", "*-0/*.log", lastOnly, nil},
	{".index", "*-0/*.index", nil, nil},
	{".timeindex", "*-0/*.timeindex", nil, nil},
	{".snapshot", "*-0/*.snapshot", nil, nil},
	{"leader-epoch-checkpoint", "*-0/leader-epoch-checkpoint", nil, nil},
	{"partition.metadata", "*-0/partition.metadata", nil, nil},
	{"log-checkpoint", "*-0/log-checkpoint", nil, nil},
	{"clean-shutdown", "*-0/clean-shutdown", nil, nil},
	{"replication-offset-checkpoint", "replication-offset-checkpoint", nil, nil},
	{"commit log", "wal/*.ring", nil, replaceNode},
	{"checkpoint of the commit log", "wal/checkpoint", nil, replaceNode},
	{"meta.properties", "meta.properties", nil, replaceNode},
	{"consensus", "consensus/*/*", nil, replaceNode},
	{"consensus, depth 3", "consensus/*/*/*", nil, replaceNode},
	{"consensus, depth 4", "consensus/*/*/*/*", nil, replaceNode},
}

// allButLast drops the last segment of every partition.
func allButLast(names []string) (out []string) {
	for i, name := range names {
		if i < len(names)-1 && filepath.Dir(names[i+1]) == filepath.Dir(name) {
			out = append(out, name)
		}
	}
	return out
}

func lastOnly(names []string) []string {
	sealed := allButLast(names)
	return slices.DeleteFunc(slices.Clone(names), func(n string) bool { return slices.Contains(sealed, n) })
}

// Each kind of file is corrupted in turn while its node is down. The node must then either serve all acknowledged
// records, or refuse to start, name the file, and recover fully after the steps in docs/operations/durability.md.
//
//test:gate /etcd-raft
//test:long /hashicorp-raft
//test:stress -damage.seed=${SEED}
func TestDamage(t *testing.T) {
	for _, backend := range backends {
		t.Run(backend, func(t *testing.T) {
			c := start(t, lab.Options{Backend: backend, Nodes: 3, SnapshotEntries: 40, RetainEntries: 10, Kafka: map[string]any{
				"log.cleaner.backoff.ms": 100, "replica.lag.time.max.ms": 2000,
			}})
			d := &damager{t: t, c: c, rnd: rand.New(rand.NewPCG(*damageSeed, 29)), written: map[string]map[int64]string{}}
			t.Logf("seed %d", *damageSeed)
			d.run()
			if t.Failed() {
				t.Logf("repeat with -damage.seed %d -damage.rounds %d", *damageSeed, *damageRounds)
			}
		})
	}
}

var damageTopics = []string{"plain", "state"}

// damager damages nodes 1 and 2 in turn. Partitions prefer node 1, then 2: so the one
// that was damaged leads once the other one is stopped, and everything is read from it.
type damager struct {
	t       *testing.T
	c       *lab.Cluster
	rnd     *rand.Rand
	written map[string]map[int64]string // topic, offset: key=value
	made    int
	last    damaged // the previously damaged node
}

// damaged is a file that was damaged.
type damaged struct {
	node       *lab.Node
	kind, file string
	how        string
	out        remedy
	logged     int // size of the node's log output before the restart, in bytes
}

func (d *damager) run() {
	ctx := within(d.t, 20*time.Minute)
	d.createTopics(ctx)
	d.produce(ctx, 120)
	turn := 0
	for range *damageRounds {
		for _, k := range damageKinds {
			if *damageKind != "" && k.kind != *damageKind {
				continue
			}
			n := d.c.Node(turn%2 + 1)
			turn++
			d.stopAndRead(ctx, n)
			file, how := d.damage(n, k.pattern, k.pick)
			if file == "" {
				d.missing(k.kind, n)
			}
			d.start(ctx, &damaged{node: n, kind: k.kind, file: file, how: how, out: k.out})
			d.produce(ctx, 10)
		}
	}
	d.stopAndRead(ctx, d.c.Node(turn%2+1))
}

// missing handles a node that has no file of a kind. Only files written at a clean stop, or some time after a start,
// may be absent.
func (d *damager) missing(kind string, n *lab.Node) {
	d.t.Helper()
	if kind != "clean-shutdown" && kind != "replication-offset-checkpoint" {
		d.t.Errorf("node %d has no file of the kind %q", n.ID, kind)
	}
	d.t.Logf("%s: node %d has none", kind, n.ID)
}

func (d *damager) createTopics(ctx context.Context) {
	client, err := lab.Client(d.c.Node(1).Client)
	must.NoError(d.t, err)
	defer client.Close()
	for _, topic := range damageTopics {
		req := kmsg.NewPtrCreateTopicsRequest()
		rt := kmsg.NewCreateTopicsRequestTopic()
		rt.Topic, rt.NumPartitions, rt.ReplicationFactor = topic, -1, -1
		rt.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Partition: 0, Replicas: []int32{1, 2, 3}}}
		configs := map[string]string{"internal.segment.bytes": "4096", "index.interval.bytes": "256"}
		if topic == "state" {
			configs["cleanup.policy"], configs["min.cleanable.dirty.ratio"] = "compact", "0.01"
		}
		for name, value := range configs {
			rt.Configs = append(rt.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: &value})
		}
		req.Topics, req.TimeoutMillis = append(req.Topics, rt), 10000
		resp, err := req.RequestWith(ctx, client)
		must.NoError(d.t, err)
		must.NoError(d.t, kerr.ErrorForCode(resp.Topics[0].ErrorCode))
		for _, n := range d.c.Nodes() {
			must.NoError(d.t, n.AwaitTopic(ctx, topic, 3))
		}
	}
}

// produce writes records, idempotently and with acks=all.
func (d *damager) produce(ctx context.Context, count int) {
	d.t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(d.c.Bootstrap()...), kgo.MetadataMinAge(50*time.Millisecond), kgo.ProducerLinger(0), kgo.AlwaysRetryEOF())
	must.NoError(d.t, err)
	defer client.Close()
	for range count {
		for _, topic := range damageTopics {
			r := kgo.KeyStringRecord(fmt.Sprint("key", d.made%7), fmt.Sprint("value", d.made, strings.Repeat("x", d.made%200)))
			r.Topic = topic
			must.NoError(d.t, client.ProduceSync(ctx, r).FirstErr())
			if d.written[topic] == nil {
				d.written[topic] = map[int64]string{}
			}
			d.written[topic][r.Offset] = string(r.Key) + "=" + string(r.Value)
		}
		d.made++
	}
}

// stopAndRead stops n, so that the previously damaged node leads, and reads everything from it.
func (d *damager) stopAndRead(ctx context.Context, n *lab.Node) {
	d.t.Helper()
	for range 2 {
		if d.rnd.IntN(2) == 0 {
			must.NoError(d.t, n.Stop(ctx))
		} else {
			must.NoError(d.t, n.Kill())
		}
		if d.last.node == nil || d.readAll(ctx, d.last.node) {
			return
		}
		// It detected the corruption on read and exited.
		must.NoError(d.t, n.Start())
		d.refused(ctx, &d.last)
		must.NoError(d.t, n.AwaitReady(ctx))
		d.awaitAll(ctx)
		// Node 3 is the leader now, because both others have been down.
		third := d.c.Node(3)
		must.NoError(d.t, third.Stop(ctx))
		must.NoError(d.t, third.Start())
		must.NoError(d.t, third.AwaitReady(ctx))
		d.awaitAll(ctx)
	}
	d.t.Fatalf("%s: node %d exited when it was read from", d.last, d.last.node.ID)
}

func (d damaged) String() string { return fmt.Sprintf("%s (%s, %s)", d.kind, d.file, d.how) }

// readAll reads all topics from n, which has to lead them, and compares. It returns
// false if n has ended.
func (d *damager) readAll(ctx context.Context, n *lab.Node) bool {
	d.t.Helper()
	for _, topic := range damageTopics {
		err := lab.Await(ctx, fmt.Sprintf("node %d to lead %s", n.ID, topic), func(ctx context.Context) (bool, string) {
			leader, err := d.c.Leader(ctx, n, topic, 0) // its own view, which the reader relies on
			return !n.Running() || err == nil && leader == n, fmt.Sprint(leader, err)
		})
		must.NoError(d.t, err)
		reading, cancel := context.WithCancel(ctx)
		ended := n.Watch(reading, cancel)
		records, err := lab.ReadPartition(reading, []string{n.Client}, topic, 0)
		cancel()
		if <-ended || !n.Running() {
			return false
		}
		must.NoError(d.t, err)
		d.compare(topic, records)
	}
	return true
}

// compare expects every record as it was acknowledged: all of them, or the last one of every key if the topic is
// compacted.
func (d *damager) compare(topic string, records []*kgo.Record) {
	d.t.Helper()
	got := map[int64]string{}
	for _, r := range records {
		got[r.Offset] = string(r.Key) + "=" + string(r.Value)
		if want := d.written[topic][r.Offset]; got[r.Offset] != want {
			d.t.Errorf("%s: %s offset %d is %.40q, want %.40q", d.last, topic, r.Offset, got[r.Offset], want)
		}
	}
	newest := map[string]int64{}
	for offset, record := range d.written[topic] {
		key, _, _ := strings.Cut(record, "=")
		newest[key] = max(newest[key], offset)
	}
	for offset, record := range d.written[topic] {
		key, _, _ := strings.Cut(record, "=")
		if _, ok := got[offset]; !ok && (topic != "state" || newest[key] == offset) {
			d.t.Errorf("%s: %s offset %d was acknowledged and is missing", d.last, topic, offset)
		}
	}
}

// damage flips a bit of one of the files, or truncates it.
func (d *damager) damage(n *lab.Node, pattern string, pick func([]string) []string) (name, how string) {
	d.t.Helper()
	names, err := filepath.Glob(filepath.Join(n.DataDir(), pattern))
	must.NoError(d.t, err)
	names = slices.DeleteFunc(names, func(name string) bool {
		if partition := filepath.Base(filepath.Dir(name)); strings.HasSuffix(partition, "-0") && !slices.Contains(damageTopics, strings.TrimSuffix(partition, "-0")) {
			return true
		}
		info, err := os.Stat(name)
		return err != nil || !info.Mode().IsRegular()
	})
	if pick != nil {
		names = pick(names)
	}
	names = slices.DeleteFunc(names, func(name string) bool {
		info, err := os.Stat(name)
		return err != nil || info.Size() == 0
	})
	if len(names) == 0 {
		return "", ""
	}
	name = names[d.rnd.IntN(len(names))]
	content, err := os.ReadFile(name)
	must.NoError(d.t, err)
	used := len(content)
	for used > 1 && content[used-1] == 0 {
		used-- // preallocated zeros hold no data
	}
	at := d.rnd.IntN(used)
	if d.rnd.IntN(4) == 0 {
		how, content = fmt.Sprintf("cut to %d of %d bytes", at, len(content)), content[:at]
	} else {
		bit := d.rnd.IntN(8)
		how = fmt.Sprintf("bit %d of byte %d of %d", bit, at, used)
		content[at] ^= 1 << bit
	}
	must.NoError(d.t, os.WriteFile(name, content, 0o640))
	return name, how
}

// start starts the node whose file was damaged, and waits until it has caught up. If the node refuses to start, it
// applies the remedy.
func (d *damager) start(ctx context.Context, at *damaged) {
	d.t.Helper()
	log, err := at.node.Log()
	must.NoError(d.t, err)
	at.logged = len(log)
	d.last = *at
	must.NoError(d.t, at.node.Start())
	if d.serves(ctx, at.node, at.logged) {
		d.t.Logf("%s: node %d serves", at, at.node.ID)
		d.awaitAll(ctx)
		// A node that found the damage only as the leader would hand over, and be read no more.
		if out, progress, err := d.c.Run(ctx, "cluster", "scrub", "-b", at.node.Client); err != nil {
			d.t.Fatalf("%s: %v\n%s%s", at, err, progress, out)
		}
		return
	}
	d.refused(ctx, &d.last)
	d.awaitAll(ctx)
}

// lostEntries is logged by a replica whose log is intact but lacks entries that it acknowledged. The replica stops
// participating, but does not exit on the word of one peer.
const lostEntries = "has lost entries"

// serves waits until the node serves with all replicas in sync, exits, or reports that its consensus log is too short.
func (d *damager) serves(ctx context.Context, n *lab.Node, logged int) bool {
	d.t.Helper()
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	ended := n.Watch(ctx, cancel)
	short := make(chan bool, 1)
	go func() {
		err := lab.Await(ctx, lostEntries, func(context.Context) (bool, string) {
			all, err := n.Log()
			return err == nil && len(all) > logged && strings.Contains(all[logged:], lostEntries), ""
		})
		cancel()
		short <- err == nil
	}()
	err := n.AwaitReady(ctx)
	for _, topic := range damageTopics {
		if err == nil {
			err = n.AwaitTopic(ctx, topic, 3)
		}
	}
	cancel()
	if <-short && err != nil {
		must.NoError(d.t, n.Kill())
		return false
	}
	if <-ended || !n.Running() {
		return false
	}
	if err != nil {
		d.t.Fatalf("%s: node %d neither serves nor exits: %v", d.last, n.ID, err)
	}
	return true
}

func (d *damager) awaitAll(ctx context.Context) {
	d.t.Helper()
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for _, topic := range damageTopics {
		if err := d.c.Node(3).AwaitTopic(ctx, topic, 3); err != nil {
			d.t.Fatalf("%s: %v", d.last, err)
		}
	}
	awaitMembers(ctx, d.t, d.c.Nodes(), 1, 2, 3) // a replaced node must be a voter before another is stopped
}

// refused checks that the node named the corrupt file, applies the remedy and restarts the node.
func (d *damager) refused(ctx context.Context, at *damaged) {
	d.t.Helper()
	all, err := at.node.Log()
	must.NoError(d.t, err)
	output := all[at.logged:]
	if strings.Contains(output, "goroutine ") || strings.Contains(output, "panic") {
		d.t.Errorf("%s: node %d panics", at, at.node.ID)
	}
	if strings.Contains(output, lostEntries) {
		output = output[:strings.Index(output, lostEntries)+len(lostEntries)] // that message is enough; the node cannot know which file it was
	}
	last := output[strings.LastIndexByte(strings.TrimRight(output, "\n"), '\n')+1:]
	d.t.Logf("%s: node %d exited: %.600s", at, at.node.ID, last)
	switch {
	case at.file == "" || at.out == nil:
		d.t.Fatalf("%s: node %d should serve, but exited:\n%s", at, at.node.ID, output)
	case strings.HasSuffix(last, lostEntries):
	case !strings.Contains(last, filepath.Base(at.file)) && !strings.Contains(last, filepath.Join(at.node.DataDir(), "consensus")+"/"):
		// For a truncated consensus log, the error is about the snapshot that the log no longer refers to.
		d.t.Errorf("%s: node %d does not name the file in its final output", at, at.node.ID)
	}
	must.NoError(d.t, at.out(at.node, at.file))
	at.file = ""
	must.NoError(d.t, at.node.Start())
	if !d.serves(ctx, at.node, len(all)) {
		d.t.Fatalf("%s: node %d does not come back", at, at.node.ID)
	}
}
