package compare

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/cmd/lab/verifiableload"
)

const (
	// impairedFor is how long a client may go without acknowledgements before the result is "never".
	impairedFor = 20 * time.Second
	// impairedCalm is how long acknowledgements must have flowed for an outage to be over. It exceeds the time in which
	// brokers notice a bad link, because their reaction may be what interrupts the client.
	impairedCalm = 3 * time.Second
	// impairedRate, in records a second, is low enough for impairedAtOnce clusters to run side by side.
	impairedRate   = 50
	impairedAtOnce = 3
)

// impairment leaves the leader of a partition running, but unable to do all of its job.
type impairment struct {
	key, name    string
	short        string // its name in the answer
	onController bool   // the leader is also the controller
	isolates     bool   // it stands for the loss of the node's network, which would take a store away too
	// cannot returns why this system cannot cause it. It may be nil.
	cannot func(leader *lab.Node) error
	cause  func(c *lab.Cluster, leader, controller *lab.Node) error
}

// impairmentPrefix begins the keys of their measures.
const impairmentPrefix = "half_"

var impairments = []impairment{
	{key: "half_cut", name: "the leader is cut off from the other nodes", short: "an isolated leader", isolates: true, cause: func(c *lab.Cluster, leader, _ *lab.Node) error {
		return c.Isolate(leader.ID, lab.Frozen)
	}},
	{key: "half_oneway", name: "what the leader sends to one follower is lost", short: "a one-way link", cause: func(c *lab.Cluster, leader, controller *lab.Node) error {
		others := leader.Others()
		at := slices.IndexFunc(others, func(n *lab.Node) bool { return n != controller })
		return c.Cut(leader.ID, others[at].ID, lab.Frozen)
	}},
	{key: "half_port", name: "the controller leads, and its cluster port is blocked", short: "a blocked cluster port", onController: true, cause: func(c *lab.Cluster, leader, _ *lab.Node) error {
		c.BlockPort(leader.ID)
		return nil
	}},
	{key: "half_disk", name: "the leader's disk hangs", short: "a hanging disk", cannot: (*lab.Node).CanHangDisk, cause: func(_ *lab.Cluster, leader, _ *lab.Node) error {
		return leader.HangDisk()
	}},
}

func halfBrokenMeasures() (all []Measure) {
	for _, i := range impairments {
		all = append(all, Measure{
			Key: i.key, Topic: halfBroken, Label: "outage: " + i.name, Unit: "s",
			Name: "outage with " + i.short, Better: "recovering sooner from " + i.short, absolute: true, least: 0.5, step: retry,
		})
	}
	return all
}

// repeatsHalfBroken reports whether every round tries the impairments. Otherwise they are tried once, before the rounds:
// timers set their outages, so they take long and vary little.
func (c Config) repeatsHalfBroken() bool { return c.Full || len(c.Only) > 0 }

// measureHalfBroken tries every impairment on each backend that carries topics, and on in-sync replicas.
func (r *run) measureHalfBroken(ctx context.Context, round int) error {
	visits := slices.DeleteFunc(turnsOf(r.result.Contenders, round), func(v visit) bool {
		return r.result.broken(v.contender) || !v.again && !hasRecords(r.result.Contenders, v)
	})
	for batch := range slices.Chunk(visits, impairedAtOnce) {
		r.progress.step(time.Now(), "half-broken nodes")
		folder := filepath.Join(r.folder.Dir, fmt.Sprintf("%d-half-broken", round))
		parts := make([]*run, len(batch)) // a run is not safe for concurrent use
		var running sync.WaitGroup
		for n, v := range batch {
			parts[n] = &run{cfg: r.cfg, folder: r.folder, result: &Result{Contenders: r.result.Contenders}}
			v.folder = filepath.Join(folder, fmt.Sprint(n))
			running.Go(func() { parts[n].tryImpairments(ctx, v) })
		}
		running.Wait()
		if err := errors.Join(ctx.Err(), os.RemoveAll(folder)); err != nil {
			return err
		}
		for _, part := range parts {
			r.result.Samples, r.result.Faults = append(r.result.Samples, part.samples...), append(r.result.Faults, part.result.Faults...)
			r.result.Omissions, r.result.Fallbacks = append(r.result.Omissions, part.omissions...), append(r.result.Fallbacks, part.fallbacks...)
		}
	}
	return nil
}

