package conformance

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensuspb"
	"github.com/quorate/quorate/consensus/sdk/faults"
)

// samplePeriod is how often a replica is asked for its term.
const samplePeriod = 50 * time.Millisecond

// startPatience is the minimum startup timeout, regardless of Options.Patience. A busy machine is not the backend's
// fault.
const startPatience = 30 * time.Second

// node is one replica and its mini-host, which applies delivered entries as a broker would and keeps no state across
// restarts.
type node struct {
	t       *trial
	cluster *cluster
	id      uint64
	dir     string
	listen  string // its real peer address
	lives   int
	options json.RawMessage // the backend's; on a store, they may name this replica's proxies

	front     Front              // set if it runs a different version from the others
	tls       *consensus.PeerTLS // overrides Options.PeerTLS
	plaintext bool               // it runs without TLS
	faults    string             // fault injection directory, if enabled
	gated     bool               // its syncs can be held back
	impatient bool               // it does not wait for its store when it starts
	joined    bool               // not an initial member
	removed   bool               // no longer a member
	failures  chan error         // if not nil, receives the error that ends the delivery, which is then no finding

	stop    context.CancelFunc
	running sync.WaitGroup
	ending  *atomic.Bool

	mu      sync.Mutex
	words   []string // its last errors on stderr
	late    bool     // its process started after the case had failed, so its errors explain nothing
	replica Replica  // nil while it is down
	state   *machine
	heard   uint64        // the commit index of the last batch
	moved   chan struct{} // closed when state advances
}

// launch returns the node's launch parameters.
func (n *node) launch(mode consensus.OpenMode) Launch {
	start := consensus.StartConfig{
		ClusterID: n.cluster.id, ReplicaID: n.id, BrokerID: int32(n.id), DataDir: n.dir, Options: n.options,
		Timing: n.cluster.timing, SessionID: fmt.Sprintf("life-%d", n.lives), HostLease: time.Hour,
		Peer: consensus.PeerEndpoint{Listen: n.listen, Advertise: n.cluster.advertised(n), TLS: n.t.opts.PeerTLS},
	}
	if n.cluster.lease != 0 {
		start.HostLease = n.cluster.lease
	}
	if n.tls != nil || n.plaintext {
		start.Peer.TLS = n.tls
	}
	launch := Launch{Start: start, Groups: n.cluster.groups(n, mode), RunDir: filepath.Join(n.cluster.dir, "run", fmt.Sprint(n.id)), Strange: n.cluster.strange}
	launch.impatient = n.impatient
	if _, processes := n.cluster.front.(commander); processes {
		launch.Gated = n.gated
	}
	if n.faults != "" {
		launch.Env = map[string]string{faults.DirKey: n.faults}
	}
	return launch
}

// start starts the replica and its host.
func (n *node) start(mode consensus.OpenMode) { n.mustHaveStarted(n.tryStart(mode)) }

// mustHaveStarted ends the case if a start has failed.
func (n *node) mustHaveStarted(err error) {
	if err == nil {
		return
	}
	if n.cluster.exits.anyCrash() {
		n.t.abandon() // the crash is the finding
	}
	n.t.leaderless = true
	rule := startRule
	if n.lives > 0 && (errors.Is(err, consensus.ErrDataDirLocked) || exitCodeOf(err) == consensus.ExitLocked) {
		rule = "L2" // the lock has outlived its process
	}
	n.t.giveUp(rule, "replica %d does not start: %v", n.id, err)
}

// startReplica starts the replica without a host.
func (n *node) startReplica(ctx context.Context, launch Launch) (Replica, error) {
	front := n.cluster.front
	if n.front != nil {
		front = n.front
	}
	late := n.t.checks.anyBroken() || n.cluster.exits.any()
	n.mu.Lock()
	n.late = late
	n.mu.Unlock()
	r, err := front.Launch(ctx, launch)
	n.noteLaunch(err)
	return r, err
}

func (n *node) tryStart(mode consensus.OpenMode) error {
	ctx, cancel := context.WithTimeout(n.t.ctx, max(startPatience, n.t.opts.Patience))
	defer cancel()
	r, err := n.startReplica(ctx, n.launch(mode))
	if err != nil {
		return err
	}
	life, cancel := context.WithCancel(n.t.ctx)
	n.lives++
	n.t.note("replica %d has started, with an election timeout of %s", n.id, n.cluster.timing.ElectionTimeout)
	n.mu.Lock()
	n.replica, n.stop, n.state, n.moved = r, cancel, newMachine(), make(chan struct{})
	n.ending = &atomic.Bool{}
	n.mu.Unlock()
	if n.cluster.groupless {
		return nil
	}
	who := lifeOf(n)
	ending := n.ending
	n.running.Go(func() { n.watch(life, r, who) })
	n.running.Go(func() { n.sample(life, r, who) })
	n.running.Go(func() { n.follow(life, r, who, ending) })
	return nil
}

