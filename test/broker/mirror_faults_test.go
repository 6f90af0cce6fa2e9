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

	"github.com/quorate/quorate/core"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/replication/mirror/source"
	"github.com/quorate/quorate/core/view/mirrors"
)

func TestDenialThatCannotBeCopiedOpensNothing(t *testing.T) {
	m := startMirrored(t, nil, func(c *core.Config) { c.API.Authorization.AllowIfNoACL = true })
	bob := m.as(t, "bob")
	bobSees := func() string {
		resp, err := (&kmsg.MetadataRequest{}).RequestWith(m.ctx, bob.SeedBrokers()[0])
		must(t, err)
		return fmt.Sprint(strings.Contains(shown(resp), "orders"))
	}
	m.await(bobSees, "true")
	forAlice, forBob, denial := rule(acl.Allow, acl.Read, acl.Topic, "orders"), rule(acl.Allow, acl.Read, acl.Topic, "orders"), rule(acl.Deny, acl.Read, acl.Topic, "*")
	forBob.Principal, denial.Principal = "User:bob", "Group:first"
	m.old.addACLs(t, forAlice)
	m.await(bobSees, "false")

	m.old.addACLs(t, denial, forBob)
	m.await(m.status, "Group:first")
	m.old.write(t, "refunds")
	remove := func(principal string) {
		filter := kmsg.DeleteACLsRequestFilter{ResourceType: 1, ResourcePatternType: 1, Operation: 1, PermissionType: 1, Principal: &principal}
		_, err := m.old.root.Request(m.ctx, &kmsg.DeleteACLsRequest{Filters: []kmsg.DeleteACLsRequestFilter{filter}})
		must(t, err)
	}
	remove("User:alice")
	denial.Principal = "Group:second" // its report shows that the mirror has seen the changes
	m.old.addACLs(t, denial)
	remove("Group:first")
	if m.await(m.status, "Group:second"); bobSees() != "false" || strings.Contains(m.status(), "refunds-0") {
		t.Fatalf("bob sees the topic: %s; the status is %s", bobSees(), m.status())
	}

	remove("Group:second")
	m.await(bobSees, "true")
	m.await(m.status, "refunds-0 following 1/1")
	forBob.Permission, forBob.Operation = acl.Deny, acl.All
	m.old.addACLs(t, forBob)
	m.await(bobSees, "false")
}

// forgetful makes a source drop each fetch session at its fourth request.
type forgetful struct {
	source.Conn
	dropped *atomic.Int32
}

func (c forgetful) Request(ctx context.Context, broker int32, req kmsg.Request) (kmsg.Response, error) {
	if fetch, ok := req.(*kmsg.FetchRequest); ok && fetch.SessionEpoch == 3 {
		fetch.SessionID ^= 1
		c.dropped.Add(1)
	}
	return c.Conn.Request(ctx, broker, req)
}

func TestIdlePartitionsOutliveTheirFetchSession(t *testing.T) {
	var dropped atomic.Int32
	m := startMirrored(t, nil, func(c *core.Config) {
		old, connect := c.Sources["old"], c.Sources["old"].Connect
		old.Connect = func() (source.Conn, error) {
			conn, err := connect()
			return forgetful{conn, &dropped}, err
		}
		c.Sources["old"] = old
	})
	for n := 1; dropped.Load() < 3; n++ {
		m.old.write(t, "refunds")
		m.await(m.status, fmt.Sprintf("refunds-0 following %d/", n))
	}
	m.old.write(t, "orders")
	m.await(m.status, "orders-0 following 2/2")
}

func TestMirrorIsNoFasterThanItsThrottle(t *testing.T) {
	const rate, records = 256 << 10, 16
	m := startMirrored(t, nil)
	must(t, order(m, mirrors.Create, mirrors.Order{Source: "old", BytesPerSecond: new(int64(rate))}))
	producer, began := m.old.open.client(t, kgo.ProducerBatchCompression(kgo.NoCompression())), time.Now()
	for range records {
		must(t, producer.ProduceSync(m.ctx, &kgo.Record{Topic: "orders", Value: make([]byte, rate/4)}).FirstErr())
	}
	if m.await(m.status, fmt.Sprintf("orders-0 following %d/", records+1)); time.Since(began) < time.Second {
		t.Errorf("the bytes of four seconds took %v", time.Since(began))
	}
}
