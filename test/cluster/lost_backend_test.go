//go:build integration

package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/core/node/recoverysnapshot"
	"github.com/quorate/quorate/test/must"
)

// belongings is a cluster with everything that must outlive its backend.
type belongings struct {
	tally
	loads []*lab.Workload
}

// withACLs are the settings of a cluster that furnish can fill.
var withACLs = map[string]any{"authorizer.enable": true, "super.users": "User:ANONYMOUS", "transaction.state.log.num.partitions": coordinatorPartitions}

// furnish gives a cluster a setting, a user, an ACL, a group's offset, two transactions, and two topics under load. The
// topics "carried" and "ledger" are on the backend, unless that is empty.
func furnish(ctx context.Context, t *testing.T, cluster *lab.Cluster, backend string, replicas []*lab.Node) *belongings {
	t.Helper()
	b := &belongings{tally: tally{cluster, t, map[string]int{}}}
	for _, topic := range []string{"plain", "carried", "ledger"} {
		must.NoError(t, b.CreateTopicOn(ctx, topic, 1, replicas...))
	}
	if backend != "" {
		must.NoError(t, b.Move(ctx, backend, "carried", "ledger"))
	}
	b.configure(ctx, "plain", "retention.ms", "123456789")
	b.eventually(ctx, "user", "create", "shop", "--generate")
	b.eventually(ctx, "acl", "add", "--user", "shop", "--operation", "read", "--topic", "plain")

	client, err := lab.ClientWith([]kgo.Opt{kgo.TransactionalID("teller")}, b.Bootstrap()...)
	must.NoError(t, err)
	defer client.Close()
	for _, value := range []string{"committed", "open"} {
		must.NoError(t, client.BeginTransaction())
		must.NoError(t, client.ProduceSync(ctx, &kgo.Record{Topic: "ledger", Value: []byte(value)}).FirstErr())
		if value == "committed" {
			must.NoError(t, client.EndTransaction(ctx, kgo.TryCommit))
		}
	}
	var offsets kadm.Offsets
	offsets.AddOffset("ledger", 0, 1, -1)
	must.NoError(t, kadm.NewClient(client).CommitAllOffsets(ctx, "readers", offsets))

	for _, topic := range []string{"plain", "carried"} {
		w, err := lab.StartWorkload(t.Context(), b.Bootstrap(), topic, 1, 500, 2)
		must.NoError(t, err)
		b.loads = append(b.loads, w)
	}
	b.awaitProgress(ctx)
	for _, n := range b.Nodes() {
		if r, err := datadir.ReplicaOf(n.DataDir(), datadir.Identity{}); err == nil && !r.Observes() {
			must.NoError(t, n.AwaitCopy(ctx))
		}
	}
	return b
}

func (b *belongings) awaitProgress(ctx context.Context) {
	b.t.Helper()
	for _, w := range b.loads {
		must.NoError(b.t, w.AwaitProgress(ctx, 100))
	}
}

// wantAll expects everything that furnish has made, and every record that the loads have had acknowledged.
func (b *belongings) wantAll(ctx context.Context) {
	t := b.t
	t.Helper()
	b.awaitProgress(ctx)
	for _, w := range b.loads {
		must.NoError(t, w.Stop(ctx))
		must.NoError(t, w.Verify(ctx, b.live()...))
	}
	for want, args := range map[string][]string{
		"123456789": {"topic", "describe", "plain"},
		"SCRAM":     {"user", "list"},
		"shop":      {"acl", "list"},
	} {
		awaitOutput(ctx, t, b.Cluster, append(args, "-b", b.live()[0]), want)
	}

	// The same transactional id aborts the open transaction, so the coordinator must remember that.
	client, err := lab.ClientWith([]kgo.Opt{kgo.TransactionalID("teller")}, b.live()...)
	must.NoError(t, err)
	defer client.Close()
	must.NoError(t, client.BeginTransaction())
	must.NoError(t, client.ProduceSync(ctx, &kgo.Record{Topic: "ledger", Value: []byte("later")}).FirstErr())
	must.NoError(t, client.EndTransaction(ctx, kgo.TryCommit))
	reader, err := lab.ClientWith([]kgo.Opt{kgo.ConsumeTopics("ledger"), kgo.FetchIsolationLevel(kgo.ReadCommitted())}, b.live()...)
	must.NoError(t, err)
	defer reader.Close()
	var values []string
	for len(values) < 2 && ctx.Err() == nil {
		reader.PollFetches(ctx).EachRecord(func(r *kgo.Record) { values = append(values, string(r.Value)) })
	}
	if got := strings.Join(values, " "); got != "committed later" {
		t.Errorf("read_committed gets %q from the ledger", got)
	}
	offsets, err := kadm.NewClient(client).FetchOffsets(ctx, "readers")
	must.NoError(t, err)
	if o, _ := offsets.Lookup("ledger", 0); o.At != 1 {
		t.Errorf("the group's offset is %+v, want 1", o)
	}
}

