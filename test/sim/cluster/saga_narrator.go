package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/node/metadatarecovery/restoreplan"
	"github.com/quorate/quorate/core/sleep"
)

// narrator is the operator of a saga. After a violation its context is canceled, and its steps do nothing.
type narrator struct {
	*scribe
	saga         saga
	database     *database // the one that the cluster is meant to use
	databaseDown atomic.Bool
	quiet        atomic.Bool // the clients send nothing
	dumps        int
	restores     int
}

func newNarrator(ctx context.Context, c *cluster, g saga) *narrator {
	return &narrator{
		scribe: &scribe{c.newClient(ctx, "operator"), newChronicle(c)}, saga: g,
		database: &database{name: "the first database", rows: map[string]row{}},
	}
}

// tell plays the episodes, and checks the cluster after each.
func (n *narrator) tell(ctx context.Context) {
	n.insist(ctx, n.createTopics)
	working, calm := context.WithCancel(ctx)
	var clients sync.WaitGroup
	for _, a := range n.actors(ctx) {
		clients.Go(func() {
			for sleep.For(working, between(a.rand, 0, a.pace)) {
				if !n.quiet.Load() {
					_ = a.step(ctx) // the episodes make requests fail; the chronicle has the others
				}
			}
		})
	}
	for _, e := range n.saga.episodes {
		n.setDatabaseDown(false)
		n.insist(ctx, func(context.Context) error { return n.isWhole(true) })
		n.wait(ctx, lease)
		if slices.ContainsFunc(n.machines, (*machine).hasNotCopiedTopics) { // a restore would set them aside
			sleep.For(ctx, copyPause)
		}
		if ctx.Err() != nil {
			break
		}
		n.trace.add("FAULT", anyPartition, "episode: %s", e.text)
		e.play(n, ctx)
		n.start(ctx, n.machines)
		n.insist(ctx, func(context.Context) error { return n.isWhole(false) })
		n.insist(ctx, n.checkServed)
		n.quiet.Store(false)
	}
	calm()
	clients.Wait()
	n.insist(ctx, n.writeEverywhere)
	n.insist(ctx, n.checkTransactions)
	n.insist(ctx, n.checkReplicas)
	if ctx.Err() == nil {
		n.chronicle.checkNothingIsLost()
	}
}

// isWhole fails unless every broker sees every partition in sync. With carried, those that ask for the database must be on it.
func (n *narrator) isWhole(carried bool) error {
	for _, m := range n.machines {
		img, _ := m.site.image.Get()
		if !m.site.runs() || !m.recovered.Load() || img == nil {
			return fmt.Errorf("%v does not serve", m)
		}
		for t := range img.Topics() {
			wantsDatabase := t.Name == storedTopic || (t.Name == transactionsTopic && n.saga.transactionsOnDatabase)
			for i, p := range t.Partitions {
				if p.Leader < 0 || len(p.ISR) < len(p.Replicas) || (carried && wantsDatabase && !p.OnLoglet()) {
					return fmt.Errorf("%v sees leader %d, ISR %v and slot %+v for %s-%d", m, p.Leader, p.ISR, p.Slot, t.Name, i)
				}
			}
		}
	}
	return nil
}

// chance is true once in so many times.
func (n *narrator) chance(in int) bool { return n.rand.IntN(in) == 0 }

func (n *narrator) shuffled(machines []*machine) []*machine {
	return (&incident{client: n.client}).shuffled(machines)
}

// wait lets the clients work for up to most.
func (n *narrator) wait(ctx context.Context, most time.Duration) {
	sleep.For(ctx, between(n.rand, most/4, most))
}

// outlast waits until every lease has ended, and a new leader has had time to acknowledge records.
func (n *narrator) outlast(ctx context.Context) {
	sleep.For(ctx, between(n.rand, lease+2*databaseElection, 3*lease))
}

// idle stops the clients, and waits until the followers have everything.
func (n *narrator) idle(ctx context.Context) {
	n.quiet.Store(true)
	n.wait(ctx, lease)
}

func (n *narrator) start(ctx context.Context, machines []*machine) {
	(&incident{client: n.client}).start(ctx, machines, oneOf(n.rand, time.Millisecond, 300*time.Millisecond))
}

// stop ends brokers in any order and in any way, and returns when they are gone.
func (n *narrator) stop(ctx context.Context, machines []*machine) {
	ways := []faultKind{stopBroker, killBroker, cutPower}
	n.stopBy(ctx, machines, oneOf(n.rand, time.Millisecond, 300*time.Millisecond), oneOf(n.rand, ways, ways[:1], ways[1:2], ways[1:2])...)
}

func (n *narrator) stopBy(ctx context.Context, machines []*machine, gap time.Duration, ways ...faultKind) {
	for _, m := range n.shuffled(machines) {
		m.held.Store(true)
		way := oneOf(n.rand, ways...)
		if way.text == stopBroker.text && !m.site.runs() { // a simulated launch cannot be interrupted
			way = killBroker
		}
		if m.busy.Load() {
			n.strike(way, m, 0)
		}
		sleep.For(ctx, between(n.rand, 0, gap))
	}
	for _, m := range machines {
		if m.powerLost.Load() {
			n.chronicle.notePowerCut(func() { m.awaitExit(ctx, n.rand) })
		}
		m.awaitExit(ctx, n.rand)
	}
}

