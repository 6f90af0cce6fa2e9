package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/record"
)

const (
	// These topics have a partition for each broker to lead.
	isrTopic     = "on-isr"
	backendTopic = "on-backend"
	// soleTopic has one replica, on the ill node.
	soleTopic         = "sole"
	foundedPrefix     = "new-" // of the topics that a founder creates
	transactionsTopic = "__transaction_state"

	probePace = 300 * time.Millisecond
)

var (
	errUnanswered = errors.New("its request has not been answered")
	errNoRecords  = errors.New("its broker returns no new records")
)

// probe is a loyal client whose step must keep succeeding.
type probe struct {
	actor
	slack time.Duration // how much longer than a write its step may take

	mu      sync.Mutex
	last    time.Time // when it last succeeded
	err     error     // why it has not since
	longest time.Duration
}

// run repeats the step until probing ends.
func (p *probe) run(ctx, probing context.Context) {
	for p.note(nil); sleep.For(probing, between(p.rand, p.pace/2, p.pace)); {
		err := p.step(ctx)
		p.note(err)
		if err != nil && !errors.Is(err, errNoRecords) {
			p.trace.add(p.name, otherPartition, "fails: %v", err)
			_, _ = p.describe(ctx, p.home, topic) // a client refreshes its metadata, which may send it to another home
		}
	}
}

func (p *probe) note(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.err = cmp.Or(err, errUnanswered); err != nil {
		return
	}
	if !p.last.IsZero() {
		p.longest = max(p.longest, time.Since(p.last))
	}
	p.last = time.Now()
}

func (p *probe) progress() (time.Time, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.last, p.err
}

func (c *cluster) loyalClient(ctx context.Context, name string, home *machine) *client {
	loyal := c.newClient(ctx, name)
	loyal.home = int32(home.host)
	return loyal
}

// probes creates their topics, and returns those that must succeed in this ordeal. Most begin on the ill node.
func (p *patient) probes(ctx context.Context) (all []*probe) {
	add := func(c *client, slack time.Duration, step func(context.Context) error) *probe {
		all = append(all, &probe{client: c, pace: probePace, step: step, slack: slack})
		return all[len(all)-1]
	}
	plan := p.plan
	topics := [][2]string{{isrTopic, isr}}
	if plan.moves.planned() {
		topics = append(topics, [2]string{backendTopic, oneOf(p.rand, plan.good()...).name})
	}
	for _, t := range topics {
		p.insist(ctx, func(ctx context.Context) error {
			return existing(p.create(ctx, t[0], int32(plan.founders), replicationSetting, t[1]))
		})
		for i := range int32(plan.founders) {
			to := target{t[0], i}
			w := &writer{client: p.loyalClient(ctx, fmt.Sprint("writer ", to), p.ill), to: to}
			r := &reader{client: p.loyalClient(ctx, fmt.Sprint("reader ", to), p.ill), to: to}
			add(w.client, 0, w.step)
			add(r.client, time.Second, r.step)
		}
	}
	if p.common() && p.is(slowsDown) {
		return all // the coordinators' own timeouts are shorter than their writes
	}
	if p.is(slowsDown) && !p.common() && !p.beside.restarts {
		p.insist(ctx, func(ctx context.Context) error { return p.createSole(ctx, p.ill) })
		w := &writer{client: p.loyalClient(ctx, "writer "+soleTopic, p.ill), to: target{soleTopic, 0}}
		add(w.client, slowOutage(plan.crawl), w.step)
	}
	c := &committer{client: p.loyalClient(ctx, "committer", p.ill)}
	add(c.client, time.Second, c.step)
	t := &transactor{client: p.loyalClient(ctx, "transactor", p.ill)}
	add(t.client, 3*time.Second, t.step).check = t.check
	if plan.hasShares() {
		w := &worker{client: p.loyalClient(ctx, "steady worker", p.ill)}
		add(w.client, 2*requestTimeout+lockDuration, w.work).pace = probePace / 10 // it competes with the other workers
	}
	if p.text == noController.text {
		return all
	}
	f := &founder{client: p.loyalClient(ctx, "founder", p.healthy)}
	add(f.client, 6*time.Second, f.step).pace = 4 * time.Second
	for _, m := range []*machine{p.healthy, p.guest} {
		if m != nil {
			e := &editor{client: p.loyalClient(ctx, fmt.Sprint("editor on ", m.host), m)}
			add(e.client, time.Second, func(ctx context.Context) error { return e.changeOn(ctx, m) }).pace = time.Second
		}
	}
	return all
}

// existing accepts that an earlier attempt has created a topic.
func existing(err error) error {
	if refused(err, protocol.TopicAlreadyExists) {
		return nil
	}
	return err
}

