package broker_test

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensustest"
	"github.com/quorate/quorate/core/broker"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/auth"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/kafka/server"
	"github.com/quorate/quorate/core/ops/impersonation"
	"github.com/quorate/quorate/test/must"
)

var (
	root  = impersonation.Identity{Principal: "User:root", Host: "127.0.0.1"}
	alice = impersonation.Identity{Principal: "User:alice", Host: "127.0.0.1"}
)

// pair is two brokers with ACLs. They advertise one and the same address, on listeners of different names that
// need a password, so only delegated clients can use them.
type pair struct {
	securedBroker
	brokers [2]*broker.Broker
	// While frozen is set, whatever broker 1 sends to broker 2 is lost. While dead is set, it cannot connect.
	frozen, dead atomic.Bool
}

func startPair(t *testing.T, change func(*broker.Config)) *pair {
	t.Helper()
	log := consensustest.NewFakeCluster(2)
	log.Elect(1, 1)
	payload, err := metadata.EncodeRecords([]metadata.Record{metadata.ClusterRecord{ID: "test"}, metadata.FeatureLevelRecord{Level: metadata.LatestFeatureLevel}})
	must.NoError(t, err)
	data := consensus.Envelope{ExpectedTerm: 1, Sequence: 1, Payload: payload}.Append(nil)
	must.NoError(t, log.Replica(1).Propose(t.Context(), consensus.Proposal{Group: consensus.Metadata, Term: 1, Sequence: 1, Data: data}).Err)
	p := &pair{}
	p.ctx = within(t, time.Minute)
	peers := map[int32]string{1: freeAddress(t), 2: freeAddress(t)}
	for i, name := range []string{"one", "two"} {
		cfg := testConfig(t, int32(i+1))
		cfg.ClusterBind, cfg.ClusterAdvertise, cfg.Peers = peers[cfg.BrokerID], peers[cfg.BrokerID], peers
		cfg.Listeners = []broker.Listener{{Name: name, Bind: "127.0.0.1:0", Host: "kafka.invalid", Port: 9092, SASL: []string{"SCRAM-SHA-256"}}}
		enforceACLs(&cfg, root.Principal)
		cfg.LeaveTimeout = time.Millisecond
		if i == 0 {
			cfg.Interbroker.Dial = p.dial
		}
		if change != nil {
			change(&cfg)
		}
		p.brokers[i] = runUntilCleanup(t, cfg, log.Replica(uint64(i+1)))
	}
	p.root = p.client(t, root)
	p.adm = kadm.NewClient(p.root)
	for _, b := range p.brokers {
		client, err := b.Delegates().Client(root)
		must.NoError(t, err)
		until(p.ctx, t, "both brokers serve clients", func() bool {
			resp, err := kmsg.NewPtrMetadataRequest().RequestWith(p.ctx, client.SeedBrokers()[0])
			return err == nil && len(resp.Brokers) == 2
		})
		client.Close()
	}
	return p
}

func until(ctx context.Context, t *testing.T, what string, holds func() bool) {
	t.Helper()
	for !holds() {
		select {
		case <-ctx.Done():
			t.Fatalf("timed out waiting until %s", what)
		case <-time.After(10 * time.Millisecond):
		}
	}
}

func (p *pair) dial(ctx context.Context, address string) (net.Conn, error) {
	if p.dead.Load() {
		return nil, errors.New("connection refused")
	}
	socket, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	return lossyConn{socket, &p.frozen}, nil
}

type lossyConn struct {
	net.Conn
	loses *atomic.Bool
}

func (c lossyConn) Write(p []byte) (int, error) {
	if c.loses.Load() {
		return len(p), nil
	}
	return c.Conn.Write(p)
}

// client returns a delegated client of broker 1.
func (p *pair) client(t *testing.T, who impersonation.Identity, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	c, err := p.brokers[0].Delegates().Client(who, opts...)
	must.NoError(t, err)
	t.Cleanup(c.Close)
	return c
}

// fill creates a topic with a partition on each broker, and writes count records to each.
func (p *pair) fill(t *testing.T, topic string, count int, written time.Time) {
	t.Helper()
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: topic, NumPartitions: -1, ReplicationFactor: -1, ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{
		{Partition: 0, Replicas: []int32{1}}, {Partition: 1, Replicas: []int32{2}},
	}}}
	created, err := create.RequestWith(p.ctx, p.root)
	must.NoError(t, err)
	must.NoError(t, kerr.ErrorForCode(created.Topics[0].ErrorCode))
	producer := p.client(t, root, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.UnknownTopicRetries(-1), kgo.ProducerLinger(0))
	for i := range 2 * count {
		r := &kgo.Record{Topic: topic, Partition: int32(i % 2), Value: []byte("x"), Timestamp: written.Add(time.Duration(i/2) * time.Minute)}
		must.NoError(t, producer.ProduceSync(p.ctx, r).FirstErr())
	}
}

