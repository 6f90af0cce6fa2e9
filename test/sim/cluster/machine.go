package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/watched"
	"github.com/quorate/quorate/core/broker"
	"github.com/quorate/quorate/core/cluster/backendswitch"
	"github.com/quorate/quorate/core/cluster/membership"
	"github.com/quorate/quorate/core/cluster/stalediskguard"
	"github.com/quorate/quorate/core/node"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/test/sim/shim"
)

// restartDelay is how long a machine takes to restart a broker that has exited.
const restartDelay = 50 * time.Millisecond

// machine is a host that keeps one broker running, as a service manager does.
type machine struct {
	c      *cluster
	host   int
	cfg    configs.Config
	drive  *drive
	stored *generations
	groups *groupStore
	site   *site // nil outside the series of Histories

	pluginSyncs syncFaults
	snag        atomic.Pointer[shim.Snag] // the latest one; it also catches the next process

	down           period      // the broker is not restarted until this period ends
	lagging        period      // its plugins deliver no metadata
	logletsLagging period      // they deliver no entries of loglets
	disturbed      period      // a fault may get the broker fenced
	skipsImages    atomic.Bool // after lagging, it does not get the first entry by itself
	powerLost      atomic.Bool
	held           atomic.Bool // the operator keeps the broker from starting
	busy           atomic.Bool // a process runs, or is winding down
	spoiled        atomic.Bool // a mishap has struck its disk
	foundDamage    atomic.Bool
	fault          error                   // why the next process must give up its replica
	doomed         atomic.Bool             // its disk is replaced before the next start
	recovered      atomic.Bool             // the latest process has replayed its commit log
	process        atomic.Pointer[process] // the latest one
}

// process is one run of a broker, with its plugins.
type process struct {
	*shim.Process
	m         *machine
	replicaID uint64
	founding  string
	carriers  ailments        // of all its plugins for topics
	alive     context.Context // ends when it is killed
	terminate func()          // like SIGTERM
	kill      func()          // like SIGKILL
	unsaved   atomic.Bool     // its last Save failed
	knowsTime atomic.Bool     // it has learned the cluster's time
	wish      watched.Value[*backendswitch.Wish]
	metadata  atomic.Pointer[witness] // nil while it starts
}

func newMachine(c *cluster, host int) *machine {
	cfg := configs.Dev()
	cfg.Node.ID, cfg.Node.DataDir = int32(host), dataDir
	clients, peers := address(host, clientPort).String(), address(host, clusterPort).String()
	cfg.Listeners[0].Bind, cfg.Listeners[0].Advertise = clients, clients
	cfg.Cluster.Bind, cfg.Cluster.Advertise, cfg.Cluster.Peers = peers, peers, map[int32]string{}
	for id := 1; id <= c.plan.founders; id++ {
		cfg.Cluster.Peers[int32(id)] = address(id, clusterPort).String()
	}
	cfg.Consensus.Peer.Advertise = address(host, peerPort).String()
	if host == guestHost {
		cfg.Consensus.Role = c.plan.guest
	}
	delete(cfg.Kafka, "disk.min.free.bytes") // a cluster has the automatic floor
	maps.Copy(cfg.Kafka, c.plan.settings)
	m := &machine{c: c, host: host, cfg: cfg, drive: newDrive(), stored: &generations{host: host, wished: c.plan.backends[0]}, groups: newGroupStore()}
	m.held.Store(c.plan.mishap != nil && host != guestHost)
	return m
}

func (m *machine) String() string { return fmt.Sprintf("broker %d", m.host) }

// run restarts the broker until ctx ends.
func (m *machine) run(ctx context.Context) {
	r := m.c.seed.stream(m.String())
	for sleep.For(ctx, m.down.left()+between(r, restartDelay/2, restartDelay)) {
		if m.down.left() > 0 || m.held.Load() {
			continue
		}
		if m.doomed.Swap(false) {
			m.replaceDisk(ctx)
		}
		m.recovered.Store(false)
		if m.powerLost.Swap(false) {
			m.drive.Crash(seed(r.Uint64()).stream("crash"))
		}
		m.drive.Kill() // accept writes again
		m.drive.failed.Store(false)
		m.c.trace.add(m.String(), anyPartition, "starts")
		if err := m.runBroker(ctx); err != nil {
			m.c.trace.add(m.String(), anyPartition, "exits: %v", err)
			m.exited(err)
		}
	}
}

func (m *machine) exited(err error) {
	again, restarts := errors.AsType[*stalediskguard.RestartError](err)
	switch excused := m.spoiled.Load() || m.c.history.excused.Load(); {
	case excused && restarts:
		m.fault = again.Fault
	case excused && errors.Is(err, membership.ErrRemoved) && m.c.plan.mishap.is(mayBeRemoved):
		clear(m.stored.directories) // the operator moves the metadata log out, as the node's message says
		m.down.extend(time.Second)
	case excused && (errors.Is(err, stalediskguard.ErrRefused) || m.c.plan.mishap.is(mayExit)):
		m.down.extend(time.Second)
	case !m.drive.failed.Load():
		m.down.extend(time.Second)
		m.c.history.violate(brokersStayUp, anyPartition, "%v exited although its disk works: %v", m, err)
	}
}

