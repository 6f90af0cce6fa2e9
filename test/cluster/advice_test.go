//go:build integration

package cluster

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// The tests in this file follow the advice that test/advice.txt lists.

// unreplicated are the topics that only node 3 has.
var unreplicated = []string{"isr-1", "carried-1"}

// withEveryKindOfTopic runs a test with records in topics of one to three replicas, on in-sync replicas and on the backend.
// Node 3 has all of them, and node 1 only those with three.
func withEveryKindOfTopic(t *testing.T, test func(ctx context.Context, t *testing.T, c tally)) {
	opts := lab.Options{Nodes: 3, TopicLimits: noCheckpoints, Kafka: map[string]any{"min.insync.replicas": 1}}
	withTally(t, opts, func(_ context.Context, t *testing.T, c tally) {
		ctx := within(t, time.Minute)
		c.fillEveryKindOfTopic(ctx)
		test(ctx, t, c)
	})
}

func (c tally) fillEveryKindOfTopic(ctx context.Context) {
	nodes := []*lab.Node{c.Node(3), c.Node(2), c.Node(1)}
	for i := range nodes {
		c.create(ctx, fmt.Sprint("isr-", i+1), lab.ISR, nodes[:i+1]...)
	}
	c.create(ctx, "carried-1", c.Backend, nodes[0])
	c.create(ctx, "carried-3", c.Backend, nodes...)
	c.write(ctx)
}

// eventually repeats a command until it succeeds, since there may be no leader yet.
func (c tally) eventually(ctx context.Context, args ...string) {
	c.t.Helper()
	if args[0] != "consensus" {
		args = append(args, "-b", c.live()[0])
	}
	must.NoError(c.t, lab.Await(ctx, strings.Join(args, " "), func(ctx context.Context) (bool, string) {
		out, errs, err := c.Run(ctx, args...)
		return err == nil, out + errs
	}))
}

func (c tally) backUp(ctx context.Context) (file string) {
	c.t.Helper()
	file = filepath.Join(c.t.TempDir(), "metadata.qa")
	c.eventually(ctx, "consensus", "snapshot", "save", file)
	return file
}

func (c tally) restore(ctx context.Context, file string) {
	c.t.Helper()
	endNodes(ctx, c.t, c.Cluster)
	offline(ctx, c.t, c.Nodes(), 0, "Restored", "snapshot", "restore", "--file", file)
	must.NoError(c.t, c.Start(ctx))
}

func (c tally) startOnceWith(ctx context.Context, n *lab.Node, flag string) {
	c.t.Helper()
	c.Flags = []string{flag}
	defer func() { c.Flags = nil }()
	must.NoError(c.t, lab.StartNodes(ctx, n))
}

func (c tally) moveOut(path string) {
	c.t.Helper()
	must.NoError(c.t, os.Rename(path, filepath.Join(c.t.TempDir(), "moved")))
}

// wantUsable counts the records, and does so again after writing more.
func (c tally) wantUsable(ctx context.Context) {
	c.t.Helper()
	c.verify(ctx)
	c.write(ctx)
	c.verify(ctx)
}

// firstFrame is a byte of the first frame that a node writes to its commit log after a clean start.
const firstFrame = 40

func flipBit(file string, at int) error {
	content, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	content[at] ^= 1
	return os.WriteFile(file, content, 0o600)
}

func namedIn(t *testing.T, log, pattern string) string {
	t.Helper()
	found := regexp.MustCompile(pattern).FindStringSubmatch(log)
	if found == nil {
		t.Fatalf("the advice does not match %q", pattern)
	}
	return found[1]
}

//test:long
func TestAdviceForARemovedNode(t *testing.T) {
	withEveryKindOfTopic(t, func(ctx context.Context, t *testing.T, c tally) {
		n := c.Node(3)
		must.NoError(t, n.Kill())
		c.eventually(ctx, "consensus", "remove", "3")
		c.moveOut(namedIn(t, refusalOf(ctx, t, n, "was removed from the cluster"), `move only (\S+) out`))
		must.NoError(t, lab.StartNodes(ctx, n))
		c.wantUsable(ctx)
	})
}

//test:long
func TestAdviceForTheCommitLog(t *testing.T) {
	withEveryKindOfTopic(t, func(ctx context.Context, t *testing.T, c tally) {
		n := c.Node(3)
		wal := filepath.Join(n.DataDir(), "wal")
		for _, spoil := range []func() error{
			func() error { return flipBit(filepath.Join(wal, "0000.ring"), firstFrame) },
			func() error { return os.RemoveAll(wal) },
		} {
			// The advice costs what only the commit log has, so this topic's records reach their own file first.
			c.stopEach(ctx, n)
			must.NoError(t, lab.StartNodes(ctx, n))
			awaitReplicated(ctx, t, c.Cluster, "isr-2", "isr-3")
			alone := c.written["isr-1"]
			delete(c.written, "isr-1")
			c.write(ctx)
			c.write(ctx)
			c.written["isr-1"] = alone
			must.NoError(t, n.Kill())
			must.NoError(t, spoil())
			c.startOnceWith(ctx, n, namedIn(t, refusalOf(ctx, t, n, "commit log"), `start once with (\S+), which keeps the partitions`))
			c.wantUsable(ctx)
		}
	})
}

