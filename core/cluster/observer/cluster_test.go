package observer

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensustest"
	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/sleep"
)

const pollWait = 500 * time.Millisecond

var discard = slog.New(slog.DiscardHandler)

// cluster is three members in a synctest bubble, and the network to them.
type cluster struct {
	t              *testing.T
	log            *consensustest.FakeCluster
	leader         uint64
	term, sequence uint64
	topics         int

	mu      sync.Mutex
	brokers map[int32]*broker
}

type broker struct {
	calls  interbroker.Calls
	images *metadata.Loader

	// The rest is guarded by the cluster's mu.
	down, hung bool
	perByte    time.Duration // the time that the network takes
	asked      int
	largest    int // bulk bytes in one response
}

func newCluster(t *testing.T) *cluster {
	c := &cluster{t: t, brokers: map[int32]*broker{}}
	c.found(metadata.ClusterRecord{ID: "test"})
	return c
}

// found gives the members a new log that begins with their registrations and records.
func (c *cluster) found(records ...metadata.Record) {
	c.log, c.term = consensustest.NewFakeCluster(3), 0
	c.elect(1)
	var registrations []metadata.Record
	for id := int32(1); id <= 3; id++ {
		registrations = append(registrations, registration(id, int64(id)))
		c.serve(id, c.log.Replica(uint64(id)))
	}
	c.commit(append(registrations, records...)...)
}

func registration(id int32, epoch int64) metadata.Record {
	return metadata.RegisterBrokerRecord{ID: id, Epoch: epoch, Replica: uint64(id), Cluster: metadata.Endpoint{Host: "node", Port: id}}
}

// serve runs a broker on a member's or an observer's client.
func (c *cluster) serve(id int32, client consensus.Client) *broker {
	b := &broker{calls: interbroker.Calls{}, images: metadata.NewLoader(client, consensus.Metadata, metadata.DefaultLoaderConfig(), discard)}
	_, observes := client.(counted)
	member := !observes
	if member {
		go b.images.Run(c.t.Context())
	}
	log := c.log
	NewSource(SourceConfig{
		ClusterID: "test", ReplicaID: uint64(id), Replica: client, Tail: b.images.Tail(),
		Members: func() consensus.Membership {
			for n := range uint64(3) {
				if members, err := log.Replica(n+1).Members(c.t.Context(), consensus.Metadata); err == nil {
					return members
				}
			}
			return consensus.Membership{}
		},
		Vacancy: func([]consensus.Member) bool { return false },
		Generation: func() (Generation, bool) {
			return Generation{Number: 2, Backend: "fake", Incarnation: "second"}, member
		},
	}, b.calls)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.brokers[id] = b
	return b
}

func (c *cluster) elect(replica uint64) {
	c.leader, c.term, c.sequence = replica, c.term+1, 0
	c.log.Elect(replica, c.term)
}

// commit commits an entry, waits until all goroutines are idle, and returns the entry's position.
func (c *cluster) commit(records ...metadata.Record) uint64 {
	c.t.Helper()
	payload, err := metadata.EncodeRecords(records)
	if err != nil {
		c.t.Fatal(err)
	}
	c.sequence++
	data := consensus.Envelope{ExpectedTerm: c.term, Sequence: c.sequence, Payload: payload}.Append(nil)
	result := c.log.Replica(c.leader).Propose(c.t.Context(), consensus.Proposal{Group: consensus.Metadata, Term: c.term, Sequence: c.sequence, Data: data})
	if result.Outcome != consensus.Committed {
		c.t.Fatal(result.Err)
	}
	synctest.Wait()
	return result.Index
}

// addTopic commits a topic with a setting of the given size.
func (c *cluster) addTopic(size int) uint64 {
	c.topics++
	name := fmt.Sprint("topic-", c.topics)
	return c.commit(metadata.TopicRecord{Name: name, ID: metadata.UUID{1, byte(c.topics >> 8), byte(c.topics)}},
		metadata.ConfigRecord{Resource: metadata.ResourceOf(metadata.TopicResource, name), Name: "note", Value: new(string(make([]byte, size)))})
}

