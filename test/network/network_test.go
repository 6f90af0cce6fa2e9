//go:build integration && linux

package network

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/test/must"
)

var (
	only      = flag.String("faults", "", "run the faults whose names match this pattern on each backend; empty: a selection")
	alternate = flag.Bool("alternate", false, "divide the faults of -faults between the backends")
	hold      = flag.Duration("hold", 0, "keep each fault for at least this long, and then require progress again")
)

var everyFault = Faults(CutOff, Link, LargePackets, Loss, Port, Deaf, Mute, Inbound, Outbound, BrokerSyncs, Syncs)

// selection has the faults of the gate, by backend.
var selection = map[string][]Fault{
	"etcd-raft":      {{CutOff, true}, {Link, false}, {Port, false}, {Mute, false}, {BrokerSyncs, true}},
	"hashicorp-raft": {{Port, true}, {Link, true}, {LargePackets, false}, {Loss, false}, {Syncs, false}},
}

// While one node is half broken, every client writes, reads and commits on every partition, and the metadata can be
// changed. The node says that it is not ready, health names it, and it rejoins afterwards. Nothing is lost.
//
// The long run outlasts the timers that end a loglet and that replace a plugin.
//
//test:gate
//test:long -faults=. -alternate -hold=45s
//test:stress -faults=. -hold=45s /${BACKEND}
func TestHalfBrokenNode(t *testing.T) {
	needSite(t)
	for backend, faults := range selection {
		if *only != "" {
			faults = matching(backend)
		}
		for some := range slices.Chunk(faults, faultsPerCluster) {
			t.Run(backend, func(t *testing.T) {
				t.Parallel()
				newScene(t, backend).play(t, some)
			})
		}
	}
}

func needSite(t *testing.T) {
	t.Helper()
	if site == nil {
		t.Skipf("SKIPPED, and so not tested: faults of the network: %v", noSite)
	}
}

func onEachBackend(t *testing.T, test func(t *testing.T, backend string)) {
	needSite(t)
	for backend := range selection {
		t.Run(backend, func(t *testing.T) {
			t.Parallel()
			test(t, backend)
		})
	}
}

// matching returns a backend's faults under -faults. With -alternate, each backend still meets every kind: one at the
// controller, and the other elsewhere.
func matching(backend string) (faults []Fault) {
	pattern := regexp.MustCompile(*only)
	for i, f := range everyFault { // two of each kind
		turn := []string{"etcd-raft", "hashicorp-raft"}[(i+i/2)%2]
		if pattern.MatchString(f.String()) && (!*alternate || turn == backend) {
			faults = append(faults, f)
		}
	}
	return faults
}

// faultsPerCluster is small because a node waits twice as long to be trusted again after each relapse.
const faultsPerCluster = 5

func (s *scene) play(t *testing.T, faults []Fault) {
	for _, f := range faults {
		if !t.Run(f.String(), func(t *testing.T) { s.endure(t, f) }) {
			return // the next fault needs a healthy cluster
		}
	}
	s.finish(t)
}

// watchPlugins returns a function that checks that every node except the one given still has its present plugins.
func (s *scene) watchPlugins(t *testing.T, except *lab.Node) (check func()) {
	plugins := func() (all []int) {
		for _, n := range s.cluster.Nodes() {
			if n != except {
				pids, err := n.PluginPIDs()
				must.NoError(t, err)
				all = append(all, pids...)
			}
		}
		return slices.Sorted(slices.Values(all))
	}
	before := plugins()
	return func() {
		t.Helper()
		if now := plugins(); !slices.Equal(now, before) {
			t.Fatalf("the plugins %v have become %v", before, now)
		}
	}
}

// finish checks that nothing is lost.
func (s *scene) finish(t *testing.T) {
	ctx := within(t, time.Minute)
	must.NoError(t, s.each(func(a application) error { return a.finish(ctx) }))
	must.NoError(t, s.cluster.AwaitSameLogs(ctx, s.topics...))
}

// A scene is a cluster with applications.
type scene struct {
	lan          *LAN
	cluster      *lab.Cluster
	brokers      Brokers
	topics       []string // of all applications
	applications []running
	lastVictim   int
}

type running struct {
	plan
	application
}

const offsetsTopic = "__consumer_offsets"

