package lab

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/cmd/lab/netdelay"
	"github.com/quorate/quorate/consensus/consensustest/ports"
)

// Options describe a cluster.
type Options struct {
	Binary  string // the quorate executable
	Dir     string // parent of all files; must exist
	Backend string // etcd-raft, hashicorp-raft, solo, external, or a name in Sections
	// External is the executable of the external backend.
	External string
	// ExternalArgs and ExternalEnv are its arguments and variables.
	ExternalArgs []string
	ExternalEnv  map[string]string
	// ExternalLines means that it speaks lines of JSON.
	ExternalLines bool
	// BackendOptions are the backend's own settings.
	BackendOptions map[string]any
	// StartTimeout is how long a plugin may take to start; 0: the default.
	StartTimeout time.Duration
	// Sections are the named backends in every node's file.
	Sections map[string]Section
	Nodes    int
	// Joinable gives a single node the addresses that other nodes need in order to join it.
	Joinable bool
	// Kafka are settings for the kafka section of every node's file.
	Kafka map[string]any
	// Replication is the brokers' default for quorate.replication; empty: in-sync replicas.
	Replication string
	// TopicLimits are settings for consensus/topics in every node's file.
	TopicLimits map[string]any
	// ClusterTLS runs brokers and plugins over mutual TLS with generated certificates.
	ClusterTLS bool
	// SnapshotEntries and RetainEntries bound the metadata log; 0: the default.
	SnapshotEntries, RetainEntries int
	// Proxies puts a proxy into every link between nodes, for Cut and Isolate. A
	// node that is not running then appears to hang up instead of refusing the connection.
	Proxies bool
	// Distance delays all traffic between the initial nodes, but not that of clients. It implies Proxies.
	Distance netdelay.Layout
	// Gated starts every node behind a gate for its syncs, for Node.HangDisk.
	Gated bool
	// Env is added to the environment of every node.
	Env []string
	// WorkDir is the working directory of every node; empty: its own Dir, by which Plugins finds its plugins.
	WorkDir string
	// Flags are added to every node's `quorate serve`.
	Flags []string
	// Racks puts node N into the rack "rack-N".
	Racks bool
	// Hosts are the IP addresses of the nodes, by id. A node without one listens on loopback. Nothing is encrypted or
	// authenticated because of them, so they must belong to a private network namespace. Not for use with Proxies.
	Hosts map[int]string
	// Launch, if set, surrounds each Node.Start, for example to call start in the node's network namespace.
	Launch func(n *Node, start func() error) error
	// Amend, if set, changes a node's config file whenever that is written from scratch.
	Amend func(n *Node, file map[string]any)
	// Ended, if set, is called by Close once no node runs.
	Ended func(*Cluster) error
	// Login is needed if Amend secures the listeners.
	Login Login
}

// Cluster is a set of nodes that know each other.
type Cluster struct {
	Options
	nodes   map[int]*Node
	certs   *Certificates
	network *network     // empty without proxies
	temp    string       // the nodes' TMPDIR
	ports   []*ports.Set // held until Close, even while nodes are down
}

