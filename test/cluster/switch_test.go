//go:build integration

package cluster

import (
	"context"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/test/must"
)

var (
	switches         = flag.Int("switches", 2, "how often TestSwitchUnderLoad switches the backend")
	switchPartitions = flag.Int("switch-partitions", 10_000, "how many partitions TestSwitchWithManyPartitions creates")
)

// The cluster switches back and forth under a producer, an exactly-once chain and changes of the metadata. No request
// fails, nothing is lost or duplicated, and the switches leave neither processes nor directories behind. The test
// then continues without switches, and prints the slowest requests of both periods.
//
//test:gate
//test:long -switches=12
//test:stress -switches=50
func TestSwitchUnderLoad(t *testing.T) {
	settings := chainSettings()
	settings["group.initial.rebalance.delay.ms"] = 0
	c := start(t, lab.Options{Backend: backends[0], Nodes: 3, Kafka: settings})
	ctx := within(t, time.Minute+time.Duration(*switches)*10*time.Second)
	ch := startChain(ctx, t, c)
	l := startTraffic(ctx, t, c, true)
	must.NoError(t, lab.Await(ctx, "a record at the end of the chain", func(context.Context) (bool, string) {
		return ch.arrived.Load(), fmt.Sprint(ch.hopped.Load(), " commits")
	}))

	measure := func(what string, run func()) time.Duration {
		l.records.TakeSlowest()
		l.changes.takeSlowest()
		begun := time.Now()
		run()
		took := time.Since(begun)
		t.Logf("%s in %v: slowest acknowledgement %v, slowest change of the metadata %v", what, took.Round(time.Millisecond),
			l.records.TakeSlowest().Round(time.Millisecond), l.changes.takeSlowest().Round(time.Millisecond))
		return took
	}
	took := measure(fmt.Sprint(*switches, " switches"), func() {
		for i := range *switches {
			must.NoError(t, c.Switch(ctx, backends[(i+1)%2]))
			l.awaitProgress(ctx, t)
			ch.awaitCommit(ctx, t)
			awaitTidy(ctx, t, c, 3)
		}
	})
	measure("no switch", func() { sleep.For(ctx, min(took, 30*time.Second)) })

	if s := awaitOneBackend(ctx, t, c, c.Backend); s.Generation != uint64(*switches) {
		t.Errorf("the log is in generation %d after %d switches: an attempt was given up", s.Generation, *switches)
	}
	for _, n := range c.Nodes() {
		if log, err := n.Log(); err != nil || strings.Contains(log, "leadership was not handed over") {
			t.Errorf("node %d has tried to hand over a log that was retired (%v)", n.ID, err)
		}
	}
	if failed := ch.failed.Load(); failed > 0 {
		t.Errorf("%d transactions failed", failed)
	}
	ch.finish(ctx, t)
	l.finish(ctx, t)
	l.wantNoFailedChange(t)
	t.Logf("%d records, %d transactions; node 1 keeps %d KiB of metadata logs", l.records.Acked(),
		int64(len(ch.outcome))+ch.hopped.Load(), diskUse(t, filepath.Join(c.Node(1).DataDir(), "consensus"))>>10)
}

// A switch copies the whole image while changes wait. The test only reports how long they do.
//
//test:long
func TestSwitchWithManyPartitions(t *testing.T) {
	c := start(t, lab.Options{Backend: backends[0], Nodes: 3})
	ctx := within(t, 5*time.Minute)
	const perTopic = 100
	for i := range *switchPartitions / perTopic {
		must.NoError(t, c.CreateTopic(ctx, c.Node(1), fmt.Sprint("many-", i), perTopic, 3, nil))
	}
	l := startTraffic(ctx, t, c, false) // its topic is the last to be opened
	for i := range 4 {
		from, to := backends[i%2], backends[(i+1)%2]
		l.awaitProgress(ctx, t)
		l.changes.takeSlowest()
		begun := time.Now()
		must.NoError(t, c.Switch(ctx, to))
		took := time.Since(begun)
		l.awaitProgress(ctx, t)
		t.Logf("%d partitions, %s to %s in %v: changes of the metadata paused for %v", *switchPartitions, from, to,
			took.Round(time.Millisecond), l.changes.takeSlowest().Round(time.Millisecond))
	}
	l.finish(ctx, t)
	l.wantNoFailedChange(t)
}

// traffic is a producer and changes of the metadata.
type traffic struct {
	c       *lab.Cluster
	records *lab.Workload
	changes *changes
}

// startTraffic returns once both clients have had a request acknowledged. The topic has a replica on every node.
func startTraffic(ctx context.Context, t *testing.T, c *lab.Cluster, createTopics bool) *traffic {
	t.Helper()
	must.NoError(t, c.CreateTopic(ctx, c.Node(1), faultTopic, faultPartitions, int16(len(c.Nodes())), nil))
	w, err := lab.StartWorkload(ctx, c.Bootstrap(), faultTopic, faultPartitions, 100, 1)
	must.NoError(t, err)
	l := &traffic{c, w, startChanges(ctx, t, c, 20*time.Millisecond, createTopics)}
	l.awaitProgress(ctx, t)
	return l
}