func newScene(t *testing.T, backend string, changes ...func(*LAN, *lab.Options)) *scene {
	ctx := within(t, time.Minute)
	lan, err := site.NewLAN()
	must.NoError(t, err)
	t.Cleanup(func() { must.NoError(t, lan.Close()) })
	opts := lab.Options{Binary: binary, Dir: t.ArtifactDir(), Backend: backend, Nodes: Nodes, Hosts: lan.Hosts(), Kafka: map[string]any{
		"default.replication.factor": Nodes, "offsets.topic.num.partitions": Nodes, "group.initial.rebalance.delay.ms": 0,
	}}
	for _, change := range changes {
		change(lan, &opts)
	}
	c, err := lab.New(opts)
	must.NoError(t, err)
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(c.Logs(60))
		}
		must.NoError(t, c.Close())
	})
	must.NoError(t, lan.Start(ctx, c))
	s := &scene{lan: lan, cluster: c, brokers: c.Bootstrap()}
	mechanisms := []string{lab.ISR, backend}
	for _, library := range []struct {
		name  string
		start func(*testing.T, plan) application
	}{{"java", startJava}, {"librdkafka", startLibrdkafka}, {"franz-go", startFranz}} {
		p := newPlan(library.name, s.brokers, mechanisms)
		for i, topic := range p.topics {
			must.NoError(t, c.CreateTopic(ctx, c.Node(1), topic, Nodes, Nodes, map[string]*string{lab.ReplicationSetting: &mechanisms[i]}))
		}
		s.topics = append(s.topics, p.topics...)
		if a := library.start(t, p); a != nil {
			s.applications = append(s.applications, running{p, a})
		}
	}
	must.NoError(t, s.awaitProgress(ctx))
	s.awaitWhole(ctx, t)
	s.wantSpreadCoordinators(ctx, t)
	return s
}

func (s *scene) wantSpreadCoordinators(ctx context.Context, t *testing.T) {
	client, err := lab.Client(s.brokers...)
	must.NoError(t, err)
	defer client.Close()
	for _, a := range s.applications {
		coordinators := map[int32]bool{}
		for group := range a.groups() {
			found := kadm.NewClient(client).FindGroupCoordinators(ctx, group)
			must.NoError(t, found.Error())
			coordinators[found[group].NodeID] = true
		}
		if len(coordinators) != Nodes {
			t.Fatalf("the groups of %s have the coordinators %v, want every node", a.name, coordinators)
		}
	}
}

// each calls do for all applications at once.
func (s *scene) each(do func(application) error) error {
	errs := make([]error, len(s.applications))
	var all sync.WaitGroup
	for i, a := range s.applications {
		all.Go(func() {
			if err := do(a.application); err != nil {
				errs[i] = fmt.Errorf("%s: %w", a.name, err)
			}
		})
	}
	all.Wait()
	return errors.Join(errs...)
}

func (s *scene) awaitProgress(ctx context.Context) error {
	return s.each(func(a application) error { return a.awaitProgress(ctx) })
}

// awaitWhole waits until the cluster is healthy, and each node leads a partition of every topic.
func (s *scene) awaitWhole(ctx context.Context, t *testing.T) {
	t.Helper()
	must.NoError(t, s.cluster.AwaitWell(ctx))
	must.NoError(t, s.cluster.AwaitSettled(ctx, s.topics...))
	must.NoError(t, s.brokers.AwaitSpread(ctx, append(slices.Clone(s.topics), offsetsTopic)...))
	must.NoError(t, s.awaitHealth(ctx, "no cause", func(r report) bool { return r.Healthy && len(r.Causes) == 0 }))
	must.NoError(t, s.awaitProgress(ctx))
}

// slowest describes the slowest acknowledgements since the last call.
func (s *scene) slowest() string {
	var parts []string
	for _, a := range s.applications {
		for _, topic := range a.topics {
			parts = append(parts, fmt.Sprintf("%s %.1f s", topic, a.takeSlowest(topic).Seconds()))
		}
	}
	return strings.Join(parts, ", ")
}

// endure leaves a fault in place until it has seen everything that the cluster owes during it.
func (s *scene) endure(t *testing.T, f Fault) {
	ctx := within(t, 20*time.Second+*hold)
	controller, err := s.brokers.Controller(ctx)
	must.NoError(t, err)
	roles, created := f.Cast(controller, s.lastVictim), f.String()
	s.lastVictim = roles.Victim
	began := time.Now()
	step := func(what string, err error) {
		t.Helper()
		must.NoError(t, err)
		t.Logf("%s, after %.1f s: %s", time.Now().Format(time.TimeOnly), time.Since(began).Seconds(), what)
	}
	s.slowest()
	step(fmt.Sprintf("broken: %+v", roles), s.lan.Break(f.Kind, roles))
	step("created a topic", s.brokers.CreateTopic(ctx, created, 2, nil))
	step("progress", s.awaitProgress(ctx))
	// Either end of a link may be sidelined. On a busy machine, a broker cannot tell lost packets from a wait for the CPU.
	if f.Kind != Link && f.Kind != Loss {
		step("the victim is not ready", s.awaitNotReady(ctx, roles.Victim))
	}
	if f.Kind != Loss {
		step("health names the cause", s.awaitCause(ctx, f.Kind, roles))
	}
	must.NoError(t, sleep.OrError(ctx, time.Until(began.Add(*hold))))
	step("progress", s.awaitProgress(ctx))
	must.NoError(t, s.cluster.Node(roles.Witness).AwaitReady(ctx))
	t.Log("slowest acknowledgements:", s.slowest())

	ctx = within(t, time.Minute)
	step("mended", s.lan.Mend())
	step("the victim follows the metadata", s.brokers.AwaitTopic(ctx, roles.Victim, created))
	s.awaitWhole(ctx, t)
	step("whole; slowest acknowledgements: "+s.slowest(), nil)
}