func (n *narrator) restart(ctx context.Context, machines []*machine) {
	n.stop(ctx, machines)
	n.wait(ctx, 3*databaseElection)
	n.start(ctx, machines)
}

func (n *narrator) dump() *database {
	n.dumps++
	dump := n.database.copyAs(fmt.Sprint("copy ", n.dumps))
	n.trace.add("FAULT", anyPartition, "%v is taken of %v", dump, n.database)
	n.chronicle.databaseFailed.Store(true)
	return dump
}

func (n *narrator) putBack(dump *database) {
	n.trace.add("FAULT", anyPartition, "the database goes back to %v", dump)
	n.database = dump
	for _, m := range n.machines {
		m.site.reach(dump, false)
	}
}

// move gives one machine another database, by a reload or a restart.
func (n *narrator) move(ctx context.Context, m *machine, to *database) {
	if n.chance(3) {
		n.stop(ctx, []*machine{m})
	}
	n.trace.add("FAULT", anyPartition, "%v now uses %v", m, to)
	m.site.reach(to, true)
	n.start(ctx, []*machine{m})
}

func (n *narrator) setDatabaseDown(down bool) {
	if n.databaseDown.Swap(down) != down {
		n.trace.add("FAULT", anyPartition, "the database is down: %t", down)
		n.chronicle.databaseFailed.Store(true)
	}
}

// restoreAll restores all machines. Now and then a restore precedes it that has all of them too, or lacks one.
func (n *narrator) restoreAll(ctx context.Context) {
	if n.chance(4) {
		some := n.shuffled(n.machines)[:oneOf(n.rand, brokers-1, brokers)]
		n.restore(ctx, some)
		if n.chance(2) {
			n.start(ctx, some)
			n.wait(ctx, 2*lease)
			n.stop(ctx, some)
		}
	}
	n.restore(ctx, n.machines)
}

// restore restores stopped machines without the others. If the command refuses, it follows its advice.
func (n *narrator) restore(ctx context.Context, machines []*machine) {
	if ctx.Err() != nil {
		return
	}
	n.restores++
	r := &restoration{
		machines: slices.SortedFunc(slices.Values(machines), func(a, b *machine) int { return cmp.Compare(a.host, b.host) }),
		onto:     oneOf(n.rand, n.plan.backends...), incarnation: fmt.Sprintf("%012x", n.restores),
	}
	misdirected := slices.ContainsFunc(machines, func(m *machine) bool { return m.site.database.Load() != n.database })
	if n.databaseDown.Load() || misdirected {
		r.onto = n.plan.backend("alpha")
	}
	held := n.chronicle.recordsOn(r.machines)
	err := n.attempt(ctx, r)
	for _, chosen := range n.shuffled(machines) {
		switch {
		case errors.Is(err, restoreplan.ErrTwoHistories):
			r.history = []int32{int32(chosen.host)}
		case errors.Is(err, restoreplan.ErrNeedsFile):
			r.history, r.file = []int32{int32(chosen.host)}, chosen.site.kept.Load().image
		default:
			continue
		}
		err = n.attempt(ctx, r)
	}
	if err != nil {
		n.history.violate(restoresSucceed, anyPartition, "the restore of nodes %s fails: %v", hostsOf(machines), err)
		return
	}
	n.chronicle.noteRestore(r, held)
	for _, m := range machines {
		m.site.reach(n.database, false)
	}
}

func (n *narrator) attempt(ctx context.Context, r *restoration) error {
	choice := "the restore"
	if r.history != nil {
		choice = fmt.Sprint("--history ", r.history[0])
	}
	n.trace.add("FAULT", anyPartition, "nodes %s are restored onto %s as %s, and %s chooses", hostsOf(r.machines), r.onto.name, r.incarnation, choice)
	if err := r.run(ctx); err != nil {
		n.trace.add(n.name, anyPartition, "the restore fails: %v", err)
		return err
	}
	report := r.plan.Report(0)
	n.trace.add(n.name, anyPartition, "the restore keeps %+v; other histories %v, diverged %+v, behind %v", *report.Source, len(report.Others), report.Diverged, report.Behind)
	return nil
}

// requireReplicas sets min.insync.replicas for all topics.
func (n *narrator) requireReplicas(ctx context.Context, via *machine, count string) {
	n.insist(ctx, func(ctx context.Context) error {
		resp, err := call[*kmsg.IncrementalAlterConfigsResponse](ctx, n.client, int32(via.host), 1, &kmsg.IncrementalAlterConfigsRequest{
			Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
				ResourceType: kmsg.ConfigResourceTypeBroker,
				Configs:      []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "min.insync.replicas", Value: &count}},
			}},
		})
		if err != nil {
			return err
		}
		return explained(resp.Resources[0].ErrorCode, resp.Resources[0].ErrorMessage)
	})
}
