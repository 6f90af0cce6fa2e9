package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/cmd/lab/load"
	"github.com/quorate/quorate/consensus/consensustest/syncgate"
	"github.com/quorate/quorate/core/sleep"
)

var (
	backends = []string{"etcd-raft", "hashicorp-raft"}
	// mechanisms are the values of quorate.replication.
	mechanisms = append([]string{load.ISR}, backends...)
)

const (
	// shortTurn is enough for a median, or for a delay that is planted.
	shortTurn = 2 * time.Second
	frozenFor = 5 * time.Second
	slowSync  = 200 * time.Millisecond
	faultRate = 200 // records per second
)

// on returns the same cluster as a server whose topics a mechanism replicates.
func (s *server) on(mechanism string) *server {
	view := *s
	view.name, view.mechanism = mechanism, mechanism
	return &view
}

// onEach returns the cluster as one server for each mechanism. Their names end in suffix.
func (s *server) onEach(suffix string) (views []*server) {
	for _, m := range mechanisms {
		view := s.on(m)
		view.name += suffix
		views = append(views, view)
	}
	return views
}

// variant returns the name of a server that has a mechanism, or "".
func (s *server) variant() string {
	if s.mechanism == "" {
		return ""
	}
	return s.name
}

// topicRow returns the row of a mechanism's turns, without a reference.
func topicRow(mechanism, name string, f figure, turns []outcome) row {
	r := row{name: fmt.Sprintf("%s topic, %s: %s", mechanism, name, f.name), format: f.format, ours: f.values(turns), target: f.target}
	if at := slices.IndexFunc(turns, func(o outcome) bool { return o.fellBack != "" }); at >= 0 {
		r.name += " (fell back to in-sync replicas: " + turns[at].fellBack + ")"
	}
	return r
}

// besideISR returns a row for each backend that has outcomes.
func besideISR(name string, f figure, outcomes map[string][]outcome) (rows []row) {
	for _, backend := range backends {
		turns := outcomes[backend]
		if len(turns) == 0 {
			continue
		}
		r := topicRow(backend, name, f, turns)
		r.reference, r.theirs, r.baselines = load.ISR, f.values(outcomes[load.ISR]), map[string]samples{}
		for server, turns := range outcomes {
			if build, ok := strings.CutPrefix(server, backend+inBuild); ok {
				r.baselines[build] = f.values(turns)
			}
		}
		rows = append(rows, r)
	}
	return rows
}

// inBuild separates a backend from a baseline in the name of a server.
const inBuild = " in "

// onMechanisms runs the selected loads on one cluster, with a topic for each mechanism, and on the backends of baselines.
func (r *runner) onMechanisms(ctx context.Context, s *server, loads []scenario, baselines ...*server) (rows []row, err error) {
	c := &contest{runner: r, nodes: 3, servers: s.onEach("")}
	for _, b := range baselines {
		c.servers = append(c.servers, slices.DeleteFunc(b.onEach(inBuild+b.name), func(s *server) bool { return s.mechanism == load.ISR })...)
	}
	for _, l := range loads {
		if !r.loads.MatchString(l.name) {
			continue
		}
		outcomes, err := c.run(ctx, l)
		if err != nil {
			return rows, fmt.Errorf("%s: %w\n%s", l.name, err, s.cluster.Logs(20))
		}
		for _, f := range l.figures {
			rows = append(rows, besideISR(l.name, f, outcomes)...)
		}
	}
	return rows, nil
}

// consensusLoads compares the mechanisms in a healthy cluster.
func consensusLoads(ctx context.Context, r *runner) ([]row, error) {
	builds := &contest{runner: r, nodes: 3}
	defer builds.close()
	if err := builds.openBuilds(ctx); err != nil {
		return nil, err
	}
	full := fullSpeed
	full.noisy, full.figures = false, slices.Clone(full.figures) // six turns of three mechanisms would add minutes
	full.figures[0].target, full.figures[1].target = target{atLeast: 0.85}, target{atMost: 1.6}
	// Full speed comes first, because the topics of the other loads stay, and their idle plugins would count as its CPU.
	return r.onMechanisms(ctx, builds.servers[0], []scenario{full, medianAt(200), medianAt(5000)}, builds.servers[1:]...)
}

func medianAt(rate int) scenario {
	return scenario{
		name: fmt.Sprintf("%d records/s", rate), partitions: usualPartitions,
		run: connected(func(ctx context.Context, a *application) (outcome, error) {
			return a.paced(ctx, rate, rate*int(shortTurn/time.Second))
		}),
		figures: []figure{{"p50 latency", "%.1f ms", outcome.p50, target{atMost: 1.3}}},
	}
}

