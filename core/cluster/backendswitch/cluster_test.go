package backendswitch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensustest"
	"github.com/quorate/quorate/consensus/sdk/watched"
	"github.com/quorate/quorate/core/cluster/metadata"
)

const heartbeat = 250 * time.Millisecond

var errBroken = errors.New("broken by the test")

// cluster is a set of nodes with real Logs and Loaders. Backends, controllers and heartbeats are fakes. Node 1 leads
// generation 0, on the backend "old". The last node is the first leader of every later generation.
type cluster struct {
	*testing.T
	nodes []*node

	mu     sync.Mutex
	logs   map[uint64]*consensustest.FakeCluster
	faults map[string]error
	lines  []string // what the nodes have logged
	calls  int      // of the fakes, at the time callAt
	callAt time.Time
}

func inCluster(t *testing.T, size int, test func(*cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{T: t, logs: map[uint64]*consensustest.FakeCluster{}, faults: map[string]error{}}
		records := []metadata.Record{metadata.FeatureLevelRecord{Level: metadata.LowestServedLevel}}
		for id := int32(1); int(id) <= size; id++ {
			c.nodes = append(c.nodes, &node{c: c, id: id, saved: State{Current: Generation{Backend: "old"}}, backends: map[uint64]*fakeBackend{}})
			records = append(records, metadata.RegisterBrokerRecord{ID: id, Epoch: int64(id), Replica: uint64(id)})
		}
		c.wish("old")
		c.elect(0, 1)
		for _, n := range c.nodes {
			n.start()
			n.did()
			defer n.stop()
		}
		c.ok(c.node(1).commit(t.Context(), records...))
		synctest.Wait()
		test(c)
	})
}

func (c *cluster) node(id int) *node { return c.nodes[id-1] }

// log returns the real log of a generation.
func (c *cluster) log(generation uint64) *consensustest.FakeCluster {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.logs[generation] == nil {
		c.logs[generation] = consensustest.NewFakeCluster(len(c.nodes))
		c.logs[generation].Elect(uint64(len(c.nodes)), 1)
	}
	return c.logs[generation]
}

func leadership(log consensus.Client) consensus.Leadership {
	lead, _ := log.LeaderFor(consensus.Metadata)
	return lead
}

func (c *cluster) elect(generation, replica uint64) {
	log := c.log(generation)
	log.Elect(replica, leadership(log.Replica(replica)).Term+1)
	synctest.Wait()
}

func (c *cluster) wish(backend string) {
	for _, n := range c.nodes {
		n.wished.Set(backend)
	}
	synctest.Wait()
}

// pass advances the clock.
func pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// switchTo completes a switch.
func (c *cluster) switchTo(backend string) {
	c.wish(backend)
	pass(3 * heartbeat)
}

// switchUntil starts a switch to "new" whose backends refuse the proposals of a step.
func (c *cluster) switchUntil(step string) {
	c.fail(step, consensus.ErrOverloaded)
	c.wish("new")
}

// resume undoes the refusal of switchUntil.
func (c *cluster) resume(step string) {
	c.fail(step, nil)
	pass(4 * heartbeat)
}

// fail sets the error of an operation: a step's proposals, "transfer", "change", "heartbeat", or for node 2
// "launch 2", "save 2" and "session 2".
func (c *cluster) fail(operation string, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.faults[operation] = err
}

func (c *cluster) fault(operation string) error {
	c.called()
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.faults[operation]
}

// called turns a busy loop, which would stop the clock of synctest, into a failure.
func (c *cluster) called() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.callAt.Equal(time.Now()) {
		c.calls, c.callAt = 0, time.Now()
	}
	c.calls++
	if c.calls > 10_000 {
		panic("a loop calls the node or its backend without waiting")
	}
}

func (c *cluster) Write(line []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lines = append(c.lines, string(line))
	return len(line), nil
}