// New writes the nodes' config files and reserves their ports. Nothing is started.
func New(opts Options) (*Cluster, error) {
	if _, err := os.Stat(opts.Binary); err != nil {
		return nil, fmt.Errorf("no quorate binary: %w (build it with: make build)", err)
	}
	opts.Sections = maps.Clone(opts.Sections)
	opts.Proxies = opts.Proxies || !opts.Distance.IsZero()
	c := &Cluster{Options: opts, nodes: make(map[int]*Node, opts.Nodes), network: newNetwork()}
	if err := c.found(); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

// found creates the initial nodes.
func (c *Cluster) found() (err error) {
	if c.temp, err = makeTemp(); err != nil {
		return err
	}
	if c.ClusterTLS {
		if c.certs, err = newCertificates(filepath.Join(c.Dir, "tls"), c.Options.Nodes); err != nil {
			return err
		}
	}
	for id := 1; id <= c.Options.Nodes; id++ {
		if _, err := c.newNode(id); err != nil {
			return err
		}
	}
	if c.Proxies {
		if err := c.connect(); err != nil {
			return err
		}
	}
	for _, n := range c.nodes {
		if err := n.writeConfig(); err != nil {
			return err
		}
	}
	return nil
}

func (c *Cluster) newNode(id int) (*Node, error) {
	numbers, err := c.reserve(3)
	if err != nil {
		return nil, err
	}
	n := &Node{
		ID:        id,
		Client:    c.address(id, numbers[0]),
		Broker:    c.address(id, numbers[1]),
		Admin:     c.address(id, numbers[2]),
		Dir:       filepath.Join(c.Dir, fmt.Sprintf("node-%d", id)),
		cluster:   c,
		backend:   c.Backend,
		sections:  map[string]Section{},
		endpoints: map[string]endpoint{},
	}
	peer, err := n.newEndpoint(peerOffsets...)
	if err != nil {
		return nil, err
	}
	n.Raft, n.raftProxy = peer.listen, peer.proxy
	n.endpoints[c.Backend] = endpoint{} // the first backend uses consensus/peer
	maps.Copy(n.sections, c.Sections)
	c.nodes[id] = n
	return n, nil
}

// address returns the address of a node's port.
func (c *Cluster) address(id, port int) string {
	if host, ok := c.Hosts[id]; ok {
		return net.JoinHostPort(host, strconv.Itoa(port))
	}
	return loopback(port)
}

// reserve reserves ports until Close, each together with the ports at the given offsets.
func (c *Cluster) reserve(count int, offsets ...int) ([]int, error) {
	reserved, err := ports.ReserveWith(count, offsets...)
	if err != nil {
		return nil, err
	}
	c.ports = append(c.ports, reserved)
	return reserved.Numbers, nil
}

// Add creates a node that joins the cluster through seeds; the other nodes' config files are unchanged. The
// node is not started.
func (c *Cluster) Add(id int, seeds ...*Node) (*Node, error) {
	if c.nodes[id] != nil {
		return nil, fmt.Errorf("node %d already exists", id)
	}
	n, err := c.newNode(id)
	if err != nil {
		return nil, err
	}
	n.join = seeds
	if c.certs != nil {
		if err := c.certs.Issue(nodeName(id), replicaName(id)); err != nil {
			return nil, err
		}
	}
	return n, n.writeConfig()
}

// Grow adds count nodes with the next ids, which join through the first three nodes. Their consensus/role is role,
// unless that is empty. The nodes are not started.
func (c *Cluster) Grow(count int, role string) ([]*Node, error) {
	old := c.Nodes()
	var added []*Node
	for i := range count {
		n, err := c.Add(old[len(old)-1].ID+1+i, old[:min(3, len(old))]...)
		if err == nil && role != "" {
			err = n.SetRole(role)
		}
		if err != nil {
			return nil, err
		}
		added = append(added, n)
	}
	return added, nil
}

// Forget removes a stopped node from the cluster.
func (c *Cluster) Forget(id int) error {
	if n := c.nodes[id]; n == nil || n.Running() {
		return fmt.Errorf("node %d is running or does not exist", id)
	}
	delete(c.nodes, id)
	return nil
}

// Start starts every node and waits until all are ready.
func (c *Cluster) Start(ctx context.Context) error { return StartNodes(ctx, c.Nodes()...) }

// StartNodes starts the given nodes at once and waits until all are ready.
func StartNodes(ctx context.Context, nodes ...*Node) error {
	for _, n := range nodes {
		if err := n.Start(); err != nil {
			return err
		}
	}
	for _, n := range nodes {
		if err := n.AwaitReady(ctx); err != nil {
			return err
		}
	}
	return nil
}

// Node returns the node with the given id. Ids start at 1.
func (c *Cluster) Node(id int) *Node { return c.nodes[id] }

// Nodes returns every node by ascending id.
func (c *Cluster) Nodes() []*Node {
	out := make([]*Node, 0, len(c.nodes))
	for _, id := range slices.Sorted(maps.Keys(c.nodes)) {
		out = append(out, c.nodes[id])
	}
	return out
}

// Bootstrap returns the client address of every node.
func (c *Cluster) Bootstrap() []string {
	var out []string
	for _, n := range c.Nodes() {
		out = append(out, n.Client)
	}
	return out
}

// Close kills all running nodes, and removes their temporary files. Dir stays.
func (c *Cluster) Close() error {
	var errs []error
	for _, n := range c.Nodes() {
		errs = append(errs, n.End())
		n.disk.close()
	}
	if c.Ended != nil {
		errs = append(errs, c.Ended(c))
	}
	c.network.proxies.Close()
	c.network.line.Stop()
	for _, p := range c.ports {
		errs = append(errs, p.Release())
	}
	return errors.Join(append(errs, removeTemp(c.temp))...)
}

// Logs returns the last lines of every node's log, for a failure report.
func (c *Cluster) Logs(lines int) string {
	var b strings.Builder
	for _, n := range c.Nodes() {
		fmt.Fprintf(&b, "--- node %d (%s)\n%s\n", n.ID, n.logFile(), n.tail(lines))
	}
	return b.String()
}

// Slack multiplies the expected duration to give a test's timeout. A timeout exists to end a hung
// test, and must not depend on the machine's speed.
const Slack = 5

// Await polls until ok reports true. If ctx ends first, the error names the condition and the last observed state.
func Await(ctx context.Context, what string, ok func(context.Context) (bool, string)) error {
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	var seen string
	for {
		var done bool
		if done, seen = ok(ctx); done {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("waited for %s, saw %s: %w", what, seen, ctx.Err())
		case <-tick.C:
		}
	}
}

// SetBackend writes every node's config file from scratch, with another backend and the current value of External. It
// sends no signal; see Wish.
func (c *Cluster) SetBackend(name string) error {
	c.Backend = name
	for _, n := range c.Nodes() {
		n.backend = name
		if err := n.writeConfig(); err != nil {
			return err
		}
	}
	return nil
}