// runBroker runs one process. Goroutines cannot be killed, so a killed process loses its
// network, disk, plugins and log output at once, and then winds down unobserved.
func (m *machine) runBroker(ctx context.Context) error {
	m.busy.Store(true)
	defer m.busy.Store(false)
	alive, die := context.WithCancel(context.WithoutCancel(ctx))
	running, terminate := context.WithCancel(alive)
	p := &process{Process: shim.NewProcess(ctx, m.String()), m: m, alive: alive, terminate: terminate}
	sockets := &sockets{net: m.c.net, host: m.host}
	var killed atomic.Bool
	p.kill = sync.OnceFunc(func() {
		killed.Store(true)
		p.Resume()
		p.Free()
		m.drive.Cut()
		die()
		m.c.quorum.orphan(p)
		sockets.close()
	})
	p.Catch(m.snag.Load())
	p.reload()
	m.process.Store(p)
	defer p.kill()
	defer context.AfterFunc(ctx, p.kill)()

	opts := node.Options{
		Listen: sockets.listen, Dial: sockets.dial, Near: 3 * wireLatency, FS: m.drive.mount(alive, m.c.seed, m.host, m.c.plan.crawl),
		Ready: func() { m.recovered.Store(true) }, Loglets: m.c.plan.moves.limits, Sources: m.c.origin.sources(m), Bucket: p.store(),
		WallClock: m.wallClock,
	}
	if m.c.plan.situation != nil {
		opts.Near = time.Hour // without early fetches, a small backlog takes long to copy
	}
	log := m.c.trace.logger(m.String(), &killed, func(message string) {
		m.checkLogged(message)
		p.checkTimeIsKnown(message)
	})
	n, err := node.New(m.configFile(), opts, log)
	if err != nil {
		return err
	}
	if err := p.takePart(running, n, log); !killed.Load() {
		return err
	}
	return nil
}

// takePart finds the disk's place in the cluster, and runs the broker there.
func (p *process) takePart(ctx context.Context, n *node.Node, log *slog.Logger) error {
	local := nodeDir{p}.local(p.m.fault)
	p.m.fault = nil
	keeper, err := n.Enter(ctx, nodeDir{p}, local)
	if err != nil && ctx.Err() != nil {
		return nil // it was told to stop
	}
	if err != nil {
		return err
	}
	defer keeper.Close(ctx)
	p.replicaID, p.founding = p.m.stored.replicaID, p.m.stored.incarnation
	err = p.serve(ctx, n, keeper, log)
	if again := keeper.Again(err); again != nil {
		return again
	}
	return err
}

// checkLogged notices a member that has given up. The cluster would recover, and so hide the cause.
func (m *machine) checkLogged(message string) {
	if m.site == nil { // a store that has gone back does give replicas different logs
		m.checkAlarm(message)
	}
	if strings.HasPrefix(message, "records are damaged") {
		m.foundDamage.Store(true)
	}
	if strings.HasPrefix(message, "cannot apply a loglet") && !m.drive.failed.Load() && !m.spoiled.Load() {
		m.c.history.violate(membersKeepApplying, anyPartition, "%v cannot apply a loglet although its disk works", m)
	}
}

// serve runs the broker and its metadata log, which stops last.
func (p *process) serve(ctx context.Context, n *node.Node, keeper *stalediskguard.Keeper, log *slog.Logger) error {
	state, joinState := p.m.stored.load()
	var current backendswitch.Backend
	if joinState != observing {
		mode := consensus.OpenRecover
		if joinState == joining {
			mode = consensus.OpenJoin
		}
		var err error
		if current, err = p.Launch(p.alive, state.Current, mode); err != nil {
			return err
		}
	}
	metadata := backendswitch.New(backendswitch.Config{
		BrokerID: int32(p.m.host), ReplicaID: p.replicaID, Node: p, State: state, Current: current,
		PrepareTimeout: prepareTimeout, FreezeTimeout: freezeTimeout, RetryPause: retryPause,
	}, log)
	w := &witness{Client: metadata, chain: metadata, m: p.m}
	p.metadata.Store(w)
	replica := broker.MetadataLog{Client: w, Chain: metadata, ReplicaID: p.replicaID, Topics: topicNode{p}, Identity: keeper, Incarnation: p.founding}
	if !p.m.c.auditor.follows(p) {
		replica.Client = metadata
	}
	if joinState != joined {
		replica.Settled = func() error { return p.record(func() { p.m.stored.joinState = joined }) }
	}
	if joinState == observing {
		replica.Observer, w.late = p.observe(metadata), true
	}

	supervised, stop := context.WithCancel(p.alive)
	defer stop()
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return metadata.Run(supervised) })
	g.Go(func() error {
		defer stop()
		if current != nil {
			if err := keeper.CheckLog(ctx, metadata); err != nil {
				return err
			}
		}
		if p.m.site != nil {
			return p.m.site.runBroker(ctx, p, n, replica)
		}
		return n.RunBroker(ctx, replica)
	})
	return g.Wait()
}

func (m *machine) stop(d time.Duration) {
	m.down.extend(d)
	m.process.Load().terminate()
}

func (m *machine) kill(d time.Duration) {
	m.down.extend(d)
	m.process.Load().kill()
}

// pause stops the broker and its plugins, but not the kernel: connections stay open.
func (m *machine) pause(d time.Duration) { m.process.Load().Pause(d) }

// cutPower differs from kill in that peers hear nothing, and unsynced sectors may be lost.
func (m *machine) cutPower(d time.Duration) {
	m.isolate(d)
	m.cutOffClients(d)
	m.powerLost.Store(true)
	m.kill(d)
}

func (m *machine) cutAllPower(d time.Duration) {
	m.cutPower(d)
	for _, other := range m.c.all() {
		other.cutPower(d / 4)
	}
}

func (m *machine) isolate(d time.Duration) {
	for peer := 1; peer <= guestHost; peer++ {
		if peer != m.host {
			m.c.net.cut[m.host][peer].extend(d)
			m.c.net.cut[peer][m.host].extend(d)
		}
	}
}

func (m *machine) cutOffClients(d time.Duration) {
	m.c.net.cut[m.host][clientHost].extend(d)
	m.c.net.cut[clientHost][m.host].extend(d)
}