// stopTogether stops all running nodes cleanly. Their exit codes do not matter, because their backend has failed.
func stopTogether(ctx context.Context, t *testing.T, c *lab.Cluster) {
	t.Helper()
	var g errgroup.Group
	for _, id := range runningIDs(c) {
		g.Go(func() error {
			if err := c.Node(id).Stop(ctx); ctx.Err() != nil {
				return err
			}
			return nil
		})
	}
	must.NoError(t, g.Wait())
	endNodes(ctx, t, c)
}

// killPlugins ends every plugin of a cluster, so that each has to start again.
func killPlugins(t *testing.T, c *lab.Cluster) {
	t.Helper()
	for _, id := range runningIDs(c) {
		pids, err := c.Node(id).Plugins()
		must.NoError(t, err)
		for _, pid := range pids {
			if err := syscall.Kill(pid, syscall.SIGKILL); !errors.Is(err, syscall.ESRCH) {
				must.NoError(t, err)
			}
		}
	}
}

// eraseBackend removes a backend's section, and all that the data directories have of any backend.
func eraseBackend(t *testing.T, c *lab.Cluster, name string) {
	t.Helper()
	for _, n := range c.Nodes() {
		must.NoError(t, n.RemoveSection(name))
		must.NoError(t, os.RemoveAll(filepath.Join(n.DataDir(), "consensus")))
	}
}

// A plugin fails permanently under load. The operator reads the messages, and follows docs/operations/repair.md.
//
//test:gate /crash$
//test:long /(crash_and_erase|hang|forget|uninstall)
func TestLeaveADeadPlugin(t *testing.T) {
	t.Parallel()
	for i, tt := range []struct {
		name, order string
		stop        func(context.Context, *testing.T, *lab.Cluster)
		erase       bool // its section and its directories
		uninstall   bool // its executable, which the files still name
	}{
		{name: "crash", order: "crash", stop: endNodes},
		{name: "crash and erase", order: "crash", stop: stopTogether, erase: true},
		{name: "hang", order: "hang", stop: endNodes},
		{name: "forget", order: "forget", stop: stopTogether},
		{name: "uninstall", order: "crash", stop: endNodes, uninstall: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			p, target := newPuppet(t, "stranger", backends[1-i%2]), backends[i%2]
			installed := filepath.Join(t.TempDir(), p.name)
			must.NoError(t, os.Symlink(p.section.Path, installed))
			if tt.uninstall {
				p.section.Path = installed
			}
			c := start(t, lab.Options{Backend: p.name, Nodes: 3, Sections: map[string]lab.Section{p.name: p.section}, TopicLimits: noCheckpoints, Kafka: withACLs})
			ctx, members := within(t, 4*time.Minute), c.Nodes()
			observer := grow(ctx, t, c, 1, "observer")[0]
			b := furnish(ctx, t, c, p.name, []*lab.Node{members[0], members[1], observer})

			p.order(t, tt.order)
			killPlugins(t, c)
			awaitOutput(ctx, t, c, []string{"consensus", "status"}, "keeps failing", humanize.LostBackendPage)
			awaitOutput(ctx, t, c, []string{"cluster", "health", "-b", members[0].Client}, "keeps failing", humanize.LostBackendPage)
			tt.stop(ctx, t, c)
			if _, err := os.Stat(datadir.MetadataCopyOf(observer.DataDir())); err == nil {
				t.Error("the observer has a copy of the metadata")
			}

			t.Log("a node does not start from its copy, and no export succeeds")
			if tt.order == "crash" {
				refusalOf(ctx, t, members[0], humanize.LostBackendPage)
				offline(ctx, t, members[:1], 1, humanize.LostBackendPage, "export", "--file", "unwritten")
			}
			offline(ctx, t, members[:1], consensus.ExitConfig, humanize.LostBackendPage, "recover", "--dry-run")
			if tt.name == "crash" {
				t.Log("the restore needs another backend in every member's file")
				must.NoError(t, members[0].SetBackend(target))
				offline(ctx, t, c.Nodes(), 0, "name the same other backend", "snapshot", "restore", "--dry-run", "--timeout", "1m")
			}

			must.NoError(t, c.SetBackend(target))
			must.NoError(t, os.Remove(installed))
			if tt.erase {
				eraseBackend(t, c, p.name)
			}
			offline(ctx, t, members[:1], 0, "comes from the copy on node 1", "snapshot", "restore", "--dry-run", "--timeout", "100ms")
			followLostBackendPage(ctx, t, c, "my-raft", p.name, "etcd-raft", target, "orders", "carried")
			wantFirstGeneration(t, members, target)
			must.NoError(t, c.AwaitReplication(ctx, lab.ISR, "carried"))
			b.wantAll(ctx)
		})
	}
}