func (c *cluster) with(f func(*broker), ids ...int32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, id := range ids {
		f(c.brokers[id])
	}
}

// node is an observer.
type node struct {
	*Client
	c      *cluster
	seeds  []int32
	images *metadata.Loader
	done   chan error

	mu         sync.Mutex
	source     int32 // the broker that it asked last
	remembered map[int32]string
	snapshots  int
}

// observe starts an observer that knows the addresses of seeds.
func (c *cluster) observe(id int32, change func(*Config, *node), seeds ...int32) *node {
	n := &node{c: c, seeds: seeds, done: make(chan error, 1)}
	cfg := Config{
		ClusterID: "test", BrokerID: id, ReplicaID: uint64(id), PollWait: pollWait,
		Brokers: func() []int32 { return slices.Clone(seeds) },
		Remember: func(addresses map[int32]string) error {
			n.mu.Lock()
			defer n.mu.Unlock()
			n.remembered = maps.Clone(addresses)
			return nil
		},
	}
	if change != nil {
		change(&cfg, n)
	}
	n.Client = New(cfg, c.log.Replica(3), n, discard)
	n.images = c.serve(id, counted{n.Client, n}).images
	n.images.OnImage("test", func(old, img *metadata.Image) {
		if img.Index <= old.Index {
			c.t.Errorf("observer %d went from position %d to %d", id, old.Index, img.Index)
		}
	})
	return n
}

func (n *node) start() *node {
	g, ctx := errgroup.WithContext(n.c.t.Context())
	g.Go(func() error { return n.Run(ctx) })
	g.Go(func() error { return n.images.Run(ctx) })
	go func() { n.done <- g.Wait() }()
	synctest.Wait()
	return n
}

// counted counts the snapshots that a Loader reads.
type counted struct {
	*Client
	n *node
}

func (c counted) Snapshot(ctx context.Context, g consensus.GroupID) (consensus.SnapshotMeta, io.ReadCloser, error) {
	meta, r, err := c.Client.Snapshot(ctx, g)
	if err == nil {
		c.n.mu.Lock()
		defer c.n.mu.Unlock()
		c.n.snapshots++
	}
	return meta, r, err
}

// Call implements interbroker.Caller.
func (n *node) Call(ctx context.Context, id int32, _, name string, args, result any) ([]byte, error) {
	if !slices.Contains(n.seeds, id) && n.Address(id) == "" {
		return nil, interbroker.ErrUnreachable
	}
	n.mu.Lock()
	n.source = id
	n.mu.Unlock()
	var b broker
	n.c.with(func(to *broker) { to.asked++; b = *to }, id)
	if b.down {
		return nil, interbroker.ErrUnreachable
	}
	req, err := interbroker.SealCall(name, args)
	if err != nil {
		return nil, err
	}
	resp := b.calls.Answer(ctx, req)
	n.c.with(func(to *broker) { to.largest = max(to.largest, len(resp.ResponseData)); b = *to }, id)
	if b.hung {
		<-ctx.Done()
	}
	sleep.For(ctx, b.perByte*time.Duration(len(resp.ResponseData)))
	if ctx.Err() != nil {
		return nil, interbroker.ErrUncertain
	}
	return interbroker.OpenCall(resp, result)
}

func (n *node) asking() int32 {
	synctest.Wait()
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.source
}

// reaches checks that the observer has the leader's image at a position within d.
func (n *node) reaches(position uint64, d time.Duration) {
	n.c.t.Helper()
	ctx, cancel := context.WithTimeout(n.c.t.Context(), d)
	defer cancel()
	if err := n.images.AwaitIndex(ctx, position); err != nil {
		select {
		case err = <-n.done:
		default:
		}
		n.c.t.Fatalf("after %v the observer is at position %d, want %d: %v", d, n.images.Current().Index, position, err)
	}
	synctest.Wait()
	if want := n.c.brokers[int32(n.c.leader)].images.Current(); !n.images.Current().SameRecords(want) {
		n.c.t.Fatalf("at position %d the observer's metadata differs from the leader's", position)
	}
}

func (n *node) leader() uint64 {
	synctest.Wait()
	lead, _ := n.LeaderFor(consensus.Metadata)
	return lead.Leader
}
