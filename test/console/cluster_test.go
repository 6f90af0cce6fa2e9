//go:build integration

package console

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/adminclient/schemas/schemastest"
	"github.com/quorate/quorate/test/must"
)

// The users. They all have the same password.
const (
	admin    = "admin"  // a super user
	viewer   = "viewer" // may read the topic orders, and describe the group billing
	password = "correct horse battery staple"
)

// prefix is where the proxy in front of node 2 serves the console.
const prefix = "/tools/kafka"

type section = map[string]any

// cluster is the cluster that the tests share. Node 1 has the default console, node 2 is behind a proxy, and node 3 is
// read-only. Only node 1 has the schema registry. The tests run one at a time, and change only what they have created.
type cluster struct {
	*lab.Cluster
	Kafka *kgo.Client // logged in as admin; it writes to the partition that a record names
	Admin *kadm.Client
	// The roots of the consoles, which end with a slash.
	Root, ProxiedRoot, ReadOnlyRoot string

	Registry    *schemastest.Registry // it has the login of admin
	RegistryURL string

	Source *lab.Cluster // the source "old" of mirrors; it is not running

	keepDown bool
}

var startShared = sync.OnceValues(func() (*cluster, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 2*patience)
	defer cancel()
	nodes, err := lab.New(lab.Options{Binary: binary, Dir: workDir, Backend: "etcd-raft", Nodes: 3, ClusterTLS: true, Kafka: section{
		"authorizer.enable": true, "super.users": "User:" + admin,
		"offsets.topic.num.partitions": 6, "transaction.state.log.num.partitions": 3, "group.initial.rebalance.delay.ms": 0,
		"log.cleaner.backoff.ms": 200, "transaction.max.timeout.ms": openFor.Milliseconds(),
	}})
	if err != nil {
		return nil, err
	}
	closers = append(closers, nodes.Close)
	c := &cluster{Cluster: nodes}
	for _, do := range []func(context.Context) error{c.configure, c.configureSource, c.Start, c.connect, c.seed} {
		if err := do(ctx); err != nil {
			return nil, fmt.Errorf("%w\n%s", err, c.Logs(15))
		}
	}
	return c, nil
})

// shared returns the cluster. All its nodes run, unless the test has called nodeDown.
func shared(t *testing.T) *cluster {
	t.Helper()
	need(t, "chromium")
	c, err := startShared()
	must.NoError(t, err)
	if n := c.Node(3); !n.Running() && !c.keepDown {
		must.NoError(t, lab.StartNodes(step(t), n))
		must.NoError(t, c.awaitBrokers(step(t), 3))
	}
	return c
}

// killNode kills node 3 for the rest of the test. The cluster takes some seconds to notice.
func killNode(t *testing.T) *cluster {
	t.Helper()
	c := shared(t)
	must.NoError(t, c.Node(3).End())
	c.keepDown = true
	t.Cleanup(func() { c.keepDown = false })
	return c
}

// nodeDown is like killNode, but waits until the other nodes have taken over. Partition 2 of the topic sensors then has
// no leader.
func nodeDown(t *testing.T) *cluster {
	t.Helper()
	need(t, "chromium")
	c, err := startShared()
	must.NoError(t, err)
	c.keepDown = true // it may still be down from the test before
	killNode(t)
	must.NoError(t, c.awaitBrokers(step(t), 2))
	return c
}

func (c *cluster) configure(context.Context) error {
	passwordFile := filepath.Join(workDir, "password")
	err := os.WriteFile(passwordFile, []byte(password), 0o600)
	c.Registry = &schemastest.Registry{User: admin, Password: password}
	registry := httptest.NewServer(c.Registry)
	closers, c.RegistryURL = append(closers, func() error { registry.Close(); return nil }), registry.URL
	consoles := map[int]section{
		1: {"schema_registry": section{"url": registry.URL, "user": admin, "password_file": passwordFile}},
		2: {"path_prefix": prefix}, 3: {"mode": "read-only"},
	}
	for _, n := range c.Nodes() {
		err = errors.Join(err, n.Edit(func(file section) {
			file["first_user"] = section{"name": admin, "password_file": passwordFile}
			file["listeners"] = []section{{"name": "clients", "bind": n.Client, "sasl": []string{"SCRAM-SHA-256"}}}
			if console, ok := consoles[n.ID]; ok {
				file["admin"] = section{"bind": n.Admin, "console": console}
			}
		}))
	}
	proxy := httptest.NewServer(httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: c.Node(2).Admin}))
	closers = append(closers, func() error { proxy.CloseClientConnections(); proxy.Close(); return nil })
	c.Root, c.ProxiedRoot, c.ReadOnlyRoot = "http://"+c.Node(1).Admin+"/", proxy.URL+prefix+"/", "http://"+c.Node(3).Admin+"/"
	return err
}

func (c *cluster) connect(ctx context.Context) (err error) {
	if c.Kafka, err = c.sharedClient(); err != nil {
		return err
	}
	c.Admin = kadm.NewClient(c.Kafka)
	return c.awaitBrokers(ctx, 3)
}

