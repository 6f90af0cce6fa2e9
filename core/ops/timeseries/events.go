package timeseries

import (
	"cmp"
	"slices"
	"sync"
	"time"
)

// EventKind says what happened.
type EventKind string

// The kinds of event.
const (
	Election       EventKind = "election"        // Broker has become the leader of the metadata log
	LogletElection EventKind = "loglet-election" // Broker has become the leader of Loglet
	Restart        EventKind = "restart"         // a plugin on Broker was restarted; Detail says why it had ended
	Switch         EventKind = "switch"          // Backend has taken over the metadata log from the backend in Detail
)

// Event is something that a node has seen happen to consensus.
type Event struct {
	Time       time.Time
	Kind       EventKind
	Backend    string
	Generation uint64 `json:",omitempty"`
	Loglet     uint64 `json:",omitempty"`
	Term       uint64 `json:",omitempty"` // of an election; for a restart, its number
	Broker     int32
	Topics     bool   `json:",omitempty"` // the plugin that was restarted carries topics
	Detail     string `json:",omitempty"`
}

// maxEvents bounds the events of each kind, so that a storm of one kind does not displace the others.
const maxEvents = 24

// Events holds a node's latest events. The zero value is empty.
type Events struct {
	mu     sync.Mutex
	byKind map[EventKind][]Event
}

// Add records an event.
func (es *Events) Add(e Event) {
	es.mu.Lock()
	defer es.mu.Unlock()
	if es.byKind == nil {
		es.byKind = map[EventKind][]Event{}
	}
	kept := es.byKind[e.Kind]
	es.byKind[e.Kind] = append(slices.Delete(kept, 0, max(0, len(kept)+1-maxEvents)), e)
}

// All returns the events in no particular order.
func (es *Events) All() (all []Event) {
	es.mu.Lock()
	defer es.mu.Unlock()
	for _, events := range es.byKind {
		all = append(all, events...)
	}
	return all
}

// MergeEvents combines the events of several nodes, the newest first. An election or a switch counts once, at the time
// when the first node saw it: a node that starts takes the leader that it finds for a new one.
func MergeEvents(all []Event) (merged []Event) {
	type identity struct {
		kind                     EventKind
		generation, loglet, term uint64
	}
	seen := map[identity]bool{}
	for _, e := range slices.SortedStableFunc(slices.Values(all), func(a, b Event) int {
		return cmp.Or(a.Time.Compare(b.Time), cmp.Compare(a.Loglet, b.Loglet))
	}) {
		if id := (identity{e.Kind, e.Generation, e.Loglet, e.Term}); e.Kind == Restart || !seen[id] {
			seen[id], merged = true, append(merged, e)
		}
	}
	slices.Reverse(merged)
	return merged
}
