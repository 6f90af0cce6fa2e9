//go:build integration

package console

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/adminclient"
)

// markup opens a dialog, or loads from another host, wherever a page does not treat it as text.
const markup = `"'><script>alert(1)</script><img src=//other.invalid onerror=alert(2)>{{7*7}}`

// The hostile names. A topic's name cannot be more hostile than long.
var (
	hostileTopic  = "hostile." + strings.Repeat("w", 241)
	hostileGroup  = "../a/b?c#d%2F \u202e" + markup
	hostileClient = "client\x1b[31m\n" + markup
	hostileUser   = "mallory" + markup
	hostileTxn    = "txn\u202e" + markup
)

// seed fills the cluster like that of a small shop:
//
//	orders (6 partitions), clickstream (12)   JSON; records keep arriving
//	payments (3)                              transactions: committed, aborted, and two that stay open
//	customers (3)                             compacted
//	sensors (3)                               one replica; partition N is on node N+1
//	hostileTopic (1)                          hostileRecords
//	billing                                   two classic members that read orders, and old offsets in payments
//	shipping                                  a member with the consumer protocol that reads orders
//	analytics                                 no members, and a growing lag in clickstream
//	hostileGroup                              a member named hostileClient that reads hostileTopic
func (c *cluster) seed(ctx context.Context) error {
	for _, do := range []func(context.Context) error{c.seedTopics, c.seedAccess, c.seedRecords, c.seedTransactions, c.seedGroups} {
		if err := do(ctx); err != nil {
			return fmt.Errorf("seed the cluster: %w", err)
		}
	}
	c.keepProducing()
	return c.awaitBrokers(ctx, 3)
}

func (c *cluster) seedTopics(ctx context.Context) error {
	sensors := kmsg.NewCreateTopicsRequestTopic()
	sensors.Topic, sensors.NumPartitions, sensors.ReplicationFactor = "sensors", -1, -1
	sensors.Configs = []kmsg.CreateTopicsRequestTopicConfig{{Name: "min.insync.replicas", Value: new("1")}}
	for p := range int32(3) {
		sensors.ReplicaAssignment = append(sensors.ReplicaAssignment, kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: p, Replicas: []int32{p + 1}})
	}
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = append(req.Topics, sensors)
	_, err := req.RequestWith(ctx, c.Kafka) // producing fails if the topic was refused
	return errors.Join(err,
		c.createTopic(ctx, "orders", 6, "retention.ms", "2592000000"), c.createTopic(ctx, "clickstream", 12), c.createTopic(ctx, "payments", 3),
		c.createTopic(ctx, "customers", 3, "cleanup.policy", "compact"), c.createTopic(ctx, hostileTopic, 1), c.awaitBrokers(ctx, 3))
}

func (c *cluster) seedAccess(ctx context.Context) error {
	_, err := c.Admin.AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{
		{Entity: kadm.ClientQuotaEntity{{Type: "user", Name: new("checkout")}}, Ops: []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 10 << 20}}},
		{Entity: kadm.ClientQuotaEntity{{Type: "client-id", Name: new(markup)}}, Ops: []kadm.AlterClientQuotaOp{{Key: "consumer_byte_rate", Value: 1 << 20}}},
	})
	return errors.Join(err, c.CreateUser(ctx, viewer), c.CreateUser(ctx, "checkout"), c.CreateUser(ctx, hostileUser),
		c.Allow(ctx, kadm.NewACLs().Allow("User:"+viewer).Topics("orders").Operations(kadm.OpRead)),
		c.Allow(ctx, kadm.NewACLs().Allow("User:"+viewer).Groups("billing").Operations(kadm.OpDescribe)),
		c.Allow(ctx, kadm.NewACLs().Allow("User:checkout").Topics("orders", "payments").Operations(kadm.OpWrite)),
		c.Allow(ctx, kadm.NewACLs().Allow("User:"+hostileUser).Groups(hostileGroup).Operations(kadm.OpRead)))
}

func pick(choices ...string) string { return choices[rand.IntN(len(choices))] }

func order(n int, at time.Time) *kgo.Record {
	return &kgo.Record{
		Topic: "orders", Partition: int32(n % 6), Timestamp: at, Key: fmt.Appendf(nil, "order-%d", 48000+n),
		Value: fmt.Appendf(nil, `{"id":%d,"customer":%q,"status":%q,"total":%d.%02d,"currency":"EUR","items":[{"sku":%q,"quantity":%d}]}`,
			7302918374650192001+n, pick("Ada Okafor", "Jonas Müller", "Mei Tanaka", "Lucía Romero"), pick("placed", "paid", "shipped"),
			5+rand.IntN(300), rand.IntN(100), pick("LAMP-204", "DESK-118", "MUG-007"), 1+rand.IntN(4)),
		Headers: []kgo.RecordHeader{{Key: "source", Value: []byte(pick("web", "app"))}},
	}
}

func click(n int, at time.Time) *kgo.Record {
	return &kgo.Record{Topic: "clickstream", Partition: int32(n % 12), Timestamp: at, Value: fmt.Appendf(nil, `{"session":"%08x","path":%q}`, rand.Uint32(), pick("/", "/cart", "/lamps"))}
}

