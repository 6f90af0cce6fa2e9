//go:build integration

package cluster

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// The tests in this file follow the advice of commands, which test/advice.txt lists too.

// The survivor's commit log is lost, so that recover cannot complete its partitions.
//
//test:long
func TestAdviceForARecoveryThatCannotReplay(t *testing.T) {
	withEveryKindOfTopic(t, func(ctx context.Context, t *testing.T, c tally) {
		n := c.Node(3)
		c.stopEach(ctx, n) // the advice costs what has not reached the partitions' files
		must.NoError(t, lab.StartNodes(ctx, n))
		awaitReplicated(ctx, t, c.Cluster, "isr-2", "isr-3", "carried-3")
		endNodes(ctx, t, c.Cluster)
		c.moveOut(filepath.Join(n.DataDir(), "wal"))
		args := []string{"recover", "--yes", "--i-understand-that-data-may-be-lost"}
		out, errs, _ := c.Run(ctx, slices.Concat([]string{"consensus"}, args, []string{"--config", n.ConfigFile()})...)
		t.Log(out, errs)
		logs, err := filepath.Glob(filepath.Join(n.DataDir(), namedIn(t, errs, `last records, move (\S+) out`)))
		must.NoError(t, err)
		for _, dir := range logs {
			c.moveOut(dir)
		}
		offline(ctx, t, []*lab.Node{n}, 0, "recovered", args...)
		c.startOnceWith(ctx, n, "--unsafe-truncate")
		for topic := range c.written { // the report has named those for which the survivor was not in sync
			if regexp.MustCompile("without a leader: .*" + topic).MatchString(out) {
				c.eventually(ctx, "topic", "elect", "--unclean", topic)
			}
		}
		c.verify(ctx)
		delete(c.written, "carried-3") // it takes no records without a majority
		c.wantUsable(ctx)
	})
}

// An earlier release was interrupted in an import.
//
//test:long
func TestAdviceForAnInterruptedImport(t *testing.T) {
	withEveryKindOfTopic(t, func(ctx context.Context, t *testing.T, c tally) {
		first, second := c.Backend, backends[1-slices.Index(backends, c.Backend)]
		endNodes(ctx, t, c.Cluster)
		must.NoError(t, c.SetBackend(second))
		for _, n := range c.Nodes() {
			logs := filepath.Join(n.DataDir(), "consensus")
			must.NoError(t, os.MkdirAll(filepath.Join(logs, second), 0o700))
			must.NoError(t, os.WriteFile(filepath.Join(logs, second, "partial"), []byte("partial"), 0o600))
			must.NoError(t, os.WriteFile(filepath.Join(logs, second+".import"), []byte("0123\n"), 0o600))
		}
		refusalOf(ctx, t, c.Node(1), "run quorate consensus snapshot restore on all of them")
		offline(ctx, t, c.Nodes(), 0, "The new log is on "+second, "snapshot", "restore")
		must.NoError(t, c.Start(ctx))
		c.wantUsable(ctx)

		t.Log("the marker is gone, so a later switch to that backend can begin with a restart")
		must.NoError(t, c.Switch(ctx, first))
		endNodes(ctx, t, c.Cluster)
		must.NoError(t, c.Wish(ctx, second))
		must.NoError(t, c.Start(ctx))
	})
}

// The backup lacks one topic.
//
//test:long
func TestAdviceForTheLossOfEveryMetadataLog(t *testing.T) {
	withEveryKindOfTopic(t, func(ctx context.Context, t *testing.T, c tally) {
		file := c.backUp(ctx)
		c.create(ctx, "later", lab.ISR, c.Node(1), c.Node(2))
		c.write(ctx)
		endNodes(ctx, t, c.Cluster)
		for _, n := range c.Nodes() {
			c.moveOut(filepath.Join(n.DataDir(), "consensus", c.Backend))
		}
		offline(ctx, t, c.Nodes(), 0, "Restored", "snapshot", "restore", "--file", file, "--keep", "later")
		must.NoError(t, c.Start(ctx))
		c.wantUsable(ctx)
	})
}

// Node 3 is dead at first. The advice leaves a choice between giving up its topics and starting it.
//
//test:long
func TestAdviceForADrain(t *testing.T) {
	withEveryKindOfTopic(t, func(ctx context.Context, t *testing.T, c tally) {
		o, n := operator{t, c.Cluster}, c.Node(3)
		grow(ctx, t, c.Cluster, 1, "observer")
		must.NoError(t, n.Kill())
		o.awaitBroker(ctx, 3, true)
		o.fails(ctx, "broker drain 3", "cannot move off broker 3: carried-1-0, isr-1-0")
		if c.Backend == backends[0] {
			for _, topic := range unreplicated {
				c.operate(ctx, "topic", "delete", topic)
				delete(c.written, topic)
			}
		} else {
			must.NoError(t, lab.StartNodes(ctx, n))
			c.awaitLeader(ctx, 3, unreplicated...)
		}
		c.operate(ctx, "broker", "drain", "3")
		must.NoError(t, n.End())
		c.eventually(ctx, "consensus", "remove", "3")
		c.eventually(ctx, "broker", "unregister", "3")
		c.moveOut(n.DataDir())
		c.wantUsable(ctx)
	})
}

//test:long
func TestAdviceForRecordsThatWereSetAside(t *testing.T) {
	withEveryKindOfTopic(t, func(ctx context.Context, t *testing.T, c tally) {
		behind, complete := c.Node(2), c.Node(3)
		c.stopEach(ctx, behind)
		tally{c.Cluster, t, map[string]int{"isr-2": 100}}.write(ctx)
		c.written["isr-2"] += 100
		must.NoError(t, complete.Kill())
		must.NoError(t, lab.StartNodes(ctx, behind))
		c.awaitLeader(ctx, -1, "isr-2")
		c.eventually(ctx, "topic", "elect", "--unclean", "isr-2")
		must.NoError(t, lab.StartNodes(ctx, complete))
		c.awaitISR(ctx, behind, 2, "isr-2")
		entry := c.wantAside(ctx, complete, "isr-2", 100)
		c.operate(ctx, "aside", "read", entry, "--produce", "isr-2")
		c.operate(ctx, "aside", "remove", entry)
		c.wantUsable(ctx)
	})
}

// Record 100 of every topic is damaged on node 3.
//
//test:long
func TestAdviceForDamagedRecords(t *testing.T) {
	withEveryKindOfTopic(t, func(ctx context.Context, t *testing.T, c tally) {
		r := &rotting{T: t, c: c.Cluster}
		c.writeMany(ctx, 1)
		c.writeMany(ctx, 1)
		for topic := range c.written {
			r.flip(ctx, c.Node(3), topic, topic+"100")
		}
		r.command(ctx, false, "no-copy", "cluster scrub")
		for _, topic := range unreplicated {
			skip := "cluster skip-damage " + topic + " --partition 0 --offsets 100-100"
			r.awaitCommand(ctx, false, skip, "cluster health -o json")
			r.command(ctx, true, "skipped", skip)
			if got := strings.Count(c.operate(ctx, "consume", topic, "-o", "start", "-e"), topic); got != 101 {
				t.Errorf("%s has %d records, want 101", topic, got)
			}
			delete(c.written, topic)
		}
		c.wantUsable(ctx)
	})
}
