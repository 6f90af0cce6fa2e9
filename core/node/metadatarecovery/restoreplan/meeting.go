package restoreplan

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/quorate/quorate/core/sleep"
)

// retryPause is the time between attempts to reach a node.
const retryPause = 50 * time.Millisecond

// protocol rises whenever the stages or their messages change. Nodes that differ in it would not arrive at the same plan.
const protocol = 3

// Hello introduces one run of the command on one node.
type Hello struct {
	Cluster string
	Node    int32
	Address string // of its cluster listener
	DryRun  bool
	// Options identifies the file and the flags, which must be the same everywhere.
	Options string
	// Incarnation is the data directory's incarnation. It shows whether an interrupted restore was committed.
	Incarnation string
	Log         *Position        // nil if the metadata log cannot be read
	Nodes       map[int32]string // the cluster according to that log, or else to the file; see NodesOf

	Protocol int              // set by NewMeeting
	Run      string           // random; set by NewMeeting
	Met      map[int32]string // the nodes that it has heard from; set by the meeting
}

// MeetingConfig configures a [Meeting].
type MeetingConfig struct {
	Self Hello
	// Bind is the address of the cluster listener. A single node has none.
	Bind                 string
	ServerTLS, ClientTLS *tls.Config
	// Peers are the configured addresses. They override those in the metadata, which may be outdated.
	Peers map[int32]string
	// Without lists the nodes that do not take part.
	Without []int32
	// Timeout bounds each wait for the other nodes.
	Timeout time.Duration
	// Linger is how long a node that has found a disagreement waits for the others to find it too.
	Linger time.Duration
	// Grace gives unknown nodes time to introduce themselves. It applies if no node can read the members from its log.
	Grace time.Duration
}

// Meeting connects the runs of one restore on all nodes. Call Gather once, then Exchange for each
// stage in order, and finally Close. The methods must not be called concurrently.
type Meeting struct {
	cfg       MeetingConfig
	transport *transport

	mu       sync.Mutex
	met      map[int32]Hello
	id       string // set once the nodes have gathered; met no longer changes
	inbox    map[slot]message
	problems map[int32]error // why a node has not answered
	failure  error
	changed  chan struct{} // capacity 1
}

// Stage is a point that every node must reach before any continues.
type Stage int

// The stages, in order. Their numbers are sent to other nodes; see protocol.
const (
	Compared Stage = iota
	SampledToCompare
	Surveyed
	SampledToPlan
	Built
	Prepared
	failed // not a stage: the sender has aborted
)

type slot struct {
	stage Stage
	node  int32
}

type message struct {
	Meeting string
	Run     string
	Node    int32
	Stage   Stage
	Body    json.RawMessage
}

// ErrDisagree is wrapped by the error that is returned when the nodes' files, flags, ids or backends conflict.
var ErrDisagree = errors.New("the nodes disagree")

// AbsentError is returned when nodes do not answer in time.
type AbsentError struct {
	Nodes   []int32
	reasons []string
}

func (e *AbsentError) Error() string { return "no answer from " + strings.Join(e.reasons, ", ") }

// NewMeeting returns a meeting that already listens for the other nodes.
func NewMeeting(cfg MeetingConfig) (*Meeting, error) {
	cfg.Self.Protocol, cfg.Self.Run = protocol, rand.Text()
	m := &Meeting{
		cfg: cfg, met: map[int32]Hello{cfg.Self.Node: cfg.Self}, inbox: map[slot]message{}, problems: map[int32]error{},
		changed: make(chan struct{}, 1),
	}
	var err error
	m.transport, err = newTransport(cfg, m)
	return m, err
}

// Close stops answering, once the responses under way are complete.
func (m *Meeting) Close() { m.transport.close() }

// ID identifies the meeting after Gather. It is the same on every node, and never repeats.
func (m *Meeting) ID() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.id
}

// Gather waits for every node of the cluster, and returns their introductions sorted by node.
func (m *Meeting) Gather(ctx context.Context) ([]Hello, error) {
	began := time.Now()
	waiting, cancel := context.WithTimeout(ctx, m.cfg.Timeout)
	var greetings sync.WaitGroup
	defer greetings.Wait()
	defer cancel()
	greeted := map[string]bool{}
	var disagreed time.Time
	for {
		all, missing, err := m.tryGather(time.Since(began) >= min(m.cfg.Grace, m.cfg.Timeout/2))
		if err != nil && disagreed.IsZero() {
			disagreed = time.Now()
		}
		if all != nil || err != nil && (len(missing) == 0 || time.Since(disagreed) >= m.cfg.Linger) {
			return all, err
		}
		if m.cfg.Bind == "" && len(missing) > 0 {
			return nil, m.absent(missing)
		}
		for _, nodes := range []map[int32]string{missing, m.cfg.Peers} {
			for id, address := range nodes {
				if address != "" && !greeted[address] && id != m.cfg.Self.Node && !slices.Contains(m.cfg.Without, id) {
					greeted[address] = true
					greetings.Go(func() { m.greet(waiting, id, address) })
				}
			}
		}
		select {
		case <-m.changed:
		case <-time.After(retryPause):
		case <-waiting.Done():
			return nil, cmp.Or(err, ctx.Err(), m.absent(missing))
		}
	}
}

