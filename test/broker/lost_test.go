package broker_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/consensus/consensustest"
	"github.com/quorate/quorate/core/broker"
	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/record"
	"github.com/quorate/quorate/test/must"
	"github.com/quorate/quorate/test/slow"
)

// halfBroken is three brokers, of which broker 2 is the controller.
type halfBroken struct {
	log     *consensustest.FakeCluster
	brokers []*broker.Broker
	cut     atomic.Bool // drops what broker 1 and some of its peers send each other on their cluster ports
}

func startHalfBroken(t *testing.T, cutFrom ...int32) *halfBroken {
	c := &halfBroken{log: consensustest.NewFakeCluster(3)}
	c.log.Elect(2, 1)
	peers := map[int32]string{1: freeAddress(t), 2: freeAddress(t), 3: freeAddress(t)}
	for id := int32(1); id <= 3; id++ {
		cfg := testConfig(t, id)
		cfg.ClusterBind, cfg.ClusterAdvertise, cfg.Peers, cfg.LeaveTimeout = peers[id], peers[id], peers, time.Millisecond
		cfg.API.RequestTimeout = time.Hour
		cfg.Interbroker.Dial = func(ctx context.Context, address string) (net.Conn, error) {
			socket, err := new(net.Dialer).DialContext(ctx, "tcp", address)
			isCut := slices.ContainsFunc(cutFrom, func(peer int32) bool {
				return (id == 1 && address == peers[peer]) || (id == peer && address == peers[1])
			})
			if err == nil && isCut {
				socket = lossyConn{socket, &c.cut}
			}
			return socket, err
		}
		c.brokers = append(c.brokers, runUntilCleanup(t, cfg, c.log.Replica(uint64(id))))
	}
	return c
}

// lists returns whether a broker's metadata has exactly these brokers.
func lists(ctx context.Context, b *kgo.Broker, ids ...int32) func() bool {
	return func() bool {
		resp, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, b)
		return err == nil && slices.EqualFunc(resp.Brokers, ids, func(b kmsg.MetadataResponseBroker, id int32) bool { return b.NodeID == id })
	}
}

// A client that knows only a broker that is cut off finds the others, and so does one whose request waits there.
func TestLostBrokerSendsClientsOn(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	ctx, c := within(t, time.Minute), startHalfBroken(t, 2, 3)
	first := &testBroker{addr: c.brokers[0].Addr("clients").String()}
	client := first.client(t)
	seed := client.SeedBrokers()[0]
	until(ctx, t, "all brokers are up", lists(ctx, seed, 1, 2, 3))
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Topics = []kmsg.CreateTopicsRequestTopic{{
		Topic: "orders", NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{1, 2, 3}}},
	}}
	created, err := create.RequestWith(ctx, seed)
	must.NoError(t, err)
	must.NoError(t, kerr.ErrorForCode(created.Topics[0].ErrorCode))
	patient := first.client(t, kgo.ProduceRequestTimeout(time.Hour))
	must.NoError(t, patient.ProduceSync(ctx, &kgo.Record{Topic: "orders"}).FirstErr())

	c.log.Replica(1).SetDown(true)
	c.cut.Store(true)
	must.NoError(t, patient.ProduceSync(ctx, &kgo.Record{Topic: "orders"}).FirstErr())
	until(ctx, t, "broker 1 lists only the others", lists(ctx, seed, 2, 3))
	must.NoError(t, first.client(t).ProduceSync(ctx, &kgo.Record{Topic: "orders"}).FirstErr())

	c.cut.Store(false)
	c.log.Replica(1).SetDown(false)
	until(ctx, t, "broker 1 is back", lists(ctx, seed, 1, 2, 3))
}