func (c *cluster) wantLogged(text string, times int) {
	c.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	if all := strings.Join(c.lines, ""); strings.Count(all, text) != times {
		c.Fatalf("want %q %d times in the log:\n%s", text, times, all)
	}
}

// steps returns the steps that a generation's log holds.
func (c *cluster) steps(generation uint64) (steps []string) {
	for _, e := range c.log(generation).Entries() {
		if step := StepOf(e.Data); step != "" {
			steps = append(steps, step)
		}
	}
	return steps
}

// wantSettled requires every node to run only one generation, and to apply a new record from it.
func (c *cluster) wantSettled(generation uint64) {
	c.Helper()
	leader := c.controller()
	if leader == nil {
		c.Fatal("no node leads")
	}
	index := leader.image().Index + 1
	c.ok(leader.commit(c.Context(), metadata.TopicRecord{Name: fmt.Sprint("t", index), ID: metadata.UUID{1, byte(index)}}))
	synctest.Wait()
	for _, n := range c.nodes {
		if img := n.image(); img.Index != index || !img.SameRecords(leader.image()) || img.Switch.Step != metadata.NoSwitch || img.Switch.Generation != generation {
			c.Fatalf("node %d is at index %d with %+v, want the leader's image of index %d in generation %d", n.id, img.Index, img.Switch, index, generation)
		}
		equal(c, "the state", describe(n.State()), generation)
		equal(c, "running", n.roles(), fmt.Sprintf("[current %d]", generation))
	}
}

// wantGivenUp requires the attempt to have ended, and the old log to continue.
func (c *cluster) wantGivenUp(reason string) {
	c.Helper()
	if s := c.node(1).image().Switch; !strings.Contains(s.GivenUp, reason) {
		c.Fatalf("got %+v, want it given up because %q", s, reason)
	}
	c.wantSettled(0)
}

func (c *cluster) controller() *node {
	for _, n := range c.nodes {
		if l, _ := n.up.Get(); l != nil && leadership(l).Role == consensus.LeaderReady {
			return n
		}
	}
	return nil
}

func (c *cluster) ok(err error) {
	c.Helper()
	is(c, err, nil)
}

func is(t testing.TB, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("got the error %v, want %v", err, want)
	}
}

// equal compares two values as they are printed.
func equal(t testing.TB, what string, got, want any) {
	t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Fatalf("%s: got %+v, want %+v", what, got, want)
	}
}

// node is the Node and the Controller of one Log.
type node struct {
	*Log
	c               *cluster
	id              int32
	wished, refused watched.Value[string]
	up              watched.Value[*Log] // nil while the node is stopped
	loader          *metadata.Loader
	cancel          func()
	tasks           sync.WaitGroup
	failed          chan error // the error of Run

	mu       sync.Mutex
	saved    State // zero on an observer
	actions  []string
	backends map[uint64]*fakeBackend
}

func (n *node) start() {
	ctx, cancel := context.WithCancel(n.c.Context())
	cfg := Config{BrokerID: n.id, ReplicaID: uint64(n.id), Node: n, State: n.saved}
	cfg.RefusedReload = func() string {
		why, _ := n.refused.Get()
		return why
	}
	if n.saved.Current.Backend != "" {
		cfg.Current = n.open(n.saved.Current)
	}
	logger := slog.New(slog.NewTextHandler(n.c, nil))
	n.Log, n.cancel, n.failed = New(cfg, logger), cancel, make(chan error, 1)
	n.loader = metadata.NewLoader(n.Log, consensus.Metadata, metadata.DefaultLoaderConfig(), logger)
	n.loader.OnImage("chain", n.OnImage)
	n.up.Set(n.Log)
	n.tasks.Go(func() {
		defer cancel()
		if err := n.Run(ctx); err != nil {
			n.failed <- err
		}
	})
	for _, task := range []func(context.Context) error{n.loader.Run, n.sendHeartbeats, func(ctx context.Context) error { return n.Conduct(ctx, n) }} {
		n.tasks.Go(func() {
			if err := task(ctx); err != nil {
				n.c.Errorf("node %d: %v", n.id, err)
			}
		})
	}
	synctest.Wait()
}