// tryGather returns the meeting's members if all have arrived, and then admits no more. Otherwise it returns the missing nodes.
func (m *Meeting) tryGather(graceOver bool) (all []Hello, missing map[int32]string, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	all = slices.SortedFunc(maps.Values(m.met), func(a, b Hello) int { return cmp.Compare(a.Node, b.Node) })
	authority := newest(all, func(h Hello) *Position { return h.Log })
	missing = map[int32]string{}
	for i, h := range all {
		if authority < 0 || authority == i {
			maps.Copy(missing, h.Nodes)
		}
	}
	for id, address := range m.cfg.Peers {
		if _, expected := missing[id]; expected || authority < 0 {
			missing[id] = address
		}
	}
	sum := sha256.New()
	for _, h := range all {
		maps.Copy(missing, h.Met)
		fmt.Fprintln(sum, h.Node, h.Run)
	}
	maps.DeleteFunc(missing, func(id int32, _ string) bool {
		_, met := m.met[id]
		return met || slices.Contains(m.cfg.Without, id)
	})
	if len(missing) > 0 || m.failure != nil || authority < 0 && m.cfg.Bind != "" && !graceOver {
		return nil, missing, m.failure
	}
	m.id = hex.EncodeToString(sum.Sum(nil))
	return all, nil, nil
}

// greet exchanges introductions with an address until ctx ends. It repeats them, because the command may
// be started again there.
func (m *Meeting) greet(ctx context.Context, node int32, address string) {
	for {
		var theirs Hello
		err := m.transport.post(ctx, address, helloPath, m.self(), &theirs)
		if err == nil {
			err = m.recordHello(theirs)
		}
		if !m.pause(ctx, node, err) {
			return
		}
	}
}

// pause records the outcome of an attempt to reach a node, and waits before the next. It returns false if ctx ends.
func (m *Meeting) pause(ctx context.Context, node int32, problem error) bool {
	if ctx.Err() != nil {
		return false
	}
	m.mu.Lock()
	m.problems[node] = problem
	m.mu.Unlock()
	return sleep.For(ctx, retryPause)
}

func (m *Meeting) self() Hello {
	m.mu.Lock()
	defer m.mu.Unlock()
	h := m.cfg.Self
	h.Met = map[int32]string{}
	for id, other := range m.met {
		h.Met[id] = other.Address
	}
	return h
}

// maxNodes limits how many nodes a meeting remembers.
const maxNodes = 1000

// recordHello records another node's introduction. It returns an error if it ignores the introduction.
func (m *Meeting) recordHello(h Hello) error {
	self := m.cfg.Self
	m.mu.Lock()
	defer m.mu.Unlock()
	defer m.wake()
	switch {
	case h.Cluster != self.Cluster:
		return fmt.Errorf("it belongs to cluster %q", h.Cluster)
	case h.DryRun != self.DryRun:
		return errors.New("only one of the two nodes was given --dry-run")
	case len(m.met) >= maxNodes || len(h.Nodes) > maxNodes || len(h.Met) > maxNodes:
		return fmt.Errorf("there are more than %d nodes", maxNodes)
	case h.Node == self.Node:
		if h.Run != self.Run {
			m.fail(fmt.Errorf("%w: the node at %s is node %d too", ErrDisagree, h.Address, h.Node))
		}
		return errors.New("that is the address of this node")
	case m.id != "":
		if m.met[h.Node].Run != h.Run {
			m.fail(fmt.Errorf("node %d arrived after the others had begun", h.Node))
		}
		return nil
	case h.Protocol != self.Protocol:
		m.fail(fmt.Errorf("%w: nodes %d and %d run different releases of quorate; install the same one on all nodes", ErrDisagree, h.Node, self.Node))
	case slices.Contains(m.cfg.Without, h.Node):
		m.fail(fmt.Errorf("%w: node %d takes part, but --without names it", ErrDisagree, h.Node))
	case h.Options != self.Options:
		m.fail(fmt.Errorf("%w: node %d was given another file, backend, --keep, --history, --without, --restore-user, --accept-old-access or --accept-expiry than node %d", ErrDisagree, h.Node, self.Node))
	}
	m.met[h.Node] = h
	return nil
}

// fail keeps the first failure. The caller holds mu.
func (m *Meeting) fail(err error) { m.failure = cmp.Or(m.failure, err) }