func (c *cluster) newClient(opts ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(c.Bootstrap()[:2]...), kgo.SASL(scram.Auth{User: admin, Pass: password}.AsSha256Mechanism()),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(50 * time.Millisecond), kgo.ProducerLinger(0),
	}, opts...)...)
}

// sharedClient returns a client of admin that lasts until all tests have ended.
func (c *cluster) sharedClient(opts ...kgo.Opt) (*kgo.Client, error) {
	ctx, cancel := context.WithCancel(context.Background())
	client, err := c.newClient(append(opts, kgo.WithContext(ctx))...)
	closers = append(closers, func() error { cancel(); return nil }) // Close would wait for a node that is down
	return client, err
}

// Client returns a client of admin that lasts until the test ends.
func (c *cluster) Client(t *testing.T, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	client, err := c.newClient(opts...)
	must.NoError(t, err)
	t.Cleanup(client.Close)
	return client
}

// awaitBrokers waits until each of the first count nodes sees exactly those, in sync wherever they have a replica.
func (c *cluster) awaitBrokers(ctx context.Context, count int) error {
	for _, n := range c.Nodes()[:count] {
		client, err := c.newClient(kgo.SeedBrokers(n.Client))
		if err != nil {
			return err
		}
		defer client.Close()
		if err := lab.Await(ctx, fmt.Sprintf("node %d to see %d brokers", n.ID, count), func(ctx context.Context) (bool, string) {
			return settled(ctx, client, count)
		}); err != nil {
			return err
		}
	}
	return nil
}

func settled(ctx context.Context, client *kgo.Client, brokers int) (bool, string) {
	resp, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, client.SeedBrokers()[0])
	if err != nil {
		return false, err.Error()
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			alive := slices.DeleteFunc(p.Replicas, func(id int32) bool { return int(id) > brokers })
			if len(alive) > 0 && (len(p.ISR) != len(alive) || !slices.Contains(alive, p.Leader)) {
				return false, fmt.Sprintf("%s-%d with leader %d and ISR %v", *t.Topic, p.Partition, p.Leader, p.ISR)
			}
		}
	}
	return len(resp.Brokers) == brokers, fmt.Sprint(len(resp.Brokers), " brokers")
}

// CreateTopic creates a topic with three replicas that lasts until the test ends. settings are names and values.
func (c *cluster) CreateTopic(t *testing.T, name string, partitions int32, settings ...string) {
	t.Helper()
	must.NoError(t, c.createTopic(step(t), name, partitions, settings...))
	c.awaitTopic(t, name, true)
	t.Cleanup(func() { _, _ = c.Admin.DeleteTopic(step(t), name) }) // the test may have deleted it
}

func (c *cluster) createTopic(ctx context.Context, name string, partitions int32, settings ...string) error {
	configs := map[string]*string{}
	for pair := range slices.Chunk(settings, 2) {
		configs[pair[0]] = &pair[1]
	}
	_, err := c.Admin.CreateTopic(ctx, partitions, 3, configs, name)
	return err
}

// CreateUser creates a user without permissions. Call awaitMetadata before it logs in.
func (c *cluster) CreateUser(ctx context.Context, name string) error {
	altered, err := c.Admin.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{{User: name, Mechanism: kadm.ScramSha256, Iterations: 4096, Password: password}})
	if err != nil {
		return err
	}
	return altered.Error()
}

// Allow creates ACLs.
func (c *cluster) Allow(ctx context.Context, acls *kadm.ACLBuilder) error {
	results, err := c.Admin.CreateACLs(ctx, acls.ResourcePatternType(kadm.ACLPatternLiteral))
	for _, r := range results {
		err = errors.Join(err, r.Err)
	}
	return err
}

// awaitMetadata waits until every node has applied the changes so far. A node applies them in order, so it waits for
// one more.
func (c *cluster) awaitMetadata(t *testing.T) {
	t.Helper()
	name := "fence-" + rand.Text()
	must.NoError(t, c.createTopic(step(t), name, 1))
	c.awaitTopic(t, name, true)
	_, err := c.Admin.DeleteTopic(step(t), name)
	must.NoError(t, err)
	c.awaitTopic(t, name, false)
}

// awaitTopic waits until every node knows a topic and its leaders have opened it, or until no node knows it.
func (c *cluster) awaitTopic(t *testing.T, name string, exists bool) {
	t.Helper()
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: &name}}
	must.NoError(t, lab.Await(step(t), "topic "+name, func(ctx context.Context) (bool, string) {
		for _, n := range c.Nodes() {
			if !n.Running() {
				continue
			}
			if resp, err := req.RequestWith(ctx, c.Kafka.Broker(n.ID)); err != nil || (resp.Topics[0].ErrorCode == 0) != exists {
				return false, fmt.Sprintf("node %d disagree: %v", n.ID, err)
			}
		}
		if !exists {
			return true, ""
		}
		ends, err := c.Admin.ListEndOffsets(ctx, name)
		return errors.Join(err, ends.Error()) == nil, fmt.Sprint(err, ends.Error())
	}))
}