// synced waits until broker 2 has applied all the metadata that broker 1 has.
func (p *pair) synced(t *testing.T) {
	t.Helper()
	index := p.brokers[0].Image().Index
	until(p.ctx, t, "broker 2 has caught up", func() bool { return p.brokers[1].Image().Index >= index })
}

func (p *pair) fetchError(t *testing.T, client *kgo.Client, broker int) error {
	t.Helper()
	req := fetchFrom("orders", 0)
	req.Topics[0].Partitions[0].Partition = int32(broker - 1)
	resp, err := req.RequestWith(p.ctx, client.Broker(broker))
	must.NoError(t, err)
	return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
}

func TestDelegatedClients(t *testing.T) {
	t.Parallel()
	p := startPair(t, nil)
	p.fill(t, "orders", 2, time.Now())

	t.Run("a group consumes from both brokers", func(t *testing.T) {
		member := p.client(t, root, kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.RequestRetries(100), kgo.FetchMaxWait(10*time.Millisecond))
		for read := 0; read < 4; {
			fetches := member.PollFetches(p.ctx)
			must.NoError(t, fetches.Err())
			read += fetches.NumRecords()
		}
		must.NoError(t, member.CommitUncommittedOffsets(p.ctx))
	})
	t.Run("DescribeCluster has the real addresses", func(t *testing.T) {
		resp, err := kmsg.NewPtrDescribeClusterRequest().RequestWith(p.ctx, p.root)
		must.NoError(t, err)
		if len(resp.Brokers) != 2 || resp.Brokers[1].Host != "kafka.invalid" {
			t.Errorf("got %+v", resp.Brokers)
		}
	})
	t.Run("ACLs and their hosts apply on both brokers", func(t *testing.T) {
		p.setACLs(t, rule(acl.Allow, acl.Read, acl.Topic, "orders"))
		p.synced(t)
		for who, want := range map[impersonation.Identity]error{
			alice: nil,
			{Principal: alice.Principal, Host: "::ffff:127.0.0.1"}: nil,
			{Principal: alice.Principal, Host: "192.0.2.7"}:        kerr.TopicAuthorizationFailed,
			{Principal: "User:bob", Host: alice.Host}:              kerr.TopicAuthorizationFailed,
		} {
			client := p.client(t, who, upTo(12))
			for broker := 1; broker <= 2; broker++ {
				if err := p.fetchError(t, client, broker); !errors.Is(err, want) {
					t.Errorf("%v on broker %d: got %v, want %v", who, broker, err, want)
				}
			}
		}
	})
	t.Run("each broker checks the password's fingerprint", func(t *testing.T) {
		fingerprint := func(broker int) auth.Fingerprint {
			return auth.Credentials(p.brokers[broker].Image().ScramCredential).Fingerprint("alice")
		}
		setPassword := func() { // the salt is new each time
			before := fingerprint(0)
			p.addUsers(t)
			until(p.ctx, t, "both brokers have the password", func() bool { return fingerprint(0) != before && fingerprint(0) == fingerprint(1) })
		}
		setPassword()
		who := alice
		who.Fingerprint = fingerprint(0)
		expect := func(when string, refused bool) {
			t.Helper()
			for broker := int32(1); broker <= 2; broker++ {
				host, _ := server.DelegatedEndpoint(broker)
				_, err := kmsg.NewPtrMetadataRequest().RequestWith(p.ctx, p.client(t, who, kgo.SeedBrokers(host)).SeedBrokers()[0])
				if (err != nil) != refused || refused && !strings.Contains(err.Error(), "log in again") {
					t.Errorf("broker %d, %s: got %v", broker, when, err)
				}
			}
		}
		expect("with the current password", false)
		setPassword()
		expect("after a new password", true)
	})
	t.Run("each broker closes the connections of a deleted user", func(t *testing.T) {
		who := alice
		who.Fingerprint = auth.Credentials(p.brokers[0].Image().ScramCredential).Fingerprint("alice")
		var open []*kgo.Broker
		for broker := range int32(2) {
			host, _ := server.DelegatedEndpoint(broker + 1)
			open = append(open, p.client(t, who, kgo.SeedBrokers(host)).SeedBrokers()[0])
			_, err := kmsg.NewPtrMetadataRequest().RequestWith(p.ctx, open[broker])
			must.NoError(t, err)
		}
		req := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
		req.Deletions = []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: "alice", Mechanism: int8(kadm.ScramSha256)}}
		resp, err := req.RequestWith(p.ctx, p.root)
		must.NoError(t, err)
		must.NoError(t, kerr.ErrorForCode(resp.Results[0].ErrorCode))
		for _, broker := range open {
			until(p.ctx, t, "the client has to connect again", func() bool {
				_, err := kmsg.NewPtrMetadataRequest().RequestWith(p.ctx, broker)
				return err != nil && strings.Contains(err.Error(), "log in again")
			})
		}
		p.addUsers(t)
	})
	t.Run("requests between brokers are not served", func(t *testing.T) {
		resp, err := kmsg.NewPtrApiVersionsRequest().RequestWith(p.ctx, p.root.Broker(2))
		must.NoError(t, err)
		for _, api := range resp.ApiKeys {
			if key := kmsg.Key(api.ApiKey); key == kmsg.Envelope || key == kmsg.AlterPartition {
				t.Errorf("%s is offered", key.Name())
			}
		}
	})
	t.Run("a client listener takes nobody's word", func(t *testing.T) {
		socket, err := net.Dial("tcp", p.brokers[0].Addr("one").String())
		must.NoError(t, err)
		defer socket.Close()
		if server.Delegate(socket, server.Person{Principal: root.Principal, Host: socket.LocalAddr().(*net.TCPAddr).AddrPort().Addr()}) == nil {
			t.Error("it accepted a principal without a login")
		}
	})
	t.Run("a waiting fetch delays nobody", func(t *testing.T) {
		elsewhere := impersonation.Identity{Principal: root.Principal, Host: "192.0.2.8"}
		ctx, stop := context.WithCancel(p.ctx)
		var wg sync.WaitGroup
		defer wg.Wait()
		defer stop()
		sent := fetchSent(make(chan struct{}, 1))
		waiter, req := p.client(t, elsewhere, upTo(12), kgo.WithHooks(sent)), fetchFrom("orders", 2)
		req.Topics[0].Partitions[0].Partition, req.MinBytes, req.MaxWaitMillis = 1, 1, 3_600_000
		wg.Go(func() {
			if _, err := req.RequestWith(ctx, waiter.Broker(2)); ctx.Err() == nil {
				t.Errorf("the fetch did not wait: %v", err)
			}
		})
		<-sent
		must.NoError(t, p.fetchError(t, p.client(t, elsewhere, upTo(12)), 2))
	})
}