//test:long
func TestAdviceForDamagedFiles(t *testing.T) {
	withEveryKindOfTopic(t, func(ctx context.Context, t *testing.T, c tally) {
		n := c.Node(3)
		c.stopEach(ctx, n)
		c.moveOut(filepath.Join(n.DataDir(), "replication-offset-checkpoint"))
		meta := filepath.Join(n.DataDir(), "meta.properties")
		content, err := os.ReadFile(meta)
		must.NoError(t, err)
		content = regexp.MustCompile(`quorate.incarnation=.*\n`).ReplaceAll(content, nil)
		must.NoError(t, os.WriteFile(meta, content, 0o600))
		line := namedIn(t, refusalOf(ctx, t, n, "add that line"), `lacks the line (\S+):`)
		must.NoError(t, os.WriteFile(meta, fmt.Appendln(content, line), 0o600))

		for _, name := range []string{"stopped-logs", "consensus/definitions.json"} {
			file := filepath.Join(n.DataDir(), name)
			must.NoError(t, os.WriteFile(file, []byte("garbage"), 0o600))
			namedIn(t, refusalOf(ctx, t, n, file), `move (it|this file) aside`)
			c.moveOut(file)
		}
		for _, name := range []string{"isr-2-0", "isr-3-0", "carried-3-0", filepath.Join("consensus", c.Backend)} {
			c.moveOut(filepath.Join(n.DataDir(), name))
		}
		must.NoError(t, lab.StartNodes(ctx, n))
		c.wantUsable(ctx)
	})
}

// Node 2 has missed records of isr-2, so that the lost disk had the only complete replica.
//
//test:long
func TestAdviceForALostDisk(t *testing.T) {
	withEveryKindOfTopic(t, func(ctx context.Context, t *testing.T, c tally) {
		behind, n := c.Node(2), c.Node(3)
		c.stopEach(ctx, behind)
		tally{c.Cluster, t, map[string]int{"isr-2": c.written["isr-2"]}}.write(ctx)
		loseDisk(t, n)
		must.NoError(t, lab.StartNodes(ctx, behind))
		refusalOf(ctx, t, n, saysEmpty)
		setKey(t, n, true, "cluster", "join")
		must.NoError(t, n.Start())
		c.awaitUnready(ctx, n, "isr-2-0 with quorate topic elect --unclean")
		c.eventually(ctx, "topic", "elect", "--unclean", "isr-2")
		c.awaitUnready(ctx, n, "the only replica of carried-1-0, isr-1-0 is lost")
		if c.Backend == backends[0] { // there is a choice
			for _, topic := range unreplicated {
				c.eventually(ctx, "topic", "delete", topic)
				delete(c.written, topic)
			}
		} else {
			c.restore(ctx, c.backUp(ctx))
			c.written["isr-1"], c.written["carried-1"] = 0, 0
		}
		must.NoError(t, n.AwaitReady(ctx))
		c.wantUsable(ctx)
	})
}

//test:long
func TestAdviceForAnOlderCopyOnANewMachine(t *testing.T) {
	withEveryKindOfTopic(t, func(ctx context.Context, t *testing.T, c tally) {
		n := c.Node(3)
		rollBack := c.snapshot(ctx, n, "")
		c.write(ctx)
		c.stopEach(ctx, n)
		rollBack()
		must.NoError(t, c.Readdress(n))
		c.startOnceWith(ctx, n, namedIn(t, refusalOf(ctx, t, n, saysMaybeCopy), `start this one once with (\S+),`))
		for _, topic := range unreplicated {
			c.written[topic] -= 100
		}
		c.wantUsable(ctx)
	})
}

// The newest copy has seen the other two in a later state, so no majority is left to rejoin.
//
//test:long
func TestAdviceForCopiesFromDifferentTimes(t *testing.T) {
	withEveryKindOfTopic(t, func(ctx context.Context, t *testing.T, c tally) {
		rollBackOne, rollBackTwo := c.snapshot(ctx, c.Node(1), ""), c.snapshot(ctx, c.Node(2), "")
		file := c.backUp(ctx)
		c.write(ctx)
		c.stopEach(ctx, c.Nodes()...)
		rollBackOne()
		rollBackTwo()
		must.NoError(t, c.Node(3).Start())
		for _, n := range c.Node(3).Others() {
			must.NoError(t, n.Start())
			c.awaitUnready(ctx, n, "quorate consensus snapshot restore")
		}
		c.restore(ctx, file)
		c.wantUsable(ctx)
	})
}

