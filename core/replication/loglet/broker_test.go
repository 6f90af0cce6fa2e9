package loglet

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensustest"
	"github.com/quorate/quorate/core/cluster/logletreport"
	"github.com/quorate/quorate/core/cluster/metadata"
)

const (
	theLoglet = metadata.FirstLoglet
	interval  = 500 * time.Millisecond // the default ReportInterval
)

var (
	theTopic  = metadata.UUID{1}
	errBroken = errors.New("broken by the test")
)

// broker runs the real Set of broker 1. The test plays the controller, the backend and the other members. The loglet's
// members are brokers 2, 1 and 3, and it carries two empty partitions in slots 1 and 2.
type broker struct {
	*testing.T
	*world
	cfg        Config
	set        *Set
	running    *task
	img        *metadata.Image
	partitions []*fakePartition // by slot, from 1
	followers  []int32          // report in pass that they have synced everything
}

// onBroker runs a test before the broker has started.
func onBroker(t *testing.T, test func(*broker)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{cluster: consensustest.NewFakeCluster(3), faults: map[string]error{}, events: map[string][]string{}}
		b := &broker{T: t, world: w, cfg: DefaultConfig(), img: metadata.Empty(), partitions: []*fakePartition{nil}, followers: []int32{2, 3}}
		b.cfg.BrokerID, b.cfg.ReplicaID = 1, 1
		l := metadata.Loglet{ID: theLoglet, Backend: "raft", Leader: metadata.NoLeader, InSync: []int32{2, 1, 3}, Formed: true}
		for n, id := range l.InSync {
			b.record(metadata.RegisterBrokerRecord{ID: int32(n + 1), Epoch: int64(n + 1), Replica: uint64(n + 1)})
			l.Members = append(l.Members, consensus.Member{ReplicaID: uint64(id), BrokerID: id, Address: fmt.Sprint("host", id)})
		}
		b.record(metadata.LogletRecord{Loglet: l}, metadata.TopicRecord{Name: "orders", ID: theTopic})
		b.join()
		b.join()
		defer b.stop()
		test(b)
	})
}

// ledBy runs a test on a started broker, in the loglet's first term.
func ledBy(t *testing.T, leader int32, test func(*broker)) {
	onBroker(t, func(b *broker) {
		b.startUnder(leader)
		test(b)
	})
}

func (b *broker) startUnder(leader int32) {
	b.change(func(l *metadata.Loglet) { l.Terms, l.Leader = 1, leader })
	b.start()
	b.elect(leader)
	b.locked(func() { clear(b.events) })
}

func (b *broker) start() {
	set := NewSet(b.cfg, b.world, b.world, b.world, func() int64 { return 1 }, slog.New(slog.NewTextHandler(b.world, nil)))
	set.UseVitals(b.world)
	set.UseAside(b.aside)
	b.set = set
	set.Update(b.img, b.changesSince(metadata.Empty()))
	b.running = start(b.Context(), func(ctx context.Context) {
		if err := set.Run(ctx); err != nil {
			b.note("exit", err)
		}
	})
	synctest.Wait()
}

func (b *broker) stop() {
	if b.set != nil {
		b.running.stop()
		b.set = nil
		b.want("exit")
	}
}

// record publishes the next image.
func (b *broker) record(records ...metadata.Record) {
	b.Helper()
	old, d := b.img, metadata.NewDelta(b.img)
	is(b, d.ReplayAll(records), nil)
	b.img = d.Image(old.Index+1, 1, consensus.Gate{Term: 1})
	if b.set != nil {
		b.set.Prepare(b.img)
		b.set.Update(b.img, b.changesSince(old))
		synctest.Wait()
	}
}

func (b *broker) changesSince(old *metadata.Image) (changes []Change) {
	for n, p := range b.partitions[1:] {
		switch was, now := old.Partition(theTopic, int32(n)), b.img.Partition(theTopic, int32(n)); {
		case now.OnLoglet() && (was == nil || *was.Slot != *now.Slot):
			changes = append(changes, Change{theTopic, int32(n), *now.Slot, p})
		case !now.OnLoglet() && was != nil && was.OnLoglet():
			changes = append(changes, Change{theTopic, int32(n), *was.Slot, nil})
		}
	}
	return changes
}

func (b *broker) loglet() metadata.Loglet {
	l, _ := b.img.Loglet(theLoglet)
	return *l
}

func (b *broker) change(edit func(*metadata.Loglet)) {
	l := b.loglet()
	edit(&l)
	b.record(metadata.LogletRecord{Loglet: l})
}