func (n *node) stop() {
	n.up.Set(nil)
	n.cancel()
	n.tasks.Wait()
	if err := n.failure(); err != nil {
		n.c.Errorf("node %d: %v", n.id, err)
	}
}

// failure takes the error with which Run has returned.
func (n *node) failure() error {
	synctest.Wait()
	select {
	case err := <-n.failed:
		return err
	default:
		return nil
	}
}

func (n *node) sendHeartbeats(ctx context.Context) error {
	for {
		report, changed := n.Report()
		if to := n.c.controller(); to != nil && n.c.fault("heartbeat") == nil {
			if l, _ := to.up.Get(); l != nil {
				n.Told(l.Heard(n.id, report))
			}
		}
		select {
		case <-changed:
		case <-time.After(heartbeat):
		case <-ctx.Done():
			return nil
		}
	}
}

func (n *node) image() *metadata.Image {
	img, _ := n.Image()
	return img
}

func (n *node) roles() (roles []string) {
	for _, r := range n.Running() {
		roles = append(roles, fmt.Sprint(r.Role, " ", r.Number))
	}
	return roles
}

func (n *node) commit(ctx context.Context, records ...metadata.Record) error {
	data, err := metadata.EncodeRecords(records)
	if err != nil {
		return err
	}
	img := n.image()
	r := propose(n.c.T, n, img.Gate, img.Seal(data))
	if r.Err != nil {
		return r.Err
	}
	return n.loader.AwaitIndex(ctx, r.Index)
}

func (n *node) RecordSwitch(ctx context.Context, next metadata.Switch) error {
	if !next.Follows(n.image().Switch) {
		return errors.New("the step does not follow the committed one")
	}
	return n.commit(ctx, metadata.SwitchRecord{Switch: next})
}

func (n *node) Silent(broker int32) bool { return n.c.fault(fmt.Sprint("session ", broker)) != nil }

func (n *node) Wish() (Wish, <-chan struct{}) {
	n.c.called()
	backend, changed := n.wished.Get()
	return Wish{Backend: backend, Address: fmt.Sprint(backend, n.id), MaxMembers: 3, Capabilities: []consensus.Capability{consensus.CapLearners}}, changed
}

func describe(s State) string {
	text := fmt.Sprint(s.Current.Number)
	if s.Next != nil {
		text += fmt.Sprint(" before ", s.Next.Number)
	}
	if s.Previous != nil {
		text += fmt.Sprint(" after ", s.Previous.Number)
	}
	return text
}

func (n *node) Save(s State) error {
	if err := n.c.fault(fmt.Sprint("save ", n.id)); err != nil {
		return err
	}
	n.note("save", describe(s))
	n.mu.Lock()
	defer n.mu.Unlock()
	n.saved = s
	return nil
}

func (n *node) Launch(_ context.Context, g Generation, mode consensus.OpenMode) (Backend, error) {
	if err := n.c.fault(fmt.Sprint("launch ", n.id)); err != nil {
		return nil, err
	}
	n.note(map[consensus.OpenMode]string{consensus.OpenBootstrap: "bootstrap", consensus.OpenJoin: "join", consensus.OpenRecover: "recover"}[mode], g.Number)
	return n.open(g), nil
}

func (n *node) open(g Generation) *fakeBackend {
	b := &fakeBackend{Fake: n.c.log(g.Number).Replica(uint64(n.id)), n: n, generation: g.Number, crash: make(chan struct{}), dropped: make(chan struct{})}
	b.SetDown(false)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.backends[g.Number] = b
	return b
}

func (n *node) backend(generation uint64) *fakeBackend {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.backends[generation]
}