func lifeOf(n *node) life { return life{n.id, n.lives} }

// end stops the replica by calling how, then stops the host.
func (n *node) end(how func(Replica)) {
	n.mu.Lock()
	r := n.replica
	n.mu.Unlock()
	if r == nil {
		return
	}
	n.ending.Store(true)
	n.endReplica(r, how)
	n.stop()
	n.running.Wait()
	n.mu.Lock()
	defer n.mu.Unlock()
	n.replica = nil
}

// endReplica calls how, and then keeps r's last words and records its crash.
func (n *node) endReplica(r Replica, how func(Replica)) {
	p, ok := r.(Process)
	crashed := ok && hasCrashed(p)
	how(r)
	if crashed || crashedFirst(r) {
		n.cluster.exits.note(n.id, p)
	}
	if ok {
		n.said(p.LastWords())
	}
}

// said saves a process's last errors. If it has none, the earlier errors are kept.
func (n *node) said(words []string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(words) > 0 && !n.late {
		n.words = words
	}
}

func (n *node) kill() {
	n.end(func(r Replica) {
		n.t.note("replica %d is killed", n.id)
		r.Kill()
	})
}

// signal sends a signal to the replica's process. Only the case's own goroutine calls it.
func (n *node) signal(sig syscall.Signal) {
	switch sig {
	case syscall.SIGSTOP:
		n.t.note("replica %d is suspended", n.id)
	case syscall.SIGCONT:
		n.t.note("replica %d is resumed", n.id)
	default:
		n.t.note("replica %d gets signal %d", n.id, sig)
	}
	n.t.must(n.process().Signal(sig))
}

func (n *node) shutDown() {
	n.end(func(r Replica) {
		n.t.note("replica %d is stopped", n.id)
		p, isProcess := r.(Process)
		if isProcess && hasExited(p) {
			n.cluster.exits.note(n.id, p)
			r.Kill() // frees its resources
			return
		}
		began := time.Now()
		err := r.Stop() // it fails if the process outlasts its grace
		if isProcess {
			n.t.observed(timeLimit{"L6", "stopping", stopGrace}, time.Since(began))
		}
		if err != nil && !crashedFirst(r) {
			n.t.checks.breaks("L6", "replica %d: %v", n.id, err)
		}
	})
}

// client returns the replica's client, or nil while it is down.
func (n *node) client() Replica {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.replica
}

// process returns the replica as a Process. Cases that call it run only on fronts that use processes.
func (n *node) process() Process {
	p, _ := n.client().(Process)
	return p
}

func (n *node) up() bool { return n.client() != nil }

// watch reports every observed leadership.
func (n *node) watch(ctx context.Context, c consensus.Client, who life) {
	for ctx.Err() == nil {
		l, newer := c.LeaderFor(consensus.Metadata)
		n.t.checks.leadership(who, l)
		select {
		case <-newer:
		case <-ctx.Done():
		}
	}
}

