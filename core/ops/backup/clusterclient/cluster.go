// Package clusterclient connects a backup or a restore to its cluster. It sends requests, retries them, and measures progress.
package clusterclient

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/mirror/source"
	"github.com/quorate/quorate/protocol/adminrpc"
	"github.com/quorate/quorate/protocol/adminrpc/backups"
)

// Cluster is a running cluster. It is safe for concurrent use.
type Cluster struct {
	Conn source.Conn
	// Patience is how long a step may keep failing. LongPatience applies while it waits for an open transaction, for
	// replicas or for disk space.
	Patience, LongPatience time.Duration
	// LeaderPatience, unless it is zero, is how long FirstState waits for a leader of the metadata log.
	LeaderPatience time.Duration
	Meter          *Meter
}

// ClientOptions returns the options for a client that is passed to NewConn.
func ClientOptions() []kgo.Opt {
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(int16(kmsg.OffsetFetch), 9) // later versions identify topics only by id
	return []kgo.Opt{
		kgo.MaxVersions(versions), kgo.BrokerMaxReadBytes(256 << 20), kgo.DisableClientMetrics(),
		kgo.RequestTimeoutOverhead(backups.CallTimeout + 5*time.Second), kgo.RequestRetries(2),
	}
}

// NewConn returns a connection that uses client.
func NewConn(client *kgo.Client) source.Conn { return clientConn{client} }

type clientConn struct{ *kgo.Client }

func (c clientConn) Request(ctx context.Context, broker int32, req kmsg.Request) (kmsg.Response, error) {
	if broker == source.AnyBroker {
		return c.Client.Request(ctx, req)
	}
	return c.Broker(int(broker)).Request(ctx, req)
}

// pinned sends all requests to one broker.
type pinned struct {
	source.Conn
	broker int32
}

func (p pinned) Request(ctx context.Context, _ int32, req kmsg.Request) (kmsg.Response, error) {
	return p.Conn.Request(ctx, p.broker, req)
}

type requestor pinned

func (r requestor) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	return r.Conn.Request(ctx, r.broker, req)
}

// Broker returns a requestor that sends to one broker.
func (c *Cluster) Broker(id int32) kmsg.Requestor { return requestor{c.Conn, id} }

// Reader returns a client that reads from the cluster.
func (c *Cluster) Reader() *source.Client { return source.NewClient(c.Conn) }

// ReaderOf returns a client that sends all its requests to one broker.
func (c *Cluster) ReaderOf(broker int32) *source.Client {
	return source.NewClient(pinned{c.Conn, broker})
}

// Ask makes a call once, on a random live broker.
func Ask[Req, Resp any](ctx context.Context, c *Cluster, call adminrpc.Call[Req, Resp], req Req) (resp Resp, err error) {
	live, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}).RequestWith(ctx, c.Broker(source.AnyBroker))
	if err != nil {
		return resp, err
	}
	if len(live.Brokers) == 0 {
		return resp, kerr.BrokerNotAvailable
	}
	return call.Do(ctx, c.Broker(live.Brokers[rand.N(len(live.Brokers))].NodeID), req)
}

// Call is Ask with retries.
func Call[Req, Resp any](ctx context.Context, c *Cluster, call adminrpc.Call[Req, Resp], req Req) (Resp, error) {
	return Get(ctx, c, func(ctx context.Context) (Resp, error) { return Ask(ctx, c, call, req) })
}

// State is a cluster's metadata and defaults.
type State struct {
	backups.Cluster
	Image *metadata.Image
}

// State returns the cluster's current state. It does not retry.
func (c *Cluster) State(ctx context.Context) (s State, err error) {
	if s.Cluster, err = Ask(ctx, c, backups.Describe, struct{}{}); err != nil {
		return s, err
	}
	if s.Image, err = metadata.ReadSnapshot(bytes.NewReader(s.Snapshot)); err != nil {
		return s, Final(fmt.Errorf("use the cluster's version of quorate for this command: %w", err))
	}
	return s, nil
}

// FirstState is State with retries, for the beginning of a backup. It gives up early on a cluster without a controller,
// because an operator who wants a backup during an outage needs another way.
func (c *Cluster) FirstState(ctx context.Context) (State, error) {
	began := time.Now()
	s, err := Get(ctx, c, func(ctx context.Context) (State, error) {
		s, err := c.State(ctx)
		if errors.Is(err, kerr.NotController) && c.LeaderPatience > 0 && time.Since(began) > c.LeaderPatience {
			return s, Final(err)
		}
		return s, err
	})
	if errors.Is(err, kerr.NotController) {
		return s, fmt.Errorf("a backup needs a leader of the metadata log: %w; quorate cluster health names the cause; "+
			"to keep the data before a repair, stop the nodes and copy their data directories", err)
	}
	return s, err
}

// Config returns the settings of a topic, which need not exist.
func (s State) Config(topic string) metadata.TopicConfig {
	return s.Image.TopicConfig(topic, s.Image.BrokerConfig(s.Broker, s.Static))
}

// ErrNoTopic is returned when a broker does not know a topic. It may have been deleted, or the broker may be behind.
var ErrNoTopic = errors.New("the topic was deleted or replaced")

// Locate returns the current leader of a partition.
func (c *Cluster) Locate(ctx context.Context, id metadata.UUID, key source.Key) (source.Partition, error) {
	layout, err := c.Reader().Layout(ctx, []string{key.Topic})
	if err != nil {
		return source.Partition{}, err
	}
	return Find(layout, id, key)
}

// Find looks up a partition in a layout. It fails if the topic has another id, or the partition has no leader.
func Find(layout source.Layout, id metadata.UUID, key source.Key) (source.Partition, error) {
	t := layout.Topics[key.Topic]
	switch {
	case t.Err != nil && !errors.Is(t.Err, kerr.UnknownTopicOrPartition):
		return source.Partition{}, t.Err
	case t.ID != id || int(key.Number) >= len(t.Partitions):
		return source.Partition{}, fmt.Errorf("%v: %w", key, ErrNoTopic)
	}
	return t.Partitions[key.Number], t.Partitions[key.Number].CheckLeader()
}

// LocateAll returns the partitions of topics in order, with their leaders as one broker knows them.
func (c *Cluster) LocateAll(ctx context.Context, broker int32, topics []*metadata.Topic) (all []source.Partition, _ error) {
	var names []string
	for _, t := range topics {
		names = append(names, t.Name)
	}
	layout, err := c.ReaderOf(broker).Layout(ctx, names)
	if err != nil {
		return nil, err
	}
	for _, t := range topics {
		for n := range t.Partitions {
			p, err := Find(layout, t.ID, source.Key{Topic: t.Name, Number: int32(n)})
			if err != nil {
				return nil, err
			}
			all = append(all, p)
		}
	}
	return all, nil
}