// hostileRecords are at these offsets of hostileTopic.
func hostileRecords() []*kgo.Record {
	records := []*kgo.Record{
		0: {Key: []byte(markup), Value: []byte(markup), Headers: []kgo.RecordHeader{{Key: markup, Value: []byte(markup)}, {Key: "null"}, {Key: "", Value: []byte{}}}},
		1: {Value: []byte(`{"id":18446744073709551615,"price":0.10000000000000000001,"html":"</pre><script>alert(3)</script>","id":1e400}`)},
		2: {Key: []byte{}, Value: nil},
		3: {Key: nil, Value: []byte{}},
		4: {Key: []byte{0, 0, 0, 42}, Value: []byte("\x00\x01\xff\xfe\x89PNG\r\n\x1a\n")},
		5: {Value: []byte("invoice\u202efdp.exe \x1b[2J zero\u200bwidth\nevent: failure\ndata: \"forged\"\n\n")},
		6: {Key: []byte(strings.Repeat("k", 5000)), Value: []byte(strings.Repeat("long", 100_000) + "needle")},
		7: {Value: []byte(strings.Repeat("[", 9000) + strings.Repeat("]", 9000))},
	}
	for _, r := range records {
		r.Topic = hostileTopic
	}
	return records
}

func (c *cluster) seedRecords(ctx context.Context) error {
	records, began := hostileRecords(), time.Now().Add(-time.Hour)
	for n := range 1200 {
		at := began.Add(time.Duration(n) * 3 * time.Second)
		records = append(records, order(n, at), click(2*n, at), click(2*n+1, at))
	}
	for n := range 90 {
		records = append(records,
			&kgo.Record{Topic: "customers", Partition: int32(n % 3), Key: fmt.Appendf(nil, "customer-%d", n%30), Value: fmt.Appendf(nil, `{"tier":%q}`, pick("gold", "basic"))},
			&kgo.Record{Topic: "sensors", Partition: int32(n % 3), Key: fmt.Appendf(nil, "hall-%d", n%3), Value: fmt.Appendf(nil, "%.1f °C", 18+4*rand.Float64())})
	}
	for some := range slices.Chunk(records, 200) { // the age of a record is that of its batch
		if err := c.Kafka.ProduceSync(ctx, some...).FirstErr(); err != nil {
			return err
		}
	}
	return nil
}

// openFor lets the transactions outlast all tests, which share them.
const openFor = 3 * time.Hour

func (c *cluster) seedTransactions(ctx context.Context) error {
	for partition, id := range []string{"checkout-1", hostileTxn} {
		client, err := c.sharedClient(kgo.TransactionalID(id), kgo.TransactionTimeout(openFor))
		if err != nil {
			return err
		}
		for _, outcome := range []string{"settled", "declined", "undecided"} {
			payment := &kgo.Record{Topic: "payments", Partition: int32(partition), Key: []byte("payment-" + outcome), Value: fmt.Appendf(nil, `{"amount":%d}`, rand.IntN(500))}
			if err = errors.Join(client.BeginTransaction(), client.ProduceSync(ctx, payment).FirstErr()); err == nil && outcome != "undecided" {
				err = client.EndTransaction(ctx, outcome == "settled")
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

func (c *cluster) seedGroups(ctx context.Context) error {
	var analytics, billing kadm.Offsets
	for p := range int32(12) {
		analytics.AddOffset("clickstream", p, 120+int64(p), -1)
	}
	billing.AddOffset("payments", 0, 0, -1)
	for group, offsets := range map[string]kadm.Offsets{"analytics": analytics, "billing": billing} {
		if err := c.Admin.CommitAllOffsets(ctx, group, offsets); err != nil {
			return err
		}
	}
	for _, m := range []struct {
		group, client, topic string
		opts                 []kgo.Opt
	}{
		{"billing", "billing-1", "orders", nil},
		{"billing", "billing-2", "orders", nil},
		{"shipping", "shipping-1", "orders", []kgo.Opt{kgo.ServerSideBalancer()}},
		{hostileGroup, hostileClient, hostileTopic, nil},
	} {
		client, err := c.sharedClient(append(m.opts, kgo.ConsumerGroup(m.group), kgo.ClientID(m.client), kgo.ConsumeTopics(m.topic),
			kgo.AutoCommitInterval(time.Second), kgo.HeartbeatInterval(300*time.Millisecond), kgo.GreedyAutoCommit())...)
		if err != nil {
			return err
		}
		go func() {
			for client.Context().Err() == nil {
				client.PollFetches(client.Context())
			}
		}()
	}
	return lab.Await(ctx, "the groups to catch up", c.groupsCaughtUp)
}

func (c *cluster) groupsCaughtUp(ctx context.Context) (bool, string) {
	for _, g := range []struct {
		group, topic        string
		members, partitions int
		end                 int64
	}{{"billing", "orders", 2, 6, 200}, {"shipping", "orders", 1, 6, 200}, {hostileGroup, hostileTopic, 1, 1, int64(len(hostileRecords()))}} {
		d, err := adminclient.DescribeMembers(ctx, c.Admin, g.group)
		if d.State != "Stable" || len(d.Members) != g.members || slices.ContainsFunc(d.Members, func(m adminclient.Member) bool { return len(m.Assigned) == 0 }) {
			return false, fmt.Sprintf("%q as %+v, %v", g.group, d, err)
		}
		offsets, err := c.Admin.FetchOffsets(ctx, g.group)
		for p := range int32(g.partitions) {
			if offsets[g.topic][p].At < g.end {
				return false, fmt.Sprintf("%q at %v, %v", g.group, offsets, err)
			}
		}
	}
	return true, ""
}

// keepProducing gives the charts and the tails something to show.
func (c *cluster) keepProducing() {
	ctx := c.Kafka.Context()
	go func() {
		tick := time.NewTicker(400 * time.Millisecond)
		defer tick.Stop()
		for n := 1200; ; n++ {
			select {
			case now := <-tick.C:
				c.Kafka.TryProduce(ctx, order(n, now), nil)
				for range rand.IntN(12) {
					c.Kafka.TryProduce(ctx, click(n, now), nil)
				}
			case <-ctx.Done():
				return
			}
		}
	}()
}