// tryImpairments causes one impairment after the other. A cluster that fails in one is replaced for the next.
func (r *run) tryImpairments(ctx context.Context, v visit) {
	for left := impairments; len(left) > 0 && ctx.Err() == nil; {
		done, err := r.impairCluster(ctx, v, left)
		if left = left[done:]; err != nil && len(left) > 0 {
			r.omissions = append(r.omissions, v.failure(left[0].key, err))
			left = left[1:]
		}
	}
}

// impairCluster tries impairments on a new cluster, and returns how many it has dealt with.
func (r *run) impairCluster(ctx context.Context, v visit, list []impairment) (done int, err error) {
	b, options := r.newTestbed(v, list[0].key)
	options.Proxies, options.Gated = true, true
	if b.cluster, err = newCluster(options); err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, b.close(), os.RemoveAll(options.Dir)) }()
	starting, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	if err := startNearFirst(starting, b.cluster); err != nil {
		return 0, fmt.Errorf("start three brokers: %w", err)
	}
	if b.client, err = lab.Client(b.cluster.Bootstrap()...); err != nil {
		return 0, err
	}
	for n, i := range list {
		if err := b.impair(ctx, i); err != nil {
			return n, err
		}
	}
	return len(list), nil
}

// impair notes what a producer sees while an impairment lasts, and then ends it.
func (b *testbed) impair(ctx context.Context, i impairment) error {
	if i.isolates && b.run.result.Contenders[b.visit.contender].onStore() {
		b.run.omissions = append(b.run.omissions, b.visit.remark(i.key, keepsStore))
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 2*stepTimeout)
	defer cancel()
	leader, err := b.placeLeader(ctx, i)
	if err != nil {
		return err
	}
	if i.cannot != nil {
		if why := i.cannot(leader); why != nil {
			b.run.omissions = append(b.run.omissions, b.visit.remark(i.key, why.Error()))
			return nil
		}
	}
	return b.watched(ctx, i.key, []string{i.key}, func() error {
		return b.run.whileLoaded(ctx, b.visit, b.cluster, i.key, impairedRate, func(ctx context.Context, l *verifiableload.Load) error {
			l.Mark()
			if err := i.cause(b.cluster, leader, b.controller); err != nil {
				return err
			}
			gap, steady := l.AwaitSteady(ctx, impairedCalm, impairedFor)
			leader.MendDisk()
			if err := errors.Join(ctx.Err(), b.cluster.Heal()); err != nil {
				return err
			}
			s := Sample{Measure: b.visit.key(i.key), Contender: b.visit.contender, Again: b.visit.again, Round: b.visit.round, Value: gap.Seconds()}
			if !steady {
				s.Value, s.Never = impairedFor.Seconds(), true
			}
			b.run.samples = append(b.run.samples, s)
			return nil
		})
	})
}

// placeLeader waits until all nodes are well, creates the impairment's topic, and returns its leader.
func (b *testbed) placeLeader(ctx context.Context, i impairment) (leader *lab.Node, err error) {
	if err := b.cluster.AwaitWell(ctx); err != nil {
		return nil, err
	}
	if b.controller, err = b.cluster.AwaitController(ctx); err != nil {
		return nil, err
	}
	preferred := b.controller
	if !i.onController {
		preferred = b.controller.Others()[0]
	}
	if err := b.cluster.CreateTopicOn(ctx, i.key, 1, append([]*lab.Node{preferred}, preferred.Others()...)...); err != nil {
		return nil, err
	}
	if leader, err = b.leader(ctx, i.key, preferred); err == nil && i.onController && leader != preferred {
		err = errors.New("it did not let the controller lead the partition")
	}
	return leader, err
}