// sample polls the replica's term, because the host's event cache would hide a decrease.
func (n *node) sample(ctx context.Context, c consensus.Client, who life) {
	tick := time.NewTicker(samplePeriod)
	defer tick.Stop()
	for {
		call, cancel := context.WithTimeout(ctx, n.t.opts.Patience)
		if s, err := c.Status(call, consensus.Metadata); err == nil && ctx.Err() == nil {
			n.t.checks.term(who, s.Leadership.Term)
			n.t.checks.leadership(who, s.Leadership)
		}
		cancel()
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

// follow rebuilds the state from the newest snapshot and applies what follows.
func (n *node) follow(ctx context.Context, c consensus.Client, who life, ending *atomic.Bool) {
	err := n.install(ctx, c)
	if errors.Is(err, consensus.ErrNoSnapshot) {
		err = nil
	}
	for err == nil {
		err = c.Subscribe(ctx, consensus.Metadata, n.applied()+1, func(b consensus.Batch) error { return n.take(who, b) })
		if errors.Is(err, consensus.ErrCompacted) {
			err = n.install(ctx, c)
		}
	}
	if n.failures != nil {
		n.failures <- err
		return
	}
	if ctx.Err() != nil || ending.Load() || errors.Is(err, errReported) || n.crashedDuring(c, ending) {
		return
	}
	rule := "D2"
	if errors.Is(err, consensus.ErrAheadOfLog) {
		rule = "S1"
	}
	n.t.checks.breaks(rule, "replica %d, after index %d: %v", n.id, n.applied(), err)
}

// errReported ends a subscription after its violation has been reported.
var errReported = errors.New("the delivery breaks a rule")

// take applies a batch.
func (n *node) take(who life, b consensus.Batch) error {
	for _, e := range b.Entries {
		if e.Index > b.Commit {
			n.t.checks.breaks("D1", "replica %d delivers entry %d, only %d are committed", n.id, e.Index, b.Commit)
		}
		n.mu.Lock()
		err := n.state.apply(e)
		chain := n.state.Chain
		n.mu.Unlock()
		if err != nil {
			n.t.checks.breaks("D2", "replica %d: %v", n.id, err)
			return errReported
		}
		n.t.checks.entry(who, e, chain)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.heard = b.Commit
	close(n.moved)
	n.moved = make(chan struct{})
	return nil
}

// install replaces the state with the newest snapshot.
func (n *node) install(ctx context.Context, c consensus.Client) error {
	meta, r, err := openSnapshot(ctx, c)
	if err != nil {
		return fmt.Errorf("open the snapshot: %w", err)
	}
	m, err := readMachine(meta, r)
	if err != nil {
		return fmt.Errorf("read the snapshot: %w", err)
	}
	if chain, ok := n.t.checks.chain(m.Index); ok && chain != m.Chain {
		n.t.checks.breaks("D3", "replica %d: the snapshot at %d belongs to a different log", n.id, m.Index)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if m.Index < n.state.Index {
		n.t.checks.breaks("D5", "replica %d: after index %d a snapshot is needed, but the newest is at index %d", n.id, n.state.Index, m.Index)
		return errReported
	}
	n.state = m
	close(n.moved)
	n.moved = make(chan struct{})
	return nil
}

func (n *node) applied() uint64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.state.Index
}

// hasHeardOf reports whether a batch has told the host that index is committed.
func (n *node) hasHeardOf(index uint64) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.heard >= index
}

// hasApplied reports whether the replica has delivered a command to its host.
func (n *node) hasApplied(command string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	_, ok := n.state.Applied[nameOf(command)]
	return ok
}

// awaitApplied waits until the host has applied index. It returns false if ctx ends first.
func (n *node) awaitApplied(ctx context.Context, index uint64) bool {
	for {
		n.mu.Lock()
		done, moved := n.state.Index >= index, n.moved
		n.mu.Unlock()
		if done {
			return true
		}
		select {
		case <-moved:
		case <-ctx.Done():
			return false
		}
	}
}

// copyState returns a copy of the host's state.
func (n *node) copyState() *machine {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.state.clone()
}

func (n *node) leadership() consensus.Leadership {
	c := n.client()
	if c == nil {
		return consensus.Leadership{}
	}
	l, _ := c.LeaderFor(consensus.Metadata)
	return l
}

// save saves a snapshot of the current state, padded to size bytes.
func (n *node) save(size int) (consensus.SnapshotMeta, error) {
	state := n.copyState()
	data, err := state.bytes(size)
	if err != nil {
		return consensus.SnapshotMeta{}, err
	}
	return state.meta(), n.saveBytes(state.meta(), data)
}

func (n *node) saveBytes(meta consensus.SnapshotMeta, data []byte) error {
	err := n.saveFrom(meta, bytes.NewReader(data))
	if err == nil {
		n.cluster.mu.Lock()
		defer n.cluster.mu.Unlock()
		n.cluster.largestSnapshot = max(n.cluster.largestSnapshot, len(data))
	}
	return err
}

func (n *node) saveFrom(meta consensus.SnapshotMeta, r io.Reader) error {
	c := n.client()
	if c == nil {
		return consensus.ErrUnavailable
	}
	ctx, cancel := context.WithTimeout(n.t.ctx, n.t.opts.Patience)
	defer cancel()
	return c.SaveSnapshot(ctx, consensus.Metadata, meta, r)
}

// readIndex asks n for a read index with timeout d.
func (n *node) readIndex(d time.Duration) (index, term uint64, err error) {
	c := n.client()
	if c == nil {
		return 0, 0, fmt.Errorf("replica %d is down: %w", n.id, consensus.ErrUnavailable)
	}
	ctx, cancel := context.WithTimeout(n.t.ctx, d)
	defer cancel()
	return c.ReadIndex(ctx, consensus.Metadata)
}

// health makes a health check.
func (n *node) health() (*consensuspb.HealthResponse, error) {
	rpc, err := n.client().RPC()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(n.t.ctx, n.t.opts.Patience)
	defer cancel()
	return rpc.Health(ctx, &consensuspb.HealthRequest{})
}
