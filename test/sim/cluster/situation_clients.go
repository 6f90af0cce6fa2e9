package cluster

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/protocol/record"
)

// backlogTopic has a replica on X, which leads it, and on the two nodes beside it.
const backlogTopic = "all-led"

// layouts are the topics of a situation. Their replicas are 0 for X, 1 for its partner and 2 for the third node.
var layouts = []struct {
	topic    string
	replicas []int
	minISR   string
	carried  bool // by a backend
	backlog  bool // writeBacklog writes to it
}{
	{soleTopic, []int{0}, "1", false, false},
	{"two-led", []int{0, 1}, "1", false, false},
	{"two-followed", []int{1, 0}, "1", false, false},
	{"two-needed", []int{0, 1}, "2", false, false},
	{backlogTopic, []int{0, 1, 2}, "2", false, true},
	{"carried", []int{0, 1, 2}, "2", true, false},
}

// workload is the clients of a situation.
type workload struct {
	operator
	clients    []actor
	writers    []*ledger
	backlog    *ledger
	stopped    map[*process]bool // told to stop by the operator
	hasBacklog bool
}

// ledger is a writer that remembers what was acknowledged.
type ledger struct {
	route
	acks         int16
	durable      bool // no acknowledged record may be cut
	sent         int
	acknowledged []receipt
}

// receipt is a record, and the broker's process that acknowledged it.
type receipt struct {
	value string
	from  *process
}

func (l *ledger) step(ctx context.Context) error {
	return l.follow(ctx, func() error {
		l.sent++
		value := fmt.Sprintf("<%s %d>", l.name, l.sent)
		_, err := l.produce(ctx, l.leader, l.to, l.acks, record.NewBuilder(), value)
		if err == nil {
			l.acknowledged = append(l.acknowledged, receipt{value, l.all()[l.leader-1].process.Load()})
		}
		return err
	})
}

// newWorkload creates the topics, and returns once each client has succeeded.
func newWorkload(ctx context.Context, o operator, nodes []*machine) *workload {
	w := &workload{operator: o, stopped: map[*process]bool{}}
	for _, l := range layouts {
		var replicas []int32
		for _, i := range l.replicas[:min(len(l.replicas), len(nodes))] {
			replicas = append(replicas, int32(nodes[i].host))
		}
		mechanism := isr
		if l.carried && len(replicas)%2 == 1 {
			mechanism = oneOf(o.seed.stream(l.topic), o.plan.good()...).name
		}
		t := kmsg.CreateTopicsRequestTopic{Topic: l.topic, ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: replicas}}}
		o.insist(ctx, func(ctx context.Context) error {
			return existing(o.createTopic(ctx, t, replicationSetting, mechanism, "min.insync.replicas", l.minISR))
		})
		to := func(what string) route {
			return route{client: o.loyalClient(ctx, what+" "+l.topic, nodes[0]), to: target{l.topic, 0}}
		}
		weak := &ledger{route: to("acks=1 to"), acks: 1, durable: mechanism != isr}
		strong := &ledger{route: to("acks=all to"), acks: -1, durable: true}
		w.writers = append(w.writers, weak, strong)
		w.clients = append(w.clients, actor{client: weak.client, step: weak.step}, actor{client: strong.client, step: strong.step})
		if l.backlog {
			w.backlog = weak
		}
	}
	// The editor keeps the metadata changing. Otherwise a node could not fall behind it.
	e := &editor{client: o.loyalClient(ctx, "editor", nodes[1])}
	w.clients = append(w.clients, actor{client: e.client, step: e.change})
	o.insist(ctx, mover(o).carried)
	for _, each := range w.clients {
		each.insist(ctx, each.step)
	}
	return w
}

// stop shuts a broker down cleanly, and keeps it down for some time.
func (w *workload) stop(m *machine, d time.Duration) {
	w.stopped[m.process.Load()] = true
	w.strike(stopBroker, m, d)
}

// writeBacklog writes with acks=1, faster than followers copy.
func (w *workload) writeBacklog(ctx context.Context, batches int) {
	w.hasBacklog = true
	for range batches {
		if w.backlog.step(ctx) != nil {
			w.backlog.insist(ctx, w.backlog.step)
		}
	}
}

// use runs the clients until using ends.
func (w *workload) use(ctx, using context.Context) {
	var running sync.WaitGroup
	for _, each := range w.clients {
		running.Go(func() {
			for sleep.For(using, between(each.rand, 200*time.Millisecond, 1500*time.Millisecond)) {
				if err := each.step(ctx); err != nil {
					each.trace.add(each.name, otherPartition, "fails: %v", err)
				}
			}
		})
	}
	running.Wait()
}

// checkRecords judges every acknowledged record that its partition no longer has. merelySlow says that the illness of
// ill was a slow disk. A record may then be cut only because its leader was stopped while its followers were behind.
func (w *workload) checkRecords(ctx context.Context, ill *machine, merelySlow bool) {
	for _, l := range w.writers {
		w.insist(ctx, func(context.Context) error {
			cut, err := l.findCut()
			if err != nil || len(cut) == 0 {
				return err
			}
			aside := w.setAside()
			for _, r := range cut {
				stoppedTooEarly := w.stopped[r.from] && w.lacksCurrentFollower(l.to.topic, r.from.m == ill)
				switch {
				case l.durable:
					return &violation{acknowledgedIsDurable, anyPartition, fmt.Sprintf("%v acknowledged %s, which is cut", r.from.m, r.value)}
				case !bytes.Contains(aside, []byte(r.value)):
					return &violation{cutIsSetAside, anyPartition, fmt.Sprintf("%v acknowledged %s, which is lost although no leader crashed", r.from.m, r.value)}
				case merelySlow && !stoppedTooEarly:
					return &violation{slowKeepsRecords, anyPartition, fmt.Sprintf("%v acknowledged %s, which is cut although a follower had time to copy it", r.from.m, r.value)}
				}
			}
			w.trace.add(l.name, anyPartition, "%d acknowledged records are cut, and set aside", len(cut))
			return nil
		})
	}
}

// lacksCurrentFollower reports whether a topic's leader may be stopped while all its followers are behind: the only one is
// the slow node, or they are still copying the backlog.
func (w *workload) lacksCurrentFollower(topic string, slowNodeLeads bool) bool {
	return topic == "two-followed" || topic == "two-led" && !slowNodeLeads || topic == backlogTopic && w.hasBacklog
}

// findCut returns the acknowledged records that the leader lacks. It fails until all replicas are in sync.
func (l *ledger) findCut() (cut []receipt, err error) {
	img := l.auditor.newest()
	t, _ := img.Topic(l.to.topic)
	p := t.Partitions[0]
	if p.Leader < 0 || len(p.ISR) < len(p.Replicas) {
		return nil, fmt.Errorf("%v has leader %d and ISR %v", l.to, p.Leader, p.ISR)
	}
	log, err := l.all()[p.Leader-1].batches(img, l.to)
	if err != nil {
		return nil, err
	}
	for _, r := range l.acknowledged {
		if !bytes.Contains(log, []byte(r.value)) {
			cut = append(cut, r)
		}
	}
	return cut, nil
}

// setAside returns the contents of all files that any node has set aside.
func (c *cluster) setAside() (all []byte) {
	for _, m := range c.all() {
		for name, content := range m.drive.Files() {
			if strings.Contains(name, "-aside") {
				all = append(all, content...)
			}
		}
	}
	return all
}