// consensusFollowers compares the mechanisms while a follower is in trouble. It leads nothing, not even the metadata log.
func consensusFollowers(ctx context.Context, r *runner) ([]row, error) {
	gate, err := syncgate.New()
	if err != nil {
		return nil, err
	}
	defer gate.Close()
	s, err := r.start(ctx, r.options(3))
	if err != nil {
		return nil, err
	}
	defer s.stop()
	follower, err := s.gateFollower(ctx, gate)
	if err != nil {
		return nil, err
	}
	return r.onMechanisms(ctx, s, []scenario{frozen(follower), slowDisk(gate)})
}

// gateFollower restarts a node behind the gate, and makes it the follower of all new topics.
func (s *server) gateFollower(ctx context.Context, gate *syncgate.Gate) (*lab.Node, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	controller, err := s.cluster.AwaitController(ctx)
	if err != nil {
		return nil, err
	}
	leader, follower := controller.Others()[0], controller.Others()[1]
	if err := errors.Join(follower.Stop(ctx), follower.StartBehind(gate), follower.AwaitReady(ctx)); err != nil {
		return nil, err
	}
	s.pids, s.replicas = brokers(s.cluster), []*lab.Node{leader, follower, controller}
	return follower, nil
}

func frozen(follower *lab.Node) scenario {
	return scenario{
		name: fmt.Sprintf("a follower is frozen for %.0f s", frozenFor.Seconds()), partitions: 1,
		run: connected(func(ctx context.Context, a *application) (outcome, error) {
			a.skipCPU = true // a broker that thaws may take its plugin for hung
			thaw, err := follower.Freeze()
			if err != nil {
				return outcome{}, err
			}
			thawed := make(chan error, 1)
			go func() { thawed <- errors.Join(sleep.OrError(ctx, frozenFor), thaw()) }()
			o, err := a.paced(ctx, faultRate, faultRate*int(frozenFor/time.Second)+faultRate/2) // and half a second of its return
			return o, errors.Join(err, <-thawed)
		}),
		figures: []figure{{"slowest acknowledgement", "%.0f ms", outcome.slowestAck, target{atMost: 0.05}}},
	}
}

func slowDisk(gate *syncgate.Gate) scenario {
	return scenario{
		name: fmt.Sprintf("a follower's syncs take %d ms", slowSync.Milliseconds()), partitions: 1,
		run: connected(func(ctx context.Context, a *application) (outcome, error) {
			if err := gate.Ready(); err != nil {
				return outcome{}, fmt.Errorf("this system does not allow delaying syncs: %w", err)
			}
			gate.Delay(slowSync)
			defer gate.Delay(0)
			return a.paced(ctx, faultRate, faultRate*int(shortTurn/time.Second))
		}),
		figures: []figure{{"p99 latency", "%.1f ms", outcome.p99, target{atMost: 0.1}}},
	}
}

// consensusLeader compares the mechanisms when a node is killed that leads both the partition and the metadata log. The
// backend that replicates the topic also keeps the metadata, in both turns.
func consensusLeader(ctx context.Context, r *runner) (rows []row, err error) {
	gap := figure{"time without an acknowledgement", "%.2f s", func(o outcome) float64 { return o.Took.Seconds() }, target{atMost: 1.5}}
	for _, backend := range backends {
		outcomes, err := r.killControllers(ctx, backend)
		if err != nil {
			return rows, fmt.Errorf("%s: %w", backend, err)
		}
		rows = append(rows, besideISR("kill -9 of the leader", gap, outcomes)...)
	}
	return rows, nil
}

// killControllers returns outcomes whose duration is the outage.
func (r *runner) killControllers(ctx context.Context, backend string) (map[string][]outcome, error) {
	opts := r.options(3)
	opts.Backend = backend
	s, err := r.start(ctx, opts)
	if err != nil {
		return nil, err
	}
	defer s.stop()
	outcomes := map[string][]outcome{}
	return outcomes, inTurns(ctx, r.rounds+1, []*server{s.on(load.ISR), s.on(backend)}, func(s *server) error {
		ctx, cancel := context.WithTimeout(ctx, patience)
		defer cancel()
		controller, err := s.cluster.AwaitController(ctx)
		if err != nil {
			return err
		}
		s.replicas = append([]*lab.Node{controller}, controller.Others()...)
		t, err := s.newTopic(ctx, 1)
		if err != nil {
			return err
		}
		o, err := t.watched(ctx, func() (o outcome, err error) {
			var wasController bool
			o.Took, wasController, err = killLeader(ctx, s.cluster, t.name)
			fmt.Fprintf(r.log, "failover of a topic on %s: %.2f s; the leader was the controller: %v\n", s.name, o.Took.Seconds(), wasController)
			return o, err
		})
		if err != nil {
			return fmt.Errorf("%w\n%s", err, s.cluster.Logs(20))
		}
		outcomes[s.name] = append(outcomes[s.name], o)
		return t.delete(ctx)
	})
}
