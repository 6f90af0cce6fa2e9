//go:build integration

package security

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// connections returns a connection to each broker as alice. Requests on them are not retried, so
// they fail if the broker hangs up.
func (c *cluster) connections(t *testing.T) (all []*kgo.Broker) {
	for _, n := range c.Nodes() {
		all = append(all, c.connect(t, n.Client, "SCRAM-SHA-512", c.file("right/alice")).SeedBrokers()[0])
	}
	return all
}

func seesOrders(t *testing.T, b *kgo.Broker) bool {
	resp, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new("orders")}}}).RequestWith(step(t), b)
	must.NoError(t, err)
	return resp.Topics[0].ErrorCode == 0
}

func isThrottled(t *testing.T, b *kgo.Broker) bool {
	resp, err := kmsg.NewPtrProduceRequest().RequestWith(step(t), b)
	must.NoError(t, err)
	return resp.ThrottleMillis > 0
}

func onEveryBroker(t *testing.T, brokers []*kgo.Broker, what string, probe func(*testing.T, *kgo.Broker) bool, want bool) {
	t.Helper()
	begun := time.Now()
	for i, b := range brokers {
		must.NoError(t, lab.Await(step(t), what, func(context.Context) (bool, string) { return probe(t, b) == want, fmt.Sprint("not on broker ", i+1) }))
	}
	t.Logf("%s: on every broker after %v", what, time.Since(begun).Round(time.Millisecond))
}

//test:gate /hashicorp-raft
//test:long /etcd-raft
func TestACLsAndQuotasApplyAndSurvive(t *testing.T) {
	for i, backend := range backends {
		t.Run(backend, func(t *testing.T) {
			c := startCluster(t, backend, 0)
			brokers := c.connections(t)
			onEveryBroker(t, brokers, "logged in", seesOrders, true)
			onEveryBroker(t, brokers, "no quota", isThrottled, false)
			c.admin(t, "acl", "add", "--deny", "--user", "alice", "--operation", "all", "--topic", "ord", "--prefix")
			onEveryBroker(t, brokers, "ACL added", seesOrders, false)
			c.admin(t, "acl", "remove", "--user", "alice", "--permission", "deny")
			onEveryBroker(t, brokers, "ACL removed", seesOrders, true)
			c.admin(t, "quota", "set", "--user", "alice", "producer_byte_rate=15") // less than an empty request
			onEveryBroker(t, brokers, "quota set", isThrottled, true)

			stored := func() string {
				return c.admin(t, "acl", "list") + c.admin(t, "quota", "list") + c.admin(t, "user", "list")
			}
			before := stored()
			for _, next := range []string{backend, backends[1-i]} {
				c.restartOn(t, next)
				brokers = c.connections(t)
				onEveryBroker(t, brokers, "password and ACL on "+next, seesOrders, true)
				onEveryBroker(t, brokers, "quota on "+next, isThrottled, true)
				if after := stored(); after != before {
					t.Errorf("ACLs, quotas and users on %s: got\n%s\nwant\n%s", next, after, before)
				}
			}
			c.admin(t, "quota", "remove", "--user", "alice")
			onEveryBroker(t, brokers, "quota removed", isThrottled, false)
		})
	}
}

// restartOn restarts all nodes, with an export and a restore if the backend changes.
func (c *cluster) restartOn(t *testing.T, backend string) {
	var g errgroup.Group
	for _, n := range c.Nodes() {
		g.Go(func() error { return n.Stop(step(t)) })
	}
	must.NoError(t, g.Wait())
	if backend != c.Backend {
		c.migrate(t, backend)
	}
	must.NoError(t, c.Start(step(t)))
	c.admin(t, "cluster", "health", "--wait")
}

//test:long
func TestKafkaToolsManageACLsAndQuotas(t *testing.T) {
	need(t, "java")
	c := startCluster(t, backends[0], 0)
	for _, tt := range []struct{ command, want string }{
		{"AclCommand --add --allow-principal User:alice --consumer --topic orders --group billing", "Adding ACLs"},
		{"AclCommand --add --deny-principal User:bob --deny-host 192.0.2.7 --operation All --topic ord --resource-pattern-type prefixed", "Adding ACLs"},
		{"AclCommand --list --topic orders --resource-pattern-type match", "principal=User:bob, host=192.0.2.7, operation=ALL, permissionType=DENY"},
		{"AclCommand --remove --force --topic ord --resource-pattern-type prefixed", ""},
		{"ConfigCommand --alter --entity-type users --entity-name alice --add-config producer_byte_rate=1000000", "Completed"},
		{"ConfigCommand --alter --entity-type clients --entity-default --add-config request_percentage=200", "Completed"},
		{"ConfigCommand --alter --entity-type users --entity-name bob --add-config SCRAM-SHA-256=[iterations=8192,password=secret]", "Completed"},
		{"ConfigCommand --describe --entity-type users", `(?s)alice' are producer_byte_rate=1000000.*bob' are SCRAM-SHA-256=iterations=8192`},
		{"ConfigCommand --alter --entity-type clients --entity-default --delete-config request_percentage", "Completed"},
	} {
		args := append(strings.Fields("org.apache.kafka.tools."+tt.command), "--bootstrap-server", c.Node(2).Client, "--command-config", c.file("right/admin/java.properties"))
		if out := run(t, "", java(t, args...)...); !regexp.MustCompile(tt.want).MatchString(out) {
			t.Errorf("%s does not print %q:\n%s", tt.command, tt.want, out)
		}
	}
	left := c.admin(t, "acl", "list") + c.admin(t, "quota", "list")
	if !strings.Contains(left, "billing") || strings.Contains(left, "bob") || strings.Contains(left, "request_percentage") {
		t.Errorf("got these ACLs and quotas, want billing but neither bob nor request_percentage:\n%s", left)
	}
}
