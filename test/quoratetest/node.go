package quoratetest

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/quorate/quorate/core/broker"
	"github.com/quorate/quorate/core/node/configs"
)

// Node is one broker of a cluster. It keeps its address and its data across restarts.
type Node struct {
	id      int
	cfg     configs.Config
	network *network
	log     *slog.Logger

	changing sync.Mutex          // serializes starts and stops
	closed   bool                // guarded by changing
	run      atomic.Pointer[run] // nil while stopped
}

// ID returns the broker's id. Ids start at 1.
func (n *Node) ID() int { return n.id }

// Addr returns the host:port for Kafka clients.
func (n *Node) Addr() string { return n.network.nodes[n.id].clients }

// AdminURL returns the URL of the web console, without a final slash. Metrics are at /metrics.
func (n *Node) AdminURL() string { return "http://" + n.network.nodes[n.id].admin }

// Stop shuts the node down as an operator would: it first hands its partitions to the other nodes, for which it waits
// up to five seconds. Stop returns once the node has stopped. It does nothing to a stopped node.
func (n *Node) Stop() error {
	n.changing.Lock()
	defer n.changing.Unlock()
	return n.end(context.Canceled)
}

// Kill is like Stop, but hands nothing over: clients lose their connections, and the other nodes must notice the loss
// and elect new leaders. Unlike a crash, it closes the node's files properly.
func (n *Node) Kill() error {
	n.changing.Lock()
	defer n.changing.Unlock()
	return n.end(broker.ErrNoHandover)
}

// Restart starts the node again, after a Stop if it is running. It does not wait for the node to serve clients, which
// needs a majority of the cluster; [Cluster.WaitReady] does.
func (n *Node) Restart() error {
	n.changing.Lock()
	defer n.changing.Unlock()
	if n.closed {
		return fmt.Errorf("quoratetest: restart node %d: the cluster is closed", n.id)
	}
	if err := n.end(context.Canceled); err != nil {
		return err
	}
	if err := n.network.up(n.id); err != nil {
		return fmt.Errorf("quoratetest: restart node %d: %w", n.id, err)
	}
	n.run.Store(startRun(n.cfg, n.network.dialer(n.id), n.log))
	return nil
}

// CutOff stops all traffic between this node and the others until Reconnect, like a network that drops packets. Clients
// can still reach the node. The cut outlasts a restart. It has no effect on a single broker.
func (n *Node) CutOff() {
	n.log.Info("the test cuts the node off")
	n.network.setCut(n.id, true)
}

// Reconnect undoes CutOff. [Cluster.WaitReady] waits for the node to catch up.
func (n *Node) Reconnect() {
	n.log.Info("the test reconnects the node")
	n.network.setCut(n.id, false)
}

func (n *Node) close() error {
	n.changing.Lock()
	defer n.changing.Unlock()
	n.closed = true
	return n.end(broker.ErrNoHandover)
}

// end stops the node if it is running, and returns its failure. The caller holds changing.
func (n *Node) end(cause error) error {
	r := n.run.Swap(nil)
	if r == nil {
		return nil
	}
	n.log.Info("the test stops the node", "handover", !errors.Is(cause, broker.ErrNoHandover))
	r.stop(cause)
	<-r.ended
	n.network.down(n.id)
	return r.failure()
}