// sendRaw sends a request on a connection of its own, which no client library closes before ctx ends.
func sendRaw(ctx context.Context, t *testing.T, b *broker.Broker, req kmsg.Request) net.Conn {
	t.Helper()
	socket, err := new(net.Dialer).DialContext(ctx, "tcp", b.Addr("clients").String())
	must.NoError(t, err)
	t.Cleanup(func() { socket.Close() })
	deadline, _ := ctx.Deadline()
	must.NoError(t, socket.SetDeadline(deadline))
	_, err = socket.Write(protocol.AppendRequest(nil, protocol.RequestHeader{}, req))
	must.NoError(t, err)
	return socket
}

// askRaw sends a request on a connection from sendRaw, and waits for its answer.
func askRaw(socket net.Conn, req kmsg.Request) error {
	if _, err := socket.Write(protocol.AppendRequest(nil, protocol.RequestHeader{}, req)); err != nil {
		return err
	}
	_, err := protocol.ReadResponseFrame(socket, 1<<20)
	return err
}

// A broker closes its connections when it loses the cluster, and none once it is back. A client that does not read an idle
// connection notices the former only at its next request. franz-go 1.22.2 returns EOF if that is a FindCoordinator, and
// 1.22.5 retries.
func TestHealedBrokerHangsUpOnNoConnection(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	ctx, c := within(t, time.Minute), startHalfBroken(t, 2, 3)
	connect := func(id int) net.Conn {
		socket := sendRaw(ctx, t, c.brokers[id-1], &kmsg.ApiVersionsRequest{})
		_, err := protocol.ReadResponseFrame(socket, 1<<20)
		must.NoError(t, err)
		return socket
	}
	clientOf := func(id int) *kgo.Client {
		return (&testBroker{addr: c.brokers[id-1].Addr("clients").String()}).client(t, kgo.AlwaysRetryEOF(), kgo.DisableClientMetrics())
	}
	first, second := clientOf(1).SeedBrokers()[0], clientOf(2).SeedBrokers()[0]
	until(ctx, t, "all brokers are up", lists(ctx, second, 1, 2, 3))
	idle := clientOf(2)
	until(ctx, t, "groups have coordinators", func() bool {
		_, err := kadm.NewClient(idle).FetchOffsets(ctx, "early")
		return err == nil
	})
	until(ctx, t, "the idle client is connected to broker 1", lists(ctx, idle.Broker(1), 1, 2, 3))
	before := connect(1)
	kept := map[string]net.Conn{"to another broker": connect(3)}

	c.cut.Store(true)
	wantClosed(t, before)
	kept["from during the fault"] = connect(1)
	until(ctx, t, "broker 1 is fenced", lists(ctx, second, 2, 3))
	c.cut.Store(false)
	until(ctx, t, "broker 1 is unfenced", lists(ctx, second, 1, 2, 3))
	until(ctx, t, "broker 1 is back", lists(ctx, first, 1, 2, 3))
	kept["from after the fault"] = connect(1)

	// A lost broker hangs up after the first three, and a replaced one on any request that it takes for overdue.
	requests := []kmsg.Request{
		&kmsg.MetadataRequest{}, &kmsg.FindCoordinatorRequest{CoordinatorKey: "early"}, &kmsg.InitProducerIDRequest{},
		&kmsg.OffsetFetchRequest{Version: 2, Group: "early"},
	}
	patience := testConfig(t, 1).Vitals.Patience()
	for range 12 {
		for name, socket := range kept {
			for _, req := range requests {
				if err := askRaw(socket, req); err != nil {
					t.Fatalf("%T on the connection %s: %v", req, name, err)
				}
			}
		}
		time.Sleep(patience / 8) // the broker's interval between searches for overdue requests
	}

	for group := range 12 { // franz-go asks its brokers in turn
		_, err := kadm.NewClient(idle).FetchOffsets(ctx, fmt.Sprint("late-", group))
		must.NoError(t, err)
	}
}

func wantClosed(t *testing.T, socket net.Conn) {
	t.Helper()
	if rest, err := io.ReadAll(socket); err != nil || len(rest) > 0 {
		t.Errorf("got %d bytes and %v, want a closed connection", len(rest), err)
	}
}

