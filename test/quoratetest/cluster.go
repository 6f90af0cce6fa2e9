package quoratetest

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
)

// Cluster is a set of brokers in this process.
type Cluster struct {
	nodes   []*Node
	network *network
	dir     string
	log     *logTail
	close   func() error // runs once
}

// Start starts a cluster, and returns once its brokers serve clients and its topics have leaders. The cluster is closed
// when the test ends. If the test has failed, it shows the end of the brokers' log.
func Start(t testing.TB, cfg Config) *Cluster {
	t.Helper()
	c, err := New(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		tail := c.log.String() // before the lines about stopping displace it
		if err := c.Close(); err != nil {
			t.Error(err)
		}
		if t.Failed() && cfg.Log == nil {
			t.Logf("quoratetest: the end of the brokers' log:\n%s", tail)
		}
	})
	return c
}

// New is like [Start], for a cluster that outlives a test, as in TestMain. ctx limits only the start. The caller must
// call Close.
func New(ctx context.Context, cfg Config) (*Cluster, error) {
	c, err := newCluster(cfg)
	if err != nil {
		return nil, fmt.Errorf("quoratetest: %w", err)
	}
	if err := c.start(ctx, cfg.Topics); err != nil {
		_ = c.Close() // it would repeat the failure of a node
		return nil, err
	}
	return c, nil
}

// newCluster reserves the ports and configures the nodes.
func newCluster(cfg Config) (*Cluster, error) {
	cfg, err := cfg.filled()
	if err != nil {
		return nil, err
	}
	c := &Cluster{log: &logTail{copy: cfg.Log}}
	c.close = sync.OnceValue(c.remove)
	if c.network, err = newNetwork(cfg.Nodes); err != nil {
		return nil, err
	}
	if c.dir, err = os.MkdirTemp("", "quoratetest-"); err != nil {
		return nil, errors.Join(err, c.network.close())
	}
	log := slog.New(slog.NewTextHandler(c.log, nil))
	for id := 1; id <= cfg.Nodes; id++ {
		config, err := cfg.load(id, c.network.nodes, filepath.Join(c.dir, fmt.Sprintf("node-%d", id)))
		if err != nil {
			return nil, errors.Join(err, c.Close())
		}
		c.nodes = append(c.nodes, &Node{id: id, cfg: config, network: c.network, log: log.With("node", id)})
	}
	return c, nil
}

func (c *Cluster) start(ctx context.Context, topics map[string]int) error {
	for _, n := range c.nodes {
		if err := n.Restart(); err != nil {
			return err
		}
	}
	if err := c.WaitReady(ctx); err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(topics)) {
		if err := c.CreateTopic(ctx, name, topics[name]); err != nil {
			return err
		}
	}
	return nil
}

// Addrs returns the host:port of every broker, for a client's bootstrap servers.
func (c *Cluster) Addrs() []string {
	var all []string
	for _, n := range c.nodes {
		all = append(all, n.Addr())
	}
	return all
}

// Nodes returns all nodes by ascending id, including stopped ones.
func (c *Cluster) Nodes() []*Node { return slices.Clone(c.nodes) }

// Close ends all nodes and deletes their data. It reports any node that has failed by itself. It may be called more than
// once.
func (c *Cluster) Close() error { return c.close() }

func (c *Cluster) remove() error {
	errs := make([]error, len(c.nodes))
	var closing sync.WaitGroup
	for i, n := range c.nodes {
		closing.Go(func() { errs[i] = n.close() })
	}
	closing.Wait()
	return errors.Join(append(errs, c.network.close(), os.RemoveAll(c.dir))...)
}
