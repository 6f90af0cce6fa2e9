package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/cmd/lab/verifiableload"
)

var (
	backends = []string{"etcd-raft", "hashicorp-raft"}
	// mechanisms are the values of quorate.replication.
	mechanisms = append([]string{verifiableload.ISR}, backends...)
)

// shortTurn is enough for a median.
const shortTurn = 2 * time.Second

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

// besideISR returns a row for each backend that has outcomes, and one for in-sync replicas if there are baselines.
func besideISR(name string, f figure, outcomes map[string][]outcome) (rows []row) {
	for _, backend := range backends {
		turns := outcomes[backend]
		if len(turns) == 0 {
			continue
		}
		r := topicRow(backend, name, f, turns)
		r.reference, r.theirs, r.baselines = verifiableload.ISR, f.values(outcomes[verifiableload.ISR]), inBaselines(backend, f, outcomes)
		rows = append(rows, r)
	}
	if baselines := inBaselines(verifiableload.ISR, f, outcomes); len(baselines) > 0 {
		r := topicRow(verifiableload.ISR, name, f, outcomes[verifiableload.ISR])
		r.baselines, r.target = baselines, target{}
		rows = append(rows, r)
	}
	return rows
}

// inBaselines returns a mechanism's values in each of the other builds.
func inBaselines(mechanism string, f figure, outcomes map[string][]outcome) map[string]samples {
	values := map[string]samples{}
	for server, turns := range outcomes {
		if build, ok := strings.CutPrefix(server, mechanism+inBuild); ok {
			values[build] = f.values(turns)
		}
	}
	return values
}

// inBuild separates a mechanism from a baseline in the name of a server.
const inBuild = " in "

// onMechanisms runs the selected loads on one cluster and on baselines, with a topic for each mechanism.
func (r *runner) onMechanisms(ctx context.Context, s *server, loads []scenario, baselines ...*server) (rows []row, err error) {
	c := &contest{runner: r, nodes: 3, servers: s.onEach("")}
	for _, b := range baselines {
		c.servers = append(c.servers, b.onEach(inBuild+b.name)...)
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
	loads := []scenario{full, besideBulk, medianAt(200), medianAt(1000), medianAt(5000)}
	return r.onMechanisms(ctx, builds.servers[0], loads, builds.servers[1:]...)
}

func medianAt(rate int) scenario {
	return scenario{
		name: fmt.Sprintf("%d records/s", rate), partitions: usualPartitions,
		run: connected(func(ctx context.Context, a *application) (outcome, error) {
			return a.paced(ctx, rate, rate*int(shortTurn/time.Second))
		}),
		figures: []figure{
			{"p50 latency", "%.2f ms", outcome.p50, target{atMost: 1.3}},
			{"p99 latency", "%.1f ms", outcome.p99, target{}},
			{"CPU", "%.0f %% of a core", outcome.cpuPercent, target{}},
		},
	}
}