func (c *client) createSole(ctx context.Context, on *machine) error {
	return existing(c.createTopic(ctx, kmsg.CreateTopicsRequestTopic{
		Topic: soleTopic, ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{int32(on.host)}}},
	}, replicationSetting, isr, "min.insync.replicas", "1"))
}

// route remembers a partition's leader until a request to it fails.
type route struct {
	*client
	to            target
	leader, epoch int32
}

func (r *route) follow(ctx context.Context, request func() error) error {
	if r.leader <= 0 {
		described, err := r.describe(ctx, r.home, r.to.topic)
		if err != nil {
			return err
		}
		if r.leader, r.epoch = described[r.to.partition].Leader, described[r.to.partition].LeaderEpoch; r.leader < 0 {
			return fmt.Errorf("broker %d knows no leader", r.home)
		}
	}
	err := request()
	if err != nil {
		err, r.leader = fmt.Errorf("broker %d: %w", r.leader, err), 0
	}
	return err
}

// writer's records are too large for a narrow link.
type writer struct {
	route
	sent int
}

func (w *writer) step(ctx context.Context) error {
	return w.follow(ctx, func() error {
		w.sent++
		batch := record.NewBuilder()
		batch.Add(time.Now().UnixMilli(), nil, []byte(strings.Repeat("w", narrowBytes)))
		_, err := w.produce(ctx, w.leader, w.to, -1, batch, fmt.Sprint("w-", w.sent))
		return err
	})
}

// reader succeeds when it receives new records. An empty answer gives it no reason to leave its broker.
type reader struct {
	route
	position int64
}

func (r *reader) step(ctx context.Context) error {
	before := r.position
	err := r.follow(ctx, func() error {
		fetched, err := r.fetchFrom(ctx, r.leader, r.to, r.epoch, r.position, readUncommitted)
		for batch, damaged := range record.Split(fetched.RecordBatches) {
			if damaged == nil { // the last one may be cut short
				r.position = batch.LastOffset() + 1
			}
		}
		return cmp.Or(err, errorOf(fetched.ErrorCode))
	})
	if err == nil && r.position == before {
		return fmt.Errorf("broker %d: %w", r.leader, errNoRecords)
	}
	return err
}

// committer commits offsets for a group without members.
type committer struct {
	*client
	coordinator int32
	offset      int64
}

func (c *committer) step(ctx context.Context) (err error) {
	if c.coordinator == 0 { // the offsets topic has one partition, so all groups have the same coordinator
		if c.coordinator, err = c.findCoordinator(ctx); err != nil {
			return err
		}
	}
	c.offset++
	resp, err := call[*kmsg.OffsetCommitResponse](ctx, c.client, c.coordinator, 8, &kmsg.OffsetCommitRequest{
		Group: c.name, Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{
			{Topic: topic, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: c.offset, LeaderEpoch: -1}}},
		},
	})
	if err == nil {
		err = errorOf(resp.Topics[0].Partitions[0].ErrorCode)
	}
	if err != nil {
		err, c.coordinator = fmt.Errorf("broker %d: %w", c.coordinator, err), 0
	}
	return err
}

// founder creates a topic on all machines, the ill one included, and writes to it.
type founder struct {
	*client
	founded int
}

func (f *founder) step(ctx context.Context) (err error) {
	w := &writer{client: f.client, to: target{fmt.Sprint(foundedPrefix, f.founded), 0}}
	for range 10 { // its pace is too slow for retries
		if err = existing(f.create(ctx, w.to.topic, 1)); err == nil {
			err = w.step(ctx)
		}
		if err == nil {
			f.founded++
			return nil
		}
		if f.bornAlone(w.to.topic) {
			f.founded++
			break
		}
		sleep.For(ctx, probePace)
	}
	return err
}

// bornAlone reports whether a topic was created while only one broker was up, and has not gained a replica since. No other
// can lead it, so the guarantees leave it out.
func (f *founder) bornAlone(name string) bool {
	alone := false
	for _, img := range f.auditor.since(0) {
		if t, ok := img.Topic(name); ok {
			if alone = len(t.Partitions[0].Candidates()) == 1; !alone {
				break
			}
		}
	}
	return alone
}

// work is a worker's step that succeeds when it receives records.
func (w *worker) work(ctx context.Context) (err error) {
	if w.session.broker == 0 {
		err = w.open(ctx, 0)
	} else {
		err = w.fetch(ctx, w.judge(accept), 20)
	}
	switch {
	case err != nil:
		w.session = shareSession{}
	case !slices.ContainsFunc(w.session.held[:], func(held []delivery) bool { return len(held) > 0 }):
		return errNoRecords
	}
	return err
}