// The only replica is killed right after its acknowledgements, and the backend's log is lost too.
func TestKilledLeaderKeepsWhatItsBackendLoses(t *testing.T) {
	withTally(t, lab.Options{Nodes: 1, TopicLimits: noCheckpoints}, func(ctx context.Context, t *testing.T, c tally) {
		n := c.Node(1)
		c.create(ctx, "carried", c.Backend, n)
		must.NoError(t, n.AwaitCopy(ctx))
		c.write(ctx)
		endNodes(ctx, t, c.Cluster)
		must.NoError(t, os.RemoveAll(filepath.Join(n.DataDir(), "consensus")))
		offline(ctx, t, c.Nodes(), 0, "comes from the copy", "snapshot", "restore")
		must.NoError(t, c.Start(ctx))
		c.wantUsable(ctx)
	})
}

// The nodes lose a backend at each step of a switch. They go to a third, and so need neither of the two.
//
//test:long
func TestLeaveABackendDuringASwitch(t *testing.T) {
	t.Parallel()
	for _, dies := range []string{"old", "new"} {
		t.Run(dies, func(t *testing.T) {
			t.Parallel()
			old, next := newPuppet(t, "old", backends[0]), newPuppet(t, "new", backends[1])
			c := start(t, lab.Options{Backend: old.name, Nodes: 3, Sections: map[string]lab.Section{old.name: old.section, next.name: next.section}, Kafka: withACLs})
			b := furnish(within(t, time.Minute), t, c, "", c.Nodes())
			for i, step := range switchSteps {
				ctx := within(t, 2*time.Minute)
				t.Log(step.name)
				must.NoError(t, c.Switch(ctx, old.name))
				b.create(ctx, "before-"+step.name, lab.ISR, c.Nodes()...)
				b.write(ctx)
				for _, n := range c.Nodes() {
					must.NoError(t, n.AwaitCopy(ctx))
				}
				holder, dead := old, old
				if step.inNew {
					holder = next
				}
				if dies == "new" {
					dead = next
				}
				holder.order(t, "hold "+step.name)
				must.NoError(t, c.Wish(ctx, next.name))
				holder.awaitMet(ctx, t, c)
				dead.order(t, "crash")
				killPlugins(t, c)
				if i%2 == 0 {
					stopTogether(ctx, t, c)
				}
				endNodes(ctx, t, c)

				must.NoError(t, c.SetBackend(backends[i%2]))
				offline(ctx, t, c.Nodes(), 0, "The new log is on "+backends[i%2], "snapshot", "restore")
				wantFirstGeneration(t, c.Nodes(), backends[i%2])
				old.order(t, "")
				next.order(t, "")
				must.NoError(t, c.Start(ctx))
				b.awaitProgress(ctx)
				b.verify(ctx)
			}
			b.wantAll(within(t, time.Minute))
		})
	}
}

// Both plugins are given by their paths, so they share the name external. The second never starts the restored cluster.
//
//test:long
func TestLeaveOnePluginForAnother(t *testing.T) {
	t.Parallel()
	first, second := newPuppet(t, "first", backends[0]), newPuppet(t, "second", backends[1])
	c := start(t, lab.Options{Backend: "external", External: first.section.Path, ExternalArgs: first.section.Args, Nodes: 1, Kafka: withACLs})
	ctx, n := within(t, 2*time.Minute), c.Node(1)
	b := furnish(ctx, t, c, "external", c.Nodes())
	first.order(t, "crash")
	endNodes(ctx, t, c)
	offline(ctx, t, c.Nodes(), 1, "set consensus/backend to one that does", "snapshot", "restore")

	must.NoError(t, n.SetExternal(second.section))
	offline(ctx, t, c.Nodes(), 0, "comes from the copy", "snapshot", "restore")
	second.order(t, "crash")
	refusalOf(ctx, t, n, humanize.LostBackendPage)
	must.NoError(t, n.SetBackend("solo"))
	offline(ctx, t, c.Nodes(), 0, "The new log is on solo, instead of external", "snapshot", "restore")

	t.Log("and back, once the plugin is repaired")
	second.order(t, "")
	must.NoError(t, n.SetBackend("external"))
	offline(ctx, t, c.Nodes(), 0, "comes from the log", "snapshot", "restore")
	must.NoError(t, c.Start(ctx))
	awaitOutput(ctx, t, c, []string{"consensus", "status"}, "second")
	b.wantAll(ctx)
}

