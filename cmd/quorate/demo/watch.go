package demo

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/cmd/lab/verifiableload"
	"github.com/quorate/quorate/core/adminclient/logletstatus"
)

// condition is what the demo has done to a node.
type condition string

const (
	up     condition = "up"
	killed condition = "killed"
	paused condition = "paused"
	cutOff condition = "cut off"
	// These leave a node half broken.
	halfCut  condition = "half cut"
	blocked  condition = "blocked"
	diskHung condition = "disk hung"
)

// onLinks reports whether the condition is a fault of the network, which a restart does not end.
func (c condition) onLinks() bool { return c == cutOff || c == halfCut || c == blocked }

// runs reports whether a node in this condition answers clients.
func (c condition) runs() bool { return c != killed && c != paused }

// state is the cluster at one moment, as its view shows it.
type state struct {
	backend    string
	progress   string // of a running switch
	perSecond  float64
	p99        time.Duration
	rtt        time.Duration // the longest between two nodes; 0 without a delay
	total      int
	faults     verifiableload.Faults
	nodes      []nodeState
	partitions []partitionState
	onBackend  bool // the topic is on a backend, or is moving to or from one
}

type nodeState struct {
	id        int
	clients   string // address
	console   string // URL
	condition condition
	role      string // role in the metadata log; empty if the node does not answer
	term      uint64
}

type partitionState struct {
	leader int32
	inSync []int32
	// mechanism is what replicates it now: lab.ISR or a backend. Only look sets it.
	mechanism string
}

// leads returns how many partitions a node leads.
func (s state) leads(node int) (n int) {
	for _, p := range s.partitions {
		if p.leader == int32(node) {
			n++
		}
	}
	return n
}

// consoleOf returns the URL of a node's web console.
func consoleOf(n *lab.Node) string { return "http://" + n.Admin + "/" }

// look asks every node for the state of the cluster.
func (c *cluster) look(ctx context.Context) state {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	s := state{faults: c.load.Broken(), rtt: c.cfg.Distance.Longest()}
	s.perSecond, s.p99, s.total = c.load.Figures(time.Now())
	c.mu.Lock()
	s.backend, s.progress = c.backend.name, c.progress
	for _, n := range c.lab.Nodes() {
		s.nodes = append(s.nodes, nodeState{id: n.ID, clients: n.Client, console: consoleOf(n), condition: c.conditions[n.ID]})
	}
	c.mu.Unlock()
	var asking sync.WaitGroup
	for i := range s.nodes {
		n := &s.nodes[i]
		if n.condition.runs() {
			asking.Go(func() {
				if status, err := c.lab.Node(n.id).Consensus(ctx); err == nil {
					n.role, n.term = status.Replica.Role, status.Replica.Term
				}
			})
		}
	}
	asking.Go(func() { s.partitions = c.partitionsNow(ctx) })
	var topicNow logletstatus.Topic
	asking.Go(func() { topicNow = c.replicationNow(ctx) })
	asking.Wait()
	s.onBackend = len(topicNow.Shares) > 0
	for p := range s.partitions {
		s.partitions[p].mechanism = topicNow.Of(int32(p)).Now
	}
	return s
}

// partitionsNow returns the partitions as seen by the first connected node, or nothing if none answers.
func (c *cluster) partitionsNow(ctx context.Context) []partitionState {
	for _, n := range c.connected() {
		if parts, err := describe(ctx, n); err == nil {
			return parts
		}
	}
	return nil
}

// replicationNow returns the topic's replication as seen by the first connected node, or nothing if none answers.
func (c *cluster) replicationNow(ctx context.Context) logletstatus.Topic {
	for _, n := range c.connected() {
		if report, err := n.Replication(ctx, topic); err == nil {
			return report.Topics[topic]
		}
	}
	return logletstatus.Topic{}
}

func describe(ctx context.Context, n *lab.Node) ([]partitionState, error) {
	client, err := lab.Client(n.Client)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	topics, err := kadm.NewClient(client).ListTopics(ctx, topic)
	if err != nil {
		return nil, err
	}
	var parts []partitionState
	for _, p := range topics[topic].Partitions.Sorted() {
		slices.SortFunc(p.ISR, cmp.Compare[int32])
		parts = append(parts, partitionState{leader: p.Leader, inSync: p.ISR})
	}
	return parts, topics[topic].Err
}
