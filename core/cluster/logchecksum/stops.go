package logchecksum

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/quorate/quorate/consensus"
)

// A Lineage names one metadata log across switches of its backend. A restore or a recovery begins another,
// whose indexes and loglet ids start again, so checksums and stops count only within one. Zero is none.
type Lineage uint64

// NewLineage derives a lineage from the metadata before the first entry that carries a checksum. Whatever replaces the
// log raises the broker epochs.
func NewLineage(founding string, nextBrokerEpoch int64) Lineage {
	return Lineage(Sum(nextBrokerEpoch).Next(Digest(0).Add([]byte(founding))))
}

// A Stop says why a log must not be applied any further. It is stored, and sent between brokers, as JSON.
type Stop struct {
	Lineage Lineage           `json:"lineage"`
	Group   consensus.GroupID `json:"group"`
	Backend string            `json:"backend"`
	Broker  int32             `json:"broker"` // which found the difference
	Index   uint64            `json:"index"`  // the first at which the replicas are known to differ
	Reason  string            `json:"reason"`
	// Limit is the last index that this broker's replica may apply, also when it replays the log after a restart.
	Limit uint64 `json:"limit"`
}

// Stop returns the stop for a mismatch that a broker has found.
func (m *Mismatch) Stop(l Lineage, g consensus.GroupID, backend string, broker int32) Stop {
	return Stop{Lineage: l, Group: g, Backend: backend, Broker: broker, Index: m.Index, Reason: m.Reason, Limit: max(m.Index, 1) - 1}
}

func (s Stop) String() string {
	log := "the metadata log"
	if s.Group != consensus.Metadata {
		log = fmt.Sprint("loglet ", uint64(s.Group))
	}
	return fmt.Sprintf("%s is stopped, because the replicas of its backend %s differ at index %d", log, s.Backend, s.Index)
}

// A Suspect is the end of a partition's log on a stopped loglet. Another replica may have other records with the same
// offsets and leader epochs, which a follower's usual comparison would not notice.
type Suspect struct {
	Lineage   Lineage           `json:"lineage"`
	Group     consensus.GroupID `json:"group"`
	Topic     [16]byte          `json:"topic"`
	Partition int32             `json:"partition"`
	From      int64             `json:"from"`  // all members have agreed on the records before this offset
	Epoch     int32             `json:"epoch"` // of the last record
}

// Findings are what a broker knows about stopped logs. They are never changed once published.
type Findings struct {
	Stops    []Stop    `json:"stops"` // at most one for each log
	Suspects []Suspect `json:"suspects,omitempty"`
}

// Stop returns the stop of a log.
func (f *Findings) Stop(l Lineage, g consensus.GroupID) (Stop, bool) {
	for _, s := range f.Stops {
		if s.Lineage == l && s.Group == g {
			return s, true
		}
	}
	return Stop{}, false
}

// Suspect returns the suspect records of a partition.
func (f *Findings) Suspect(topic [16]byte, partition int32) (Suspect, bool) {
	for _, s := range slices.Backward(f.Suspects) {
		if s.Topic == topic && s.Partition == partition {
			return s, true
		}
	}
	return Suspect{}, false
}

// HasSuspects reports whether the suspects of a loglet have been added.
func (f *Findings) HasSuspects(l Lineage, g consensus.GroupID) bool {
	return slices.ContainsFunc(f.Suspects, func(s Suspect) bool { return s.Lineage == l && s.Group == g })
}

// Registry holds a broker's findings. It is safe for concurrent use, and reading takes no lock.
type Registry struct {
	current atomic.Pointer[Findings]

	mu      sync.Mutex
	changed chan struct{}
}

// NewRegistry returns a registry with the findings of earlier runs.
func NewRegistry(f Findings) *Registry {
	r := &Registry{changed: make(chan struct{})}
	r.current.Store(&f)
	return r
}

// none is what a nil Registry holds.
var none Findings

// Current returns the findings. A nil Registry has none.
func (r *Registry) Current() *Findings {
	if r == nil {
		return &none
	}
	return r.current.Load()
}

// Changed returns a channel that is closed when Current changes.
func (r *Registry) Changed() <-chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.changed
}

// update publishes the result of change, if that reports a difference. change must not write to the slices.
func (r *Registry) update(change func(*Findings) bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if next := *r.current.Load(); change(&next) {
		r.current.Store(&next)
		close(r.changed)
		r.changed = make(chan struct{})
	}
}

// Add stops a log, unless it is stopped already.
func (r *Registry) Add(s Stop) {
	r.update(func(f *Findings) bool {
		_, known := f.Stop(s.Lineage, s.Group)
		f.Stops = append(slices.Clip(f.Stops), s)
		return !known
	})
}

// AddSuspects adds the suspects of one loglet, unless it has some already.
func (r *Registry) AddSuspects(suspects []Suspect) {
	r.update(func(f *Findings) bool {
		if len(suspects) == 0 || f.HasSuspects(suspects[0].Lineage, suspects[0].Group) {
			return false
		}
		f.Suspects = slices.Concat(f.Suspects, suspects)
		return true
	})
}

// Drop removes the findings that no longer apply.
func (r *Registry) Drop(over func(Stop) bool, cleared func(Suspect) bool) {
	r.update(func(f *Findings) bool {
		before := len(f.Stops) + len(f.Suspects)
		f.Stops, f.Suspects = slices.DeleteFunc(slices.Clone(f.Stops), over), slices.DeleteFunc(slices.Clone(f.Suspects), cleared)
		return len(f.Stops)+len(f.Suspects) < before
	})
}
