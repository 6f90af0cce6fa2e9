//go:build integration && linux

package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/consensus/consensustest/fsyncpause"
	"github.com/quorate/quorate/test/network"
	"github.com/quorate/quorate/test/releases"
)

const (
	yearNodes   = 5
	yearSource  = "old" // the mirror's name for its source
	yearPartner = "partner"
)

// What prepare has found.
var (
	yearBinary          string // of the previous release
	yearSite            *network.Site
	errRelease, errSite error
)

func init() {
	prepare = func() {
		if yearWanted() {
			yearBinary, errRelease = releases.Binary(releases.Previous, "../../bin/releases") // no module can be fetched in the site
			yearSite, errSite = network.Enter()
		}
	}
}

// yearSettings make logs roll, wrap and shrink many times under a light load. Heartbeats, here and in amend, are slower
// than the defaults, so that several runs fit on two cores.
func yearSettings() map[string]any {
	settings := map[string]any{
		"default.replication.factor": 3, "offsets.topic.replication.factor": 3, "transaction.state.log.replication.factor": 3,
		"auto.create.topics.enable": false, "group.initial.rebalance.delay.ms": 0,
		"wal.segment.bytes": 1 << 20, "wal.size.bytes": 2 << 20, "log.segment.bytes": 64 << 10,
		"log.cleaner.backoff.ms": 2000, "log.retention.check.interval.ms": 2000,
		"broker.heartbeat.interval.ms": 500, "broker.session.timeout.ms": 3000, "replica.fetch.wait.max.ms": 1500,
		"authorizer.enable": true, "super.users": "User:" + adminUser,
	}
	maps.Copy(settings, chainSettings())
	maps.Copy(settings, queueSettings())
	return settings
}

// found starts the previous release, with each node on its own host, and the workloads.
func (y *year) found(ctx context.Context) {
	if errSite != nil || errors.Is(errRelease, releases.ErrNoHistory) {
		y.t.Skipf("SKIPPED, and so not tested: a year of operations: %v", cmp.Or(errSite, errRelease))
	}
	lan, err := yearSite.NewLAN()
	y.must(errors.Join(errRelease, err))
	y.t.Cleanup(func() { y.must(lan.Close()) })
	y.lan, y.keys, y.lastID = lan, newKeyring(y.t), yearNodes
	for id := network.Nodes + 1; id <= yearNodes; id++ {
		_, err := lan.Place(id)
		y.must(err)
	}
	outside := lab.Options{Backend: "solo", Nodes: 1, Hosts: map[int]string{1: lan.SiteAddress()}, Kafka: map[string]any{"wal.segment.bytes": 1 << 20}}
	y.source, y.partner = start(y.t, outside), newCluster(y.t, outside)
	y.store = y.t.TempDir()
	y.c = newCluster(y.t, lab.Options{
		Backend: *yearBackend, Nodes: yearNodes, Hosts: lan.Hosts(), Gated: true, Kafka: yearSettings(),
		SnapshotEntries: 200, RetainEntries: 50, TopicLimits: map[string]any{"checkpoint_interval": "5s", "max_lag_time": "5s"},
		Amend: y.amend, Launch: y.launch, Login: y.keys.administrator(),
	})
	for _, n := range y.c.Nodes() {
		n.Binary = yearBinary
		y.keys.issue(n.ID, y.c.Hosts[n.ID])
	}
	y.must(y.c.Start(ctx))
	y.awaitHealthy(ctx)
	y.createUsers(ctx)
	y.startWorkloads(ctx)
	y.awaitProgress(ctx)
}

// launch starts a node on its host, behind the node's own gate.
func (y *year) launch(n *lab.Node, start func() error) error {
	y.keys.brokers.Store(new(y.c.Bootstrap()))
	return y.lan.Launch(n, func(*fsyncpause.Gate) (int, error) {
		err := start()
		return n.PID(), err
	})
}

// place gives a node a new host, and a certificate for it.
func (y *year) place(id int) {
	address, err := y.lan.Place(id)
	y.must(err)
	y.c.Hosts[id] = address
	y.keys.issue(id, address)
	y.note("node %d is at %s", id, address)
}

func (y *year) amend(n *lab.Node, file map[string]any) {
	y.keys.secure(n, file)
	small := map[string]any{"options": map[string]any{"log_segment_bytes": consensusSegmentBytes}} // preallocation would hide growth
	consensus := file["consensus"].(map[string]any)
	consensus["timing"] = map[string]any{"heartbeat": "250ms", "election_timeout": "1500ms"}
	consensus["backends"] = map[string]any{"etcd-raft": small, "hashicorp-raft": small}
	file["tiering"] = map[string]any{"url": "file://" + y.store}
	file["mirror"] = map[string]any{"sources": map[string]any{
		yearSource:  map[string]any{"bootstrap": y.source.Bootstrap()},
		yearPartner: map[string]any{"bootstrap": y.partner.Bootstrap(), "refresh": "1s"},
	}}
	if cluster := file["cluster"].(map[string]any); cluster["join"] == true { // its first seeds may have been removed
		seeds := map[int]string{}
		for _, other := range n.Others() {
			seeds[other.ID] = other.Broker
		}
		cluster["peers"] = seeds
	}
}

// stop stops nodes at the same time. Each must exit with code 0.
func (y *year) stop(ctx context.Context, nodes ...*lab.Node) {
	y.t.Helper()
	var g errgroup.Group
	for _, n := range nodes {
		g.Go(func() error { return n.Stop(ctx) })
	}
	y.must(g.Wait())
}

// crash kills a node, and waits until its plugins have let go of its disk.
func (y *year) crash(ctx context.Context, n *lab.Node) {
	y.must(n.Kill())
	y.await(ctx, "the plugins to exit", func() error {
		if pids, err := n.Plugins(); err != nil || len(pids) > 0 {
			return errors.Join(err, fmt.Errorf("the processes %v", pids))
		}
		return nil
	})
}
