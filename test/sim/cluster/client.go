package cluster

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/protocol"
)

const (
	requestTimeout = 2500 * time.Millisecond
	loyalTimeout   = 30 * time.Second // the default of the Java client
	// burst is how long before a fault clients become busy. Requests are most likely to find a
	// bug then, and idling in between keeps a seed cheap.
	burst = 15 * time.Millisecond
)

// client is a minimal Kafka client for one goroutine. Unlike a library it hides no retries, so
// the history sees every response, and it takes all randomness from the seed.
type client struct {
	*cluster
	name    string
	rand    *rand.Rand
	sockets *sockets
	conns   map[int32]net.Conn
	// A loyal client waits as long as a real one. It asks only its home for metadata, until that broker hangs up or no
	// longer lists itself. home is 0 for other clients.
	home int32
}

// newClient returns a client whose connections close when ctx ends.
func (c *cluster) newClient(ctx context.Context, name string) *client {
	s := &sockets{net: c.net, host: clientHost}
	context.AfterFunc(ctx, s.close)
	return &client{cluster: c, name: name, rand: c.seed.stream(name), sockets: s, conns: map[int32]net.Conn{}}
}

func (c *client) anyBroker() int32 {
	if c.home != 0 {
		return c.home
	}
	return 1 + c.rand.Int32N(int32(c.plan.founders))
}

// leave makes a loyal client turn to the next broker, if this one is its home.
func (c *client) leave(broker int32) {
	if broker == c.home && broker > 0 {
		c.home = 1 + broker%int32(c.plan.founders)
	}
}

// timeout returns how long the client waits for a response.
func (c *client) timeout(req kmsg.Request) time.Duration {
	if key := kmsg.Key(req.Key()); c.home == 0 || key == kmsg.Metadata || key == kmsg.FindCoordinator {
		return requestTimeout
	}
	return loyalTimeout
}

// pause waits for up to most, but wakes just before a fault. It reports whether ctx is live.
func (c *client) pause(ctx context.Context, most time.Duration) bool {
	return sleep.For(ctx, max(time.Millisecond, min(between(c.rand, 0, most), c.untilFault()-between(c.rand, 0, burst))))
}

// call sends a request to a broker once. The error covers only the transport.
func call[Response kmsg.Response](ctx context.Context, c *client, broker int32, version int16, req kmsg.Request) (Response, error) {
	req.SetVersion(version)
	resp := req.ResponseKind().(Response) //nolint:errcheck // a mismatch is a bug in the caller
	if broker > 0 && c.net.refusesClients[broker].Load() {
		return resp, syscall.ECONNREFUSED
	}
	if c.conns[broker] == nil {
		ctx, cancel := context.WithTimeout(ctx, retransmission)
		defer cancel()
		conn, err := c.sockets.dial(ctx, address(int(broker), clientPort).String())
		if err != nil {
			c.leave(broker)
			return resp, err
		}
		c.conns[broker] = conn
		if err := c.greet(broker); err != nil {
			return resp, err
		}
	}
	err := roundTrip(c.conns[broker], req, resp, c.timeout(req))
	if err != nil {
		c.hangUp(broker)
		c.leave(broker)
	}
	return resp, err
}

// greet begins a loyal client's connection as a real client does, and so notices a broker that listens but does not serve yet.
func (c *client) greet(broker int32) (err error) {
	if c.home == 0 {
		return nil
	}
	if err = roundTrip(c.conns[broker], &kmsg.ApiVersionsRequest{}, &kmsg.ApiVersionsResponse{}, requestTimeout); err != nil {
		c.hangUp(broker)
		c.leave(broker)
	}
	return err
}

// hangUp closes the open connection to a broker.
func (c *client) hangUp(broker int32) {
	c.conns[broker].Close()
	delete(c.conns, broker)
}

var formatter = kmsg.NewRequestFormatter(kmsg.FormatterClientID("sim"))

func roundTrip(conn net.Conn, req kmsg.Request, resp kmsg.Response, timeout time.Duration) error {
	if err := conn.SetDeadline(time.Now().Add(timeout)); err != nil {
		return err
	}
	if _, err := conn.Write(formatter.AppendRequest(make([]byte, 0, 256), req, 0)); err != nil {
		return err
	}
	var header [8]byte // size and correlation id
	if _, err := io.ReadFull(conn, header[:]); err != nil {
		return err
	}
	body := make([]byte, binary.BigEndian.Uint32(header[:])-4)
	if _, err := io.ReadFull(conn, body); err != nil {
		return err
	}
	if resp.IsFlexible() {
		body = body[1:] // the header's empty tags
	}
	return resp.ReadFrom(body)
}

// refusal is an error code in a response.
type refusal protocol.ErrorCode

func (r refusal) Error() string { return protocol.ErrorCode(r).String() }

func errorOf(code int16) error {
	if code == 0 {
		return nil
	}
	return refusal(code)
}

func refused(err error, codes ...protocol.ErrorCode) bool {
	r, ok := errors.AsType[refusal](err)
	return ok && slices.Contains(codes, protocol.ErrorCode(r))
}

// describe returns one broker's view of a topic, which may be stale.
func (c *client) describe(ctx context.Context, broker int32, name string) ([]kmsg.MetadataResponseTopicPartition, error) {
	resp, err := call[*kmsg.MetadataResponse](ctx, c, broker, 9, &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &name}}})
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(resp.Brokers, func(b kmsg.MetadataResponseBroker) bool { return b.NodeID == broker }) {
		c.leave(broker)
	}
	t := resp.Topics[0]
	for _, p := range t.Partitions {
		if name == topic && p.Leader > 0 {
			c.history.led(p.Partition, p.LeaderEpoch, p.Leader)
		}
	}
	return t.Partitions, errorOf(t.ErrorCode)
}

// findLeader asks a random broker for the leader of a partition. On error it returns 0.
func (c *client) findLeader(ctx context.Context, p int32) (leader, epoch int32, err error) {
	described, err := c.describe(ctx, c.anyBroker(), topic)
	if err != nil {
		return 0, 0, err
	}
	if described[p].Leader < 0 {
		return 0, 0, refusal(protocol.LeaderNotAvailable)
	}
	return described[p].Leader, described[p].LeaderEpoch, nil
}

// findCoordinator asks a random broker for the group's coordinator. On error it returns 0.
func (c *client) findCoordinator(ctx context.Context) (int32, error) {
	resp, err := call[*kmsg.FindCoordinatorResponse](ctx, c, c.anyBroker(), 3, &kmsg.FindCoordinatorRequest{CoordinatorKey: group})
	if err := cmp.Or(err, errorOf(resp.ErrorCode)); err != nil {
		return 0, err
	}
	return resp.NodeID, nil
}
