package broker_test

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/broker"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/replication/mirror/source"
	"github.com/quorate/quorate/protocol/adminrpc/mirrors"
	"github.com/quorate/quorate/test/must"
	"github.com/quorate/quorate/test/slow"
)

// rewriter changes the requests to a source, and its responses.
type rewriter struct {
	source.Conn
	change func(message any)
}

func (c rewriter) Request(ctx context.Context, broker int32, req kmsg.Request) (kmsg.Response, error) {
	c.change(req)
	resp, err := c.Conn.Request(ctx, broker, req)
	if err == nil {
		c.change(resp)
	}
	return resp, err
}

func rewriting(change func(message any)) func(*broker.Config) {
	return func(c *broker.Config) {
		old, connect := c.Sources["old"], c.Sources["old"].Connect
		old.Connect = func() (source.Conn, error) {
			conn, err := connect()
			return rewriter{conn, change}, err
		}
		c.Sources["old"] = old
	}
}

// withGroups turns the principals User:@NAME into groups, which only Kafka can store.
func withGroups(message any) {
	if resp, ok := message.(*kmsg.DescribeACLsResponse); ok {
		for _, r := range resp.Resources {
			for i, a := range r.ACLs {
				r.ACLs[i].Principal = strings.Replace(a.Principal, "User:@", "Group:", 1)
			}
		}
	}
}

func TestDenialThatCannotBeCopiedOpensNothing(t *testing.T) {
	m := startMirrored(t, nil, rewriting(withGroups), func(c *broker.Config) { c.Static[settings.AllowIfNoACL] = "true" })
	bob := m.as(t, "bob")
	bobSees := func() string {
		resp, err := (&kmsg.MetadataRequest{}).RequestWith(m.ctx, bob.SeedBrokers()[0])
		must.NoError(t, err)
		return fmt.Sprint(strings.Contains(shown(resp), "orders"))
	}
	m.await(bobSees, "true")
	forAlice, forBob, denial := rule(acl.Allow, acl.Read, acl.Topic, "orders"), rule(acl.Allow, acl.Read, acl.Topic, "orders"), rule(acl.Deny, acl.Read, acl.Topic, "*")
	forBob.Principal, denial.Principal = "User:bob", "User:@first"
	m.old.addACLs(t, forAlice)
	m.await(bobSees, "false")

	m.old.addACLs(t, denial, forBob)
	m.await(m.status, "Group:first")
	m.old.write(t, "refunds")
	remove := func(principal string) {
		filter := kmsg.DeleteACLsRequestFilter{ResourceType: 1, ResourcePatternType: 1, Operation: 1, PermissionType: 1, Principal: &principal}
		_, err := m.old.root.Request(m.ctx, &kmsg.DeleteACLsRequest{Filters: []kmsg.DeleteACLsRequestFilter{filter}})
		must.NoError(t, err)
	}
	remove("User:alice")
	denial.Principal = "User:@second" // its report shows that the mirror has seen the changes
	m.old.addACLs(t, denial)
	remove("User:@first")
	m.await(m.status, "Group:second")
	if bobSees() != "false" || strings.Contains(m.status(), "refunds-0") {
		t.Fatalf("bob sees the topic: %s; the status is %s", bobSees(), m.status())
	}

	remove("User:@second")
	m.await(bobSees, "true")
	m.await(m.status, "refunds-0 following 1/1")
	forBob.Permission, forBob.Operation = acl.Deny, acl.All
	m.old.addACLs(t, forBob)
	m.await(bobSees, "false")
}

func TestIdlePartitionsOutliveTheirFetchSession(t *testing.T) {
	var dropped atomic.Int32
	m := startMirrored(t, nil, rewriting(func(message any) {
		if fetch, ok := message.(*kmsg.FetchRequest); ok && fetch.SessionEpoch == 3 {
			fetch.SessionID ^= 1
			dropped.Add(1)
		}
	}))
	for n := 1; dropped.Load() < 3; n++ {
		m.old.write(t, "refunds")
		m.await(m.status, fmt.Sprintf("refunds-0 following %d/", n))
	}
	m.old.write(t, "orders")
	m.await(m.status, "orders-0 following 2/2")
}

func TestMirrorIsNoFasterThanItsThrottle(t *testing.T) {
	slow.Test(t)
	const rate, records = 256 << 10, 16
	m := startMirrored(t, nil)
	must.NoError(t, order(m, mirrors.Create, mirrors.Order{Source: "old", BytesPerSecond: new(int64(rate))}))
	m.old.write(t, "refunds")
	m.await(m.status, "refunds-0 following 1/1") // so the copier has seen the throttle too
	producer, began := m.old.open.client(t, kgo.ProducerBatchCompression(kgo.NoCompression())), time.Now()
	for range records {
		must.NoError(t, producer.ProduceSync(m.ctx, &kgo.Record{Topic: "orders", Value: make([]byte, rate/4)}).FirstErr())
	}
	m.await(m.status, fmt.Sprintf("orders-0 following %d/", records+1))
	if time.Since(began) < time.Second {
		t.Errorf("the bytes of four seconds took %v", time.Since(began))
	}
}