func (n *node) note(action string, object any) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.actions = append(n.actions, fmt.Sprint(action, " ", object))
}

// did returns what the node has done to its disk and backends since the last call.
func (n *node) did() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	actions := strings.Join(n.actions, ", ")
	n.actions = nil
	return actions
}

type fakeBackend struct {
	*consensustest.Fake
	n          *node
	generation uint64
	crash      chan struct{}         // closing it fails the backend permanently
	dropped    chan struct{}         // closed when unused is set
	state      watched.Value[string] // replaces the state in Health
	unused     atomic.Bool           // it was stopped with ErrLogUnused
}

func (b *fakeBackend) Run(ctx context.Context) error {
	select {
	case <-b.crash:
		return errBroken
	case <-ctx.Done():
		b.unused.Store(errors.Is(context.Cause(ctx), consensus.ErrLogUnused))
		b.n.note("stop", b.generation)
		if b.unused.Load() {
			close(b.dropped)
		}
		return nil
	}
}

// Subscribe fails once a switch has stopped the backend, as that of a plugin does.
func (b *fakeBackend) Subscribe(ctx context.Context, g consensus.GroupID, from uint64, handle func(consensus.Batch) error) error {
	running, stop := until(ctx, b.dropped)
	defer stop()
	err := b.Fake.Subscribe(running, g, from, handle)
	if ctx.Err() == nil && running.Err() != nil {
		return consensus.ErrShuttingDown
	}
	return err
}

func (b *fakeBackend) Describe() consensus.Description {
	d := b.Fake.Describe()
	if errors.Is(b.n.c.fault("change"), consensus.ErrUnsupported) {
		d.Capabilities = nil
	}
	if b.generation > 0 && b.n.c.fault("store") != nil {
		d.Capabilities = []consensus.Capability{consensus.CapExternalStore}
	}
	return d
}

func (b *fakeBackend) Health() consensus.Health {
	h := b.Fake.Health()
	state, _ := b.state.Get()
	h.State = cmp.Or(state, h.State)
	return h
}

func (b *fakeBackend) LeaderFor(g consensus.GroupID) (consensus.Leadership, <-chan struct{}) {
	b.n.c.called()
	return b.Fake.LeaderFor(g)
}

func (b *fakeBackend) Propose(ctx context.Context, p consensus.Proposal) consensus.Result {
	if err := b.n.c.fault(StepOf(p.Data)); err != nil {
		return consensus.Result{Outcome: consensus.Rejected, Err: err}
	}
	return b.Fake.Propose(ctx, p)
}

func (b *fakeBackend) TransferLeadership(ctx context.Context, g consensus.GroupID, to uint64) error {
	b.n.note("transfer to", to)
	if err := b.n.c.fault("transfer"); err != nil {
		return err
	}
	return b.Fake.TransferLeadership(ctx, g, to)
}

// ChangeMembers waits for ctx if its fault is ErrTimeout.
func (b *fakeBackend) ChangeMembers(ctx context.Context, g consensus.GroupID, index uint64, changes []consensus.Change) (consensus.Membership, error) {
	if err := b.n.c.fault("change"); err != nil {
		if errors.Is(err, consensus.ErrTimeout) {
			<-ctx.Done()
		}
		return consensus.Membership{}, err
	}
	return b.Fake.ChangeMembers(ctx, g, index, changes)
}

func (b *fakeBackend) ReloadPeerTLS(context.Context, consensus.PeerTLS) error {
	b.n.note("reload", b.generation)
	return nil
}

// changeMember changes a member of a log's present configuration.
func changeMember(ctx context.Context, log consensus.Client, op consensus.ChangeOp, replica uint64) error {
	m, err := log.Members(ctx, consensus.Metadata)
	if err == nil {
		_, err = log.ChangeMembers(ctx, consensus.Metadata, m.ConfigIndex, []consensus.Change{{Op: op, Member: consensus.Member{ReplicaID: replica}}})
	}
	return err
}
