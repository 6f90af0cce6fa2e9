package rediscovery

import (
	"maps"
	"sync"
	"time"

	"github.com/quorate/quorate/protocol"
)

const (
	// trusted is how long a notice counts. Its sender repeats it for as long as it matters.
	trusted = 10 * time.Second
	// maxKnown bounds the brokers in a book.
	maxKnown = 1024
)

// A notice is both the argument and the result of the call.
type notice struct {
	Cluster  string           `json:"cluster"`
	Broker   int32            `json:"broker"`
	Replica  uint64           `json:"replica"`
	Listener string           `json:"listener"`
	Moves    map[uint64]move  `json:"moves,omitempty"`  // by generation
	Others   map[int32]string `json:"others,omitempty"` // the listeners that it knows at first hand
}

// A move is where a replica is, if its log says otherwise.
type move struct {
	Address  string `json:"address"`
	Stranded bool   `json:"stranded,omitempty"` // no leader has reached it for a while
}

type heard struct {
	notice
	at time.Time
}

// book holds the recent notices. It is safe for concurrent use.
type book struct {
	mu      sync.Mutex
	own     map[uint64]move // replaced, never changed
	notices map[int32]heard
}

func newBook() *book { return &book{notices: map[int32]heard{}} }

// lock takes mu, and drops the notices that no longer count.
func (b *book) lock(now time.Time) {
	b.mu.Lock()
	maps.DeleteFunc(b.notices, func(_ int32, h heard) bool { return now.Sub(h.at) > trusted })
}

func (b *book) setMoves(own map[uint64]move) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.own = own
}

// notice returns this node's.
func (b *book) notice(cfg *Config) notice {
	n := notice{Cluster: cfg.Cluster(), Broker: cfg.BrokerID, Replica: cfg.ReplicaID, Listener: cfg.Listener, Others: map[int32]string{}}
	b.lock(time.Now())
	defer b.mu.Unlock()
	n.Moves = b.own
	for id, h := range b.notices {
		n.Others[id] = h.Listener
	}
	return n
}

func (b *book) learn(own, n notice, now time.Time) error {
	if n.Cluster != own.Cluster {
		return protocol.Errorf(protocol.InconsistentClusterID, "broker %d belongs to cluster %q, and broker %d to %q", n.Broker, n.Cluster, own.Broker, own.Cluster)
	}
	b.lock(now)
	defer b.mu.Unlock()
	if n.Broker != own.Broker && len(b.notices) < maxKnown && n.Replica >= b.notices[n.Broker].Replica {
		b.notices[n.Broker] = heard{n, now}
	}
	return nil
}

// recorded forgets a broker's moves, so that they cannot undo an operator's later change.
func (b *book) recorded(broker int32) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if h, ok := b.notices[broker]; ok {
		h.Moves = nil
		b.notices[broker] = h
	}
}

// moves returns those of the other replicas in a generation, by replica id.
func (b *book) moves(generation uint64, now time.Time) map[uint64]move {
	b.lock(now)
	defer b.mu.Unlock()
	moved := map[uint64]move{}
	for _, h := range b.notices {
		if m, ok := h.Moves[generation]; ok {
			moved[h.Replica] = m
		}
	}
	return moved
}

// listener prefers a broker's own word to the latest of the others'.
func (b *book) listener(broker int32, now time.Time) string {
	b.lock(now)
	defer b.mu.Unlock()
	if h, ok := b.notices[broker]; ok {
		return h.Listener
	}
	var latest heard
	for _, h := range b.notices {
		if h.Others[broker] != "" && h.at.After(latest.at) {
			latest = h
		}
	}
	return latest.Others[broker]
}
