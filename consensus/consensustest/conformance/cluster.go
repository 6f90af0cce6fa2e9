package conformance

import (
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"sync"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensustest/ports"
)

// cluster owns the replicas of one case, with their directories, ports and links.
type cluster struct {
	t     *trial
	front Front
	id    string
	dir   string

	described consensus.Description
	topics    []consensus.GroupID // the groups that were opened at run time

	// A case may change these. They apply to replicas that start afterwards.
	tuning  consensus.GroupTuning
	timing  consensus.Timing
	lease   time.Duration       // the hosts' lease; 0 means an hour
	extra   []consensus.GroupID // groups besides the metadata
	strange bool                // every message to the replicas has unknown fields

	groupless bool // replicas start without any group, as a broker's process for topics does

	links    *network // nil without proxies
	ports    []*ports.Set
	cleanups []func()
	exits    exits

	mu              sync.Mutex
	nodes           []*node // only the case's goroutine appends; other goroutines call allNodes
	largestSnapshot int     // in bytes
}

func newCluster(t *trial, front Front, dir string) *cluster {
	return &cluster{
		t: t, front: front, id: fmt.Sprintf("kit-%016x", rand.Uint64()), dir: dir,
		tuning: consensus.GroupTuning{RetainEntries: 4}, timing: t.opts.Timing,
	}
}

// form prepares the replicas and links that c needs, without starting them.
func (cl *cluster) form(c Case) {
	if c.Links {
		_, processes := cl.front.(commander)
		cl.links = newNetwork(processes && runtime.GOOS == "linux" && !cl.described.OnStore(), cl.pids, cl.t.timeline)
	}
	if cl.described.OnStore() {
		cl.formOnStore(c)
	}
	cl.groupless = c.Topics
	cl.addNodes(c.Nodes)
}

// release frees the links, mounts, watches and ports once all replicas have stopped.
func (cl *cluster) release() {
	if cl.links != nil {
		cl.links.close()
	}
	for _, cleanup := range cl.cleanups {
		cleanup()
	}
	for _, p := range cl.ports {
		cl.t.checkMachine(p.Release())
	}
}

// addNodes makes room for more replicas.
func (cl *cluster) addNodes(count int) {
	for range count {
		id := uint64(len(cl.nodes) + 1)
		n := &node{t: cl.t, cluster: cl, id: id, dir: filepath.Join(cl.dir, fmt.Sprintf("replica-%d", id)), listen: cl.freePort(), state: newMachine(), moved: make(chan struct{})}
		n.options = cl.t.opts.Backend
		cl.t.must(os.MkdirAll(n.dir, 0o700))
		cl.mu.Lock()
		cl.nodes = append(cl.nodes, n)
		cl.mu.Unlock()
		if cl.links != nil && cl.described.OnStore() {
			cl.linkToStore(n)
		}
	}
	if cl.links != nil && !cl.described.OnStore() {
		cl.t.must(cl.links.connect(cl.nodes))
	}
}

// freePort reserves a port for as long as the cluster exists, even while its replica is down.
func (cl *cluster) freePort() string {
	reserved, err := ports.Reserve(1)
	cl.t.must(err)
	cl.ports = append(cl.ports, reserved)
	return net.JoinHostPort("127.0.0.1", strconv.Itoa(reserved.Numbers[0]))
}

// advertised returns the address that n's peers dial.
func (cl *cluster) advertised(n *node) string {
	if cl.links != nil {
		return cl.links.address(n, n)
	}
	return n.listen
}

// groups returns the groups that n opens; all have the same members. A joining replica
// is given no members.
func (cl *cluster) groups(n *node, mode consensus.OpenMode) []consensus.GroupSpec {
	if cl.groupless {
		return nil
	}
	spec := consensus.GroupSpec{ID: consensus.Metadata, Name: "metadata", Mode: mode, Tuning: cl.tuning}
	for _, m := range cl.nodes {
		if !m.joined && !n.joined {
			spec.Members = append(spec.Members, cl.member(n, m, consensus.Voter))
		}
	}
	specs := []consensus.GroupSpec{spec}
	for _, id := range cl.extra {
		spec.ID, spec.Name = id, fmt.Sprintf("group-%d", id)
		specs = append(specs, spec)
	}
	return specs
}

// member returns m as n sees it.
func (cl *cluster) member(n, m *node, role consensus.MemberRole) consensus.Member {
	address := m.listen
	if cl.links != nil {
		address = cl.links.address(n, m)
	}
	return consensus.Member{ReplicaID: m.id, BrokerID: int32(m.id), Address: address, Role: role}
}

// startAll starts all replicas at once.
func (cl *cluster) startAll(mode consensus.OpenMode) {
	var starting sync.WaitGroup
	errs := make([]error, len(cl.nodes))
	for i, n := range cl.nodes {
		starting.Go(func() { errs[i] = n.tryStart(mode) })
	}
	starting.Wait()
	for i, err := range errs {
		cl.nodes[i].mustHaveStarted(err)
	}
}

func (cl *cluster) stopAll() {
	var stopping sync.WaitGroup
	for _, n := range cl.nodes {
		stopping.Go(n.shutDown)
	}
	stopping.Wait()
}

// killAll kills all replicas at the same time.
func (cl *cluster) killAll() {
	var dying sync.WaitGroup
	for _, n := range cl.nodes {
		dying.Go(n.kill)
	}
	dying.Wait()
}

// allNodes returns the nodes. Any goroutine may call it.
func (cl *cluster) allNodes() []*node {
	cl.mu.Lock()
	defer cl.mu.Unlock()
	return cl.nodes
}

func (cl *cluster) others(not ...*node) []*node {
	var others []*node
next:
	for _, n := range cl.nodes {
		for _, x := range not {
			if n == x {
				continue next
			}
		}
		others = append(others, n)
	}
	return others
}

func (cl *cluster) pids() map[uint64]int {
	pids := map[uint64]int{}
	for _, n := range cl.allNodes() {
		if p := n.process(); p != nil {
			pids[n.id] = p.PID()
		}
	}
	return pids
}
