package stalediskguard

import (
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"
)

// foreignerTime is how long a node of another founding is reported after its last greeting.
const foreignerTime = 3 * idleInterval

// foreigners tracks the nodes of other foundings that have recently sent a hello. It is safe for concurrent use.
type foreigners struct {
	log *slog.Logger

	mu    sync.Mutex
	heard map[int32]time.Time
}

func (f *foreigners) add(self, peer hello) {
	f.mu.Lock()
	f.expireLocked()
	_, known := f.heard[peer.Node]
	room := len(f.heard) < maxPeers
	if known || room {
		f.heard[peer.Node] = time.Now()
	}
	f.mu.Unlock()
	if !known && room {
		f.log.Error("refused a node that belongs to another founding of the cluster", "node", peer.Node, "address", peer.Address,
			"its_cluster", peer.Cluster, "its_founding", peer.name(), "founding", self.name())
	}
}

func (f *foreigners) remove(node int32) {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.heard, node)
}

func (f *foreigners) nodes() []int32 {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.expireLocked()
	return slices.Sorted(maps.Keys(f.heard))
}

func (f *foreigners) expireLocked() {
	maps.DeleteFunc(f.heard, func(_ int32, at time.Time) bool { return time.Since(at) > foreignerTime })
}

func foreignError(nodes []int32) error {
	return fmt.Errorf("nodes %v belong to another founding of the cluster than this node: check that every node has its own data directory mounted; to give up a directory with all its topics, move it aside and start that node with cluster/join: true", nodes)
}