func (m *Meeting) wake() {
	select {
	case m.changed <- struct{}{}:
	default: // a signal is already pending
	}
}

func (m *Meeting) absent(nodes map[int32]string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	e := &AbsentError{Nodes: slices.Sorted(maps.Keys(nodes))}
	for _, id := range e.Nodes {
		reason := fmt.Sprintf("node %d", id)
		if nodes[id] != "" {
			reason += " at " + nodes[id]
		}
		if problem := m.problems[id]; problem != nil {
			reason += fmt.Sprintf(" (%v)", problem)
		}
		e.reasons = append(e.reasons, reason)
	}
	return e
}

// receive stores a message. The sender must have introduced itself.
func (m *Meeting) receive(msg message) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	defer m.wake()
	switch h, met := m.met[msg.Node]; {
	case !met || h.Run != msg.Run || msg.Stage < Compared || msg.Stage > failed:
		return errors.New("it does not know this run of the command")
	case msg.Stage == failed:
		m.fail(fmt.Errorf("node %d failed: %s", msg.Node, msg.Body))
	default:
		m.inbox[slot{msg.Stage, msg.Node}] = msg
	}
	return nil
}

// others returns the addresses of the other members, and this node's message for them.
func (m *Meeting) others(stage Stage, body []byte) (map[int32]string, message) {
	self := m.self()
	delete(self.Met, self.Node)
	return self.Met, message{Meeting: m.ID(), Run: self.Run, Node: self.Node, Stage: stage, Body: body}
}

// Exchange sends value to every other member of m, waits for theirs, and returns them all sorted by node.
func Exchange[T any](ctx context.Context, m *Meeting, stage Stage, value T) ([]T, error) {
	body, err := json.Marshal(value)
	if err != nil {
		return nil, err
	}
	bodies, err := m.exchange(ctx, stage, body)
	if err != nil {
		return nil, err
	}
	values := make([]T, len(bodies))
	for i, node := range slices.Sorted(maps.Keys(bodies)) {
		if err := json.Unmarshal(bodies[node], &values[i]); err != nil {
			return nil, fmt.Errorf("read the message of node %d: %w", node, err)
		}
	}
	return values, nil
}

// exchange implements Exchange. It also waits until its own message is delivered, because the caller may exit afterwards.
func (m *Meeting) exchange(ctx context.Context, stage Stage, body []byte) (map[int32][]byte, error) {
	others, own := m.others(stage, body)
	waiting, cancel := context.WithTimeout(ctx, m.cfg.Timeout)
	var senders sync.WaitGroup
	defer senders.Wait()
	defer cancel()
	delivered := make(chan int32, len(others))
	for id, address := range others {
		senders.Go(func() {
			for {
				err := m.transport.post(waiting, address, messagePath, own, &struct{}{})
				if err == nil {
					delivered <- id
					return
				}
				if !m.pause(waiting, id, err) {
					return
				}
			}
		})
	}
	undelivered := maps.Clone(others)
	for {
		bodies, pending, err := m.received(own, others)
		maps.Copy(pending, undelivered)
		if len(pending) == 0 {
			return bodies, nil
		}
		if err != nil {
			return nil, err
		}
		select {
		case id := <-delivered:
			delete(undelivered, id)
		case <-m.changed:
		case <-waiting.Done():
			return nil, cmp.Or(ctx.Err(), m.absent(pending))
		}
	}
}

// received returns the bodies of a stage's messages, and the nodes whose messages are missing.
func (m *Meeting) received(own message, others map[int32]string) (bodies map[int32][]byte, missing map[int32]string, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	bodies, missing = map[int32][]byte{own.Node: own.Body}, maps.Clone(others)
	for id := range others {
		msg, ok := m.inbox[slot{own.Stage, id}]
		switch {
		case !ok:
		case msg.Meeting != own.Meeting:
			m.fail(fmt.Errorf("node %d has met other nodes than this one has", id))
		default:
			bodies[id] = msg.Body
			delete(missing, id)
		}
	}
	return bodies, missing, m.failure
}

// farewellTimeout bounds Fail.
const farewellTimeout = 10 * time.Second

// Fail tells the other nodes why this one aborts, so that they do not wait for it.
func (m *Meeting) Fail(ctx context.Context, cause error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), farewellTimeout)
	defer cancel()
	body, err := json.Marshal(cause.Error())
	if err != nil {
		panic(err) // a string always has an encoding
	}
	others, own := m.others(failed, body)
	var senders sync.WaitGroup
	for id, address := range others {
		senders.Go(func() { // a node that is not told runs into its timeout
			for {
				err := m.transport.post(ctx, address, messagePath, own, &struct{}{})
				if err == nil || errors.Is(err, syscall.ECONNREFUSED) || !m.pause(ctx, id, err) {
					return
				}
			}
		})
	}
	senders.Wait()
}