// A single node's log is damaged, older or gone. Nothing else has the metadata but the node's copy.
//
//test:gate /etcd-raft
//test:long /(hashicorp-raft|solo)
func TestRestoreASingleNodeFromItsCopy(t *testing.T) {
	t.Parallel()
	for _, backend := range []string{"etcd-raft", "hashicorp-raft", "solo"} {
		t.Run(backend, func(t *testing.T) {
			t.Parallel()
			cluster := start(t, lab.Options{Backend: backend, Nodes: 1})
			ctx, n := within(t, 2*time.Minute), cluster.Node(1)
			c, log := tally{cluster, t, map[string]int{}}, filepath.Join("consensus", backend)
			for _, fault := range []string{"older", "damaged", "gone"} {
				t.Log("the log is", fault)
				putBack := c.snapshot(ctx, n, log)
				c.create(ctx, fault, lab.ISR, n)
				c.write(ctx)
				c.stopEach(ctx, n)
				switch fault {
				case "older":
					putBack()
				case "damaged":
					spoilFiles(t, filepath.Join(n.DataDir(), log))
				case "gone":
					must.NoError(t, os.RemoveAll(filepath.Join(n.DataDir(), log)))
				}

				for range 6 { // each attempt adds an entry to an older log, until that has its former length
					refusalOf(ctx, t, n, humanize.LostBackendPage)
				}
				for _, args := range [][]string{{"export", "--file", "unwritten"}, {"recover", "--dry-run"}} {
					says(ctx, t, cluster, false, humanize.LostBackendPage, append([]string{"consensus", "--config", n.ConfigFile()}, args...)...)
				}
				offline(ctx, t, c.Nodes(), 0, "comes from the copy on node 1", "snapshot", "restore")
				must.NoError(t, c.Start(ctx))
				c.wantUsable(ctx)
			}
		})
	}
}

// spoilFiles overwrites the start of every file below dir.
func spoilFiles(t *testing.T, dir string) {
	t.Helper()
	must.NoError(t, filepath.WalkDir(dir, func(path string, e os.DirEntry, err error) error {
		if err != nil || !e.Type().IsRegular() {
			return err
		}
		f, err := os.OpenFile(path, os.O_WRONLY, 0)
		if err != nil {
			return err
		}
		_, err = f.WriteString(strings.Repeat("spoiled ", 64))
		return errors.Join(err, f.Close())
	}))
}

// The copies cannot be replaced for a while, and the backend is lost meanwhile.
//
//test:long
func TestRestoreFromAnOutdatedCopy(t *testing.T) {
	t.Parallel()
	cluster := start(t, lab.Options{Backend: backends[0], Nodes: 1})
	ctx, n := within(t, 2*time.Minute), cluster.Node(1)
	c := tally{cluster, t, map[string]int{}}
	c.create(ctx, "early", lab.ISR, n)
	must.NoError(t, n.AwaitCopy(ctx))
	obstacle := datadir.MetadataCopyOf(n.DataDir()) + ".tmp"
	must.NoError(t, lab.Await(ctx, "the draft's name to be free", func(context.Context) (bool, string) {
		err := os.MkdirAll(filepath.Join(obstacle, "full"), 0o700)
		return err == nil, fmt.Sprint(err)
	}))
	c.create(ctx, "late", lab.ISR, n)
	c.write(ctx)
	c.awaitLog(ctx, n, "keeping the previous one")
	c.stopEach(ctx, n)
	must.NoError(t, os.RemoveAll(obstacle), os.RemoveAll(filepath.Join(n.DataDir(), "consensus")))

	offline(ctx, t, c.Nodes(), 0, "Some changes are known to be missing", "snapshot", "restore", "--dry-run")
	offline(ctx, t, c.Nodes(), 0, "late-0", "snapshot", "restore", "--dry-run")
	offline(ctx, t, c.Nodes(), 0, "Restored", "snapshot", "restore", "--keep", "late")
	must.NoError(t, c.Start(ctx))
	c.wantUsable(ctx)

	t.Log("without a copy, the restore needs a file")
	c.stopEach(ctx, n)
	kept, err := recoverysnapshot.Read(n.DataDir())
	must.NoError(t, err)
	if _, ok := kept.Image.Topic("late"); !ok {
		t.Error("the copy lacks the topic that was kept")
	}
	file := filepath.Join(t.TempDir(), "moved.qa")
	must.NoError(t, os.Rename(datadir.MetadataCopyOf(n.DataDir()), file), os.RemoveAll(filepath.Join(n.DataDir(), "consensus")))
	offline(ctx, t, c.Nodes(), consensus.ExitConfig, "this restore needs --file", "snapshot", "restore")
	offline(ctx, t, c.Nodes(), 0, "Restored", "snapshot", "restore", "--file", file)
	must.NoError(t, c.Start(ctx))
	c.wantUsable(ctx)
}