// The broker already knows of its state when the request arrives, and cannot reach the controller.
func TestAdminRequestDoesNotWaitOnAReplacedBroker(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for name, cutFrom := range map[string][]int32{"lost": {2, 3}, "fenced": {2}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx, c := within(t, 20*time.Second), startHalfBroken(t, cutFrom...)
			first := &testBroker{addr: c.brokers[0].Addr("clients").String()}
			seed := first.client(t).SeedBrokers()[0]
			until(ctx, t, "all brokers are up", lists(ctx, seed, 1, 2, 3))
			c.log.Replica(1).SetDown(name == "lost")
			c.cut.Store(true)
			until(ctx, t, "broker 1 lists only the others", lists(ctx, seed, 2, 3))

			req := &kmsg.AlterClientQuotasRequest{Entries: []kmsg.AlterClientQuotasRequestEntry{{
				Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "client-id", Name: new("billing")}},
				Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Value: 1000}},
			}}}
			socket := sendRaw(ctx, t, c.brokers[0], req)
			frame, err := protocol.ReadResponseFrame(socket, 1<<20)
			must.NoError(t, err)
			var resp kmsg.AlterClientQuotasResponse
			must.NoError(t, resp.ReadFrom(frame[4:])) // after the correlation id
			if err := kerr.ErrorForCode(resp.Entries[0].ErrorCode); !kerr.IsRetriable(err) {
				t.Errorf("got %v, want a retriable error", err)
			}
			wantClosed(t, socket) // an error from a later timeout would leave it open
		})
	}
}

// stuckAppends is a file system on which writes to the segments of topic "orders" wait until freed is closed.
type stuckAppends struct {
	disk.OS
	caught func()
	freed  chan struct{}
}

func (fs stuckAppends) OpenFile(name string, flag int) (disk.File, error) {
	f, err := fs.OS.OpenFile(name, flag)
	if err == nil && strings.Contains(name, "orders-0") && strings.HasSuffix(name, ".log") {
		f = stuckFile{f, fs}
	}
	return f, err
}

type stuckFile struct {
	disk.File
	fs stuckAppends
}

func (f stuckFile) WritevAt(pieces [][]byte, at int64) (int64, error) {
	f.fs.caught()
	<-f.fs.freed
	return f.File.WritevAt(pieces, at)
}

// The append keeps the broker from stopping, after the other components have ended.
func TestStoppingBrokerHangsUpOnAStuckAppend(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	ctx, log := within(t, 20*time.Second), consensustest.NewFake()
	log.Elect(1)
	caught := make(chan struct{})
	fs := stuckAppends{caught: sync.OnceFunc(func() { close(caught) }), freed: make(chan struct{})}
	cfg := testConfig(t, int32(log.ID()))
	cfg.Replica.FS = fs
	b, err := broker.New(cfg, broker.MetadataLog{Client: log, ReplicaID: log.ID()}, testLogger(t))
	must.NoError(t, err)
	must.NoError(t, b.Listen())
	running, stop := context.WithCancel(ctx)
	done := make(chan error, 1)
	go func() { done <- b.Run(running, nil) }()
	defer func() {
		stop()
		close(fs.freed)
		must.NoError(t, <-done)
	}()
	only := &testBroker{addr: b.Addr("clients").String()}
	_, err = kadm.NewClient(only.client(t)).CreateTopic(ctx, 1, 1, nil, "orders")
	must.NoError(t, err)

	batch := record.NewBuilder()
	batch.Add(time.Now().UnixMilli(), nil, make([]byte, 900<<10)) // too large for the segment's buffer
	socket := sendRaw(ctx, t, b, &kmsg.ProduceRequest{Version: 3, Acks: -1, Topics: []kmsg.ProduceRequestTopic{
		{Topic: "orders", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch.Bytes()}}},
	}})
	select {
	case <-caught:
	case <-ctx.Done():
		t.Fatal("the append has not reached the segment")
	}
	stop()
	wantClosed(t, socket)
}