type fetchSent chan struct{}

func (s fetchSent) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if key == kmsg.Fetch.Int16() {
		s <- struct{}{}
	}
}

func TestDelegatedClientsHaveQuotasAndLimits(t *testing.T) {
	t.Parallel()
	p := startPair(t, func(c *broker.Config) { c.Server.MaxConnectionsPerIP = 20 })
	p.fill(t, "orders", 1, time.Now())
	_, err := p.adm.AlterClientQuotas(p.ctx, []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user", Name: new("root")}}, Ops: []kadm.AlterClientQuotaOp{{Key: "consumer_byte_rate", Value: 1}},
	}})
	must.NoError(t, err)
	p.synced(t)
	for broker := 1; broker <= 2; broker++ {
		req := fetchFrom("orders", 0)
		req.Topics[0].Partitions[0].Partition = int32(broker - 1)
		resp, err := req.RequestWith(p.ctx, p.client(t, root, upTo(12)).Broker(broker))
		if err != nil || resp.ThrottleMillis == 0 {
			t.Errorf("broker %d did not throttle: %+v, %v", broker, resp, err)
		}
		host, _ := server.DelegatedEndpoint(int32(broker))
		for open := 0; open <= 20 && err == nil; open++ {
			client := p.client(t, impersonation.Identity{Principal: root.Principal, Host: "192.0.2.9"}, kgo.SeedBrokers(host))
			_, err = kmsg.NewPtrMetadataRequest().RequestWith(p.ctx, client.SeedBrokers()[0])
		}
		if err == nil || !strings.Contains(err.Error(), "max_connections_per_ip") {
			t.Errorf("broker %d: got %v, want the limit", broker, err)
		}
	}
}

// anyBrokerAnswers checks that requests for no particular broker, which a client sends to each in turn, succeed.
func (p *pair) anyBrokerAnswers(t *testing.T) {
	t.Helper()
	for range 6 {
		_, err := kmsg.NewPtrDescribeClusterRequest().RequestWith(p.ctx, p.root)
		must.NoError(t, err)
	}
}

func TestDelegationToABrokerThatIsDown(t *testing.T) {
	t.Parallel()
	p := startPair(t, nil)
	ask := func(client *kgo.Client) error {
		_, err := kmsg.NewPtrMetadataRequest().RequestWith(p.ctx, client.Broker(2))
		return err
	}
	patient := kgo.RequestTimeoutOverhead(15 * time.Minute)
	p.dead.Store(true)
	if err := ask(p.client(t, root, patient)); !errors.Is(err, impersonation.ErrUnreachable) {
		t.Errorf("dead: got %v", err)
	}
	p.anyBrokerAnswers(t)
	p.dead.Store(false)
	connected := p.client(t, root, patient)
	must.NoError(t, ask(connected))
	p.frozen.Store(true)
	for _, client := range []*kgo.Client{connected, p.client(t, root, patient)} {
		if err := ask(client); !errors.Is(err, impersonation.ErrUnreachable) {
			t.Errorf("frozen: got %v", err)
		}
	}
	p.anyBrokerAnswers(t)
	p.frozen.Store(false)
	until(p.ctx, t, "broker 2 is used again", func() bool { return ask(connected) == nil })
}