// join adds a partition in the next slot.
func (b *broker) join() {
	l := b.loglet()
	b.partitions = append(b.partitions, &fakePartition{world: b.world, slot: l.Slots + 1})
	b.record(metadata.PartitionRecord{
		TopicID: theTopic, Partition: int32(l.Slots), Replicas: l.Brokers(), ISR: l.InSync, Leader: l.Leader,
		Slot: &metadata.Slot{Loglet: theLoglet, Stage: metadata.Carried, Number: l.Slots + 1},
	})
}

func (b *broker) beginLeaving(slot uint32) {
	b.record(metadata.PartitionChangeRecord{TopicID: theTopic, Partition: int32(slot - 1), Slot: &metadata.Slot{Loglet: theLoglet, Stage: metadata.Leaving, Number: slot}})
}

// release returns a partition to in-sync replicas.
func (b *broker) release(slot uint32, unclean bool) {
	b.record(metadata.PartitionChangeRecord{TopicID: theTopic, Partition: int32(slot - 1), Slot: &metadata.Slot{}, MinLeaderEpoch: 2000, Unclean: unclean})
}

// dissolve releases both partitions and removes the loglet.
func (b *broker) dissolve(unclean bool) {
	b.release(1, unclean)
	b.release(2, unclean)
	b.record(metadata.RemoveLogletRecord{ID: theLoglet})
}

func (b *broker) fence(ids ...int32) {
	for _, id := range ids {
		b.record(metadata.BrokerChangeRecord{ID: id, Epoch: int64(id), Fenced: new(true)})
	}
}

// elect starts a term. Terms grow in steps of ten.
func (b *broker) elect(leader int32) {
	lead, _ := b.replica().LeaderFor(consensus.Metadata)
	b.cluster.Elect(uint64(leader), lead.Term+10)
	synctest.Wait()
}

// commit commits another leader's next entry, and returns its index.
func (b *broker) commit(ops ...op) uint64 {
	var gate consensus.Gate
	for _, e := range b.cluster.Entries() {
		_, _, err := gate.Admit(e)
		is(b, err, nil)
	}
	defer synctest.Wait()
	return b.cluster.AppendRaw(entry(0, gate.Term, gate.Sequence+1, ops...))
}

func (b *broker) lastIndex() uint64 { return uint64(len(b.cluster.Entries())) }

func (b *broker) view(slot uint32) (v View) {
	b.locked(func() { v = b.partitions[slot].view })
	return v
}

func (b *broker) produce(slot uint32, data string) {
	b.view(slot).Pipeline.Append(slot, []byte(data), false)
	synctest.Wait()
}

// level returns the report of a member that has synced everything.
func (b *broker) level(id int32) Progress {
	return Progress{Loglet: theLoglet, Broker: id, Replica: uint64(id), Epoch: int64(id), Applied: b.lastIndex(), Synced: b.lastIndex()}
}

func (b *broker) hear(p Progress) error {
	defer synctest.Wait()
	_, err := b.set.Hear(b.Context(), p)
	return err
}

// pass advances the clock. The followers report after each interval, whether or not this broker leads.
func (b *broker) pass(d time.Duration) {
	for ; d > 0; d -= interval {
		time.Sleep(min(d, interval))
		synctest.Wait()
		for _, id := range b.followers {
			b.hear(b.level(id))
		}
	}
}

// took returns and forgets the events of a kind.
func (b *broker) took(kind string) (events []string) {
	b.locked(func() { events, b.events[kind] = b.events[kind], nil })
	return events
}

// want checks the events of a kind since the last check.
func (b *broker) want(kind string, events ...string) {
	b.Helper()
	if got := b.took(kind); !slices.Equal(got, events) {
		b.Fatalf("%s: got %q, want %q", kind, got, events)
	}
}

func (b *broker) wantLogged(text string, times int) {
	b.Helper()
	if all := strings.Join(b.took("log"), ""); strings.Count(all, text) != times {
		b.Fatalf("want %q %d times in the log:\n%s", text, times, all)
	}
}

// told returns and forgets the last report to the controller.
func (b *broker) told() (r logletreport.Report) {
	b.locked(func() { r, b.report = b.report, r })
	return r
}

// state is like told. It returns zero if there was no report.
func (b *broker) state() logletreport.State {
	if s := b.told().State; s != nil {
		return *s
	}
	return logletreport.State{}
}

// reported returns and forgets the last report to the leader.
func (b *broker) reported() (p Progress) {
	b.locked(func() { p, b.progress = b.progress, p })
	return p
}

func is(t testing.TB, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("got the error %v, want %v", err, want)
	}
}

// equal compares two values as they are printed.
func equal(t testing.TB, what string, got, want any) {
	t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Fatalf("%s: got %+v, want %+v", what, got, want)
	}
}

func contains(t testing.TB, got any, want string) {
	t.Helper()
	if !strings.Contains(fmt.Sprint(got), want) {
		t.Fatalf("got %q, want it to contain %q", fmt.Sprint(got), want)
	}
}