//test:long
func TestAdviceForANodeThatMissedARestore(t *testing.T) {
	withEveryKindOfTopic(t, func(ctx context.Context, t *testing.T, c tally) {
		n, file := c.Node(3), c.backUp(ctx)
		endNodes(ctx, t, c.Cluster)
		offline(ctx, t, n.Others(), 0, "Restored", "snapshot", "restore", "--file", file, "--without", "3")
		must.NoError(t, lab.StartNodes(ctx, n.Others()...))
		refusalOf(ctx, t, n, "restore a fresh backup on all nodes")
		file = c.backUp(ctx)
		marker := filepath.Join(n.DataDir(), "consensus", c.Backend+".restored")
		must.NoError(t, os.WriteFile(marker, []byte("garbage"), 0o600))
		offline(ctx, t, []*lab.Node{n}, 1, "move it aside and restore again", "snapshot", "restore", "--file", file)
		c.moveOut(marker)
		c.restore(ctx, file)
		c.wantUsable(ctx)
	})
}

// Nodes 1 and 2 lose their disks and found a second cluster, which is then given up.
//
//test:long
func TestAdviceForALostMajority(t *testing.T) {
	withEveryKindOfTopic(t, func(ctx context.Context, t *testing.T, c tally) {
		survivor := c.Node(3)
		awaitReplicated(ctx, t, c.Cluster, "carried-3")
		endNodes(ctx, t, c.Cluster)
		for _, n := range survivor.Others() {
			loseDisk(t, n)
		}
		must.NoError(t, lab.StartNodes(ctx, survivor.Others()...))
		must.NoError(t, survivor.Start())
		c.awaitUnready(ctx, survivor, "move it aside and start that node with cluster/join: true")
		endNodes(ctx, t, c.Cluster)
		c.recoverFrom(ctx, survivor)
		for _, n := range survivor.Others() {
			refusalOf(ctx, t, n, "move its data directory aside and start with cluster/join: true")
			setKey(t, n, true, "cluster", "join")
			refusalOf(ctx, t, n, "by moving the data directory aside")
			c.moveOut(n.DataDir())
			must.NoError(t, lab.StartNodes(ctx, n))
		}
		c.wantUsable(ctx)
	})
}

// One broker of three is no majority of the clocks, so the survivor of a recovery deletes nothing by age.
//
//test:long
func TestAdviceForLostBrokers(t *testing.T) {
	for name, makeRoom := range map[string]func(context.Context, tally){
		"new nodes": func(ctx context.Context, c tally) {
			for _, id := range []int{4, 5} {
				n, err := c.Add(id, c.Node(3))
				must.NoError(c.t, err)
				must.NoError(c.t, lab.StartNodes(ctx, n))
			}
		},
		"fewer replicas": func(ctx context.Context, c tally) {
			c.operate(ctx, "broker", "config", "set", "default.replication.factor=1", "offsets.topic.replication.factor=1")
			c.operate(ctx, "topic", "alter", "carried-3", "--config", "quorate.replication=isr")
			c.awaitLeader(ctx, 3, "carried-3")
			for topic := range c.written {
				c.operate(ctx, "topic", "alter", topic, "--replicas", "1")
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			opts := lab.Options{Backend: backends[0], Nodes: 3, Kafka: map[string]any{"log.retention.check.interval.ms": 100}}
			c, ctx := tally{start(t, opts), t, map[string]int{}}, within(t, 90*time.Second)
			c.fillEveryKindOfTopic(ctx)
			consumeGroup(ctx, t, c.Cluster, "isr-3", "readers", 1)
			awaitReplicated(ctx, t, c.Cluster, "carried-3")
			survivor := c.Node(3)
			endNodes(ctx, t, c.Cluster)
			must.NoError(t, c.Forget(1), c.Forget(2))
			c.recoverFrom(ctx, survivor)
			c.awaitText(ctx, "quorate topic alter --replicas, and then run quorate broker drain and quorate broker unregister", "cluster", "health")

			makeRoom(ctx, c)
			c.operate(ctx, "broker", "drain", "1", "2")
			c.operate(ctx, "broker", "unregister", "1")
			c.operate(ctx, "broker", "unregister", "2")
			c.wantUsable(ctx)
			must.NoError(t, c.CreateTopicOn(ctx, "expired", 1, survivor))
			c.awaitRetention(ctx, survivor, "expired")
		})
	}
}

// The observer is unregistered while it is down, and has its commit log on another disk.
//
//test:long
func TestAdviceForAnUnknownObserver(t *testing.T) {
	withEveryKindOfTopic(t, func(ctx context.Context, t *testing.T, c tally) {
		added, err := c.Grow(1, "observer")
		must.NoError(t, err)
		n, wal := added[0], filepath.Join(added[0].Dir, "wal")
		setKey(t, n, wal, "kafka", "wal.dir")
		must.NoError(t, lab.StartNodes(ctx, n))
		c.create(ctx, "observed", lab.ISR, n, c.Node(1))
		c.write(ctx)
		must.NoError(t, n.Kill())
		c.eventually(ctx, "topic", "reassign", "--from", "4", "--to", "2", "--wait")
		c.eventually(ctx, "broker", "unregister", "4")
		refusalOf(ctx, t, n, "to give them up, move the data directory aside")
		c.moveOut(n.DataDir())
		c.moveOut(namedIn(t, refusalOf(ctx, t, n, "has records of a data directory other than"), `move the contents of (\S+) aside`))
		must.NoError(t, lab.StartNodes(ctx, n))
		c.wantUsable(ctx)
	})
}
