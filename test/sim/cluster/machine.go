package cluster

import (
	"context"
	"fmt"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/cmd/quorate/node"
	"github.com/quorate/quorate/configs"
	"github.com/quorate/quorate/core"
)

// restartDelay is how long a machine takes to restart a broker that has exited.
const restartDelay = 50 * time.Millisecond

// machine is a host that keeps one broker running, as a service manager does.
type machine struct {
	c        *cluster
	host     int
	cfg      configs.Config
	drive    *drive
	metadata *delayedLog

	down      period // the broker is not restarted until this period ends
	powerLost atomic.Bool
	recovered atomic.Bool             // the latest process has replayed its commit log
	process   atomic.Pointer[process] // the latest one
}

// process is one run of a broker.
type process struct {
	terminate func() // like SIGTERM
	kill      func() // like SIGKILL
}

func newMachine(c *cluster, host int) *machine {
	cfg := configs.Dev()
	cfg.Node.ID, cfg.Node.DataDir = int32(host), dataDir
	clients, peers := address(host, clientPort).String(), address(host, clusterPort).String()
	cfg.Listeners[0].Bind, cfg.Listeners[0].Advertise = clients, clients
	cfg.Cluster.Bind, cfg.Cluster.Advertise, cfg.Cluster.Peers = peers, peers, map[int32]string{}
	for id := 1; id <= brokers; id++ {
		cfg.Cluster.Peers[int32(id)] = address(id, clusterPort).String()
	}
	maps.Copy(cfg.Kafka, c.plan.settings)
	return &machine{
		c: c, host: host, cfg: cfg, drive: newDrive(),
		metadata: &delayedLog{Fake: c.quorum.Replica(uint64(host)), seed: c.seed, auditor: c.auditor},
	}
}

func (m *machine) String() string { return fmt.Sprintf("broker %d", m.host) }

// run restarts the broker until ctx ends.
func (m *machine) run(ctx context.Context) {
	r := m.c.seed.stream(m.String())
	for sleep(ctx, m.down.left()+between(r, restartDelay/2, restartDelay)) {
		if m.down.left() > 0 {
			continue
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
			if !m.drive.failed.Load() {
				m.c.history.violate(brokersStayUp, anyPartition, "%v exited although its disk works: %v", m, err)
			}
		}
	}
}

// runBroker runs one process. Goroutines cannot be killed, so a killed process loses its
// network, disk, metadata and log output at once, and then winds down unobserved.
func (m *machine) runBroker(ctx context.Context) error {
	alive, die := context.WithCancel(context.WithoutCancel(ctx))
	running, terminate := context.WithCancel(alive)
	sockets := &sockets{net: m.c.net, host: m.host}
	var killed atomic.Bool
	kill := sync.OnceFunc(func() {
		killed.Store(true)
		m.drive.Cut()
		m.metadata.SetDown(true)
		sockets.close()
		die()
	})
	m.metadata.SetDown(false)
	m.process.Store(&process{terminate, kill})
	defer kill()
	defer context.AfterFunc(ctx, kill)()

	opts := node.Options{
		Listen: sockets.listen, Dial: sockets.dial, FS: m.drive.mount(alive, m.c.seed, m.host),
		Ready: func() { m.recovered.Store(true) },
	}
	n, err := node.New(m.cfg, opts, m.c.trace.logger(m.String(), &killed))
	if err != nil {
		return err
	}
	if err := n.RunBroker(running, core.MetadataLog{Client: m.metadata, ReplicaID: m.metadata.ID()}); !killed.Load() {
		return err
	}
	return nil
}

func (m *machine) stop(d time.Duration) {
	m.down.extend(d)
	m.process.Load().terminate()
}

func (m *machine) kill(d time.Duration) {
	m.down.extend(d)
	m.process.Load().kill()
}

// cutPower differs from kill in that peers hear nothing, and unsynced sectors may be lost.
func (m *machine) cutPower(d time.Duration) {
	m.isolate(d)
	m.cutOffClients(d)
	m.powerLost.Store(true)
	m.kill(d)
}

func (m *machine) isolate(d time.Duration) {
	for peer := 1; peer <= brokers; peer++ {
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