func (l *traffic) awaitProgress(ctx context.Context, t *testing.T) {
	t.Helper()
	must.NoError(t, l.changes.awaitProgress(ctx))
	must.NoError(t, l.records.AwaitProgress(ctx, 2*faultPartitions))
}

// finish stops the clients. Every node must then have all that was acknowledged, and the same metadata.
func (l *traffic) finish(ctx context.Context, t *testing.T) {
	t.Helper()
	l.awaitProgress(ctx, t)
	l.changes.stop()
	must.NoError(t, l.records.Stop(ctx))
	must.NoError(t, l.records.Verify(ctx, l.c.Bootstrap()...))
	l.changes.verify(ctx, t, l.c)
	awaitEqualMetadata(ctx, t, l.c)
	must.NoError(t, allAlive(l.c))
}

func (l *traffic) wantNoFailedChange(t *testing.T) {
	t.Helper()
	if _, err := l.changes.outcomes(); err != nil {
		t.Error(err)
	}
}

// awaitOneBackend waits until all nodes are ready and run the same generation of a backend and nothing else. It returns
// the view of one of them.
func awaitOneBackend(ctx context.Context, t *testing.T, c *lab.Cluster, backend string) lab.Switching {
	t.Helper()
	for _, n := range c.Nodes() {
		must.NoError(t, n.AwaitReady(ctx))
	}
	var first lab.Switching
	must.NoError(t, lab.Await(ctx, "every node to run "+backend, func(ctx context.Context) (bool, string) {
		for i, n := range c.Nodes() {
			s, err := n.Switching(ctx)
			if i == 0 {
				first = s
			}
			if err != nil || s.Name != backend || s.Generation != first.Generation || s.Switch.Step != "" {
				return false, fmt.Sprintf("node %d: %+v, %v", n.ID, s, err)
			}
		}
		return true, ""
	}))
	awaitTidy(ctx, t, c, len(c.Nodes()))
	return first
}

// awaitTidy waits until the given number of plugins run, and no node keeps more than its log and the one before it.
func awaitTidy(ctx context.Context, t *testing.T, c *lab.Cluster, plugins int) {
	t.Helper()
	must.NoError(t, pluginsAre(ctx, c, plugins))
	for _, n := range c.Nodes() {
		must.NoError(t, lab.Await(ctx, fmt.Sprintf("node %d to remove old logs", n.ID), func(context.Context) (bool, string) {
			logs, err := logsOf(n)
			return err == nil && len(logs) >= 1 && len(logs) <= 2, fmt.Sprint(logs, err)
		}))
	}
}

// logsOf returns the directories of metadata logs anywhere in a node's data directory.
func logsOf(n *lab.Node) (dirs []string, err error) {
	err = filepath.WalkDir(n.DataDir(), func(path string, d fs.DirEntry, err error) error {
		if err == nil && strings.HasSuffix(path, "@topics") {
			return fs.SkipDir
		}
		if err == nil && d.Name() == "META.json" {
			dirs = append(dirs, filepath.Dir(path))
		}
		if os.IsNotExist(err) { // the node is removing it
			return nil
		}
		return err
	})
	return dirs, err
}

func diskUse(t *testing.T, dir string) (bytes int64) {
	t.Helper()
	must.NoError(t, filepath.Walk(dir, func(_ string, info fs.FileInfo, err error) error {
		if err == nil {
			bytes += info.Size()
		}
		return err
	}))
	return bytes
}

// awaitEqualMetadata waits until all nodes have the same image. No client may be changing it.
func awaitEqualMetadata(ctx context.Context, t *testing.T, c *lab.Cluster) {
	t.Helper()
	file := func(n *lab.Node) string { return filepath.Join(c.Dir, fmt.Sprint("image-", n.ID)) }
	must.NoError(t, lab.Await(ctx, "equal metadata", func(ctx context.Context) (bool, string) {
		for _, n := range c.Nodes() {
			out, errs, err := c.Run(ctx, "consensus", "snapshot", "save", file(n), "--local", "--admin", n.Admin)
			if err == nil {
				out, errs, err = c.Run(ctx, "consensus", "diff", file(c.Nodes()[0]), file(n))
			}
			if err != nil {
				return false, fmt.Sprintf("node %d: %v\n%s%s", n.ID, err, out, errs)
			}
		}
		return true, ""
	}))
}

// awaitOutput repeats a command until it prints all the given texts, whatever its exit code.
func awaitOutput(ctx context.Context, t *testing.T, c *lab.Cluster, args []string, texts ...string) {
	t.Helper()
	var printed string
	must.NoError(t, lab.Await(ctx, fmt.Sprintf("quorate %s to print %q", strings.Join(args, " "), texts), func(ctx context.Context) (bool, string) {
		out, errs, _ := c.Run(ctx, args...)
		if ctx.Err() == nil {
			printed = out + errs
		}
		for _, text := range texts {
			if !strings.Contains(printed, text) {
				return false, printed
			}
		}
		return true, ""
	}))
}
