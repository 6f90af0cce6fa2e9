package reassignment

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/cluster/balance"
)

// key names a partition.
type key struct {
	topic  string
	number int32
}

func (k key) String() string { return fmt.Sprintf("%s-%d", k.topic, k.number) }

func sortedKeys[V any](m map[key]V) []key {
	return slices.SortedFunc(maps.Keys(m), func(a, b key) int {
		return cmp.Or(cmp.Compare(a.topic, b.topic), cmp.Compare(a.number, b.number))
	})
}

func byTopic(keys []key) map[string][]int32 {
	topics := map[string][]int32{}
	for _, k := range keys {
		topics[k.topic] = append(topics[k.topic], k.number)
	}
	return topics
}

// topicsOf never returns nil, which would stand for all topics.
func topicsOf(keys []key) []string { return slices.AppendSeq([]string{}, maps.Keys(byTopic(keys))) }

// some joins the first few items for a message.
func some(items []string, separator string) string {
	const shown = 5
	if len(items) <= shown {
		return strings.Join(items, separator)
	}
	return fmt.Sprintf("%s%sand %d more", strings.Join(items[:shown], separator), separator, len(items)-shown)
}

func without(ids, others []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(ids), func(id int32) bool { return slices.Contains(others, id) })
}

func overlap(a, b []int32) bool {
	return slices.ContainsFunc(a, func(id int32) bool { return slices.Contains(b, id) })
}

// reassignment holds the replicas before and after a reassignment that is under way.
type reassignment struct{ from, to []int32 }

// status is the part of a cluster's state that is cheap to read.
type status struct {
	brokers []adminclient.Broker // without counts
	rate    int64                // the throttle; 0 if there is none
	moving  map[key]reassignment
}

func (s *status) broker(id int32) (adminclient.Broker, bool) {
	at := slices.IndexFunc(s.brokers, func(b adminclient.Broker) bool { return b.ID == id })
	if at < 0 {
		return adminclient.Broker{}, false
	}
	return s.brokers[at], true
}

func (s *status) isUp(id int32) bool {
	b, ok := s.broker(id)
	return ok && !b.Fenced
}

func (s *status) accepts(id int32) bool {
	b, ok := s.broker(id)
	return ok && !b.Fenced && !b.Cordoned
}

type partition struct {
	leader, epoch int32
	replicas, isr []int32
	consensus     bool // its topic asks for a backend
}

// snapshot is the state of a whole cluster.
type snapshot struct {
	status
	partitions map[key]partition
}

// mayElect reports whether a partition of these brokers has no leader, but a replica that is up.
func (s *snapshot) mayElect(brokers []int32) bool {
	for _, p := range s.partitions {
		if p.leader < 0 && overlap(p.replicas, brokers) && slices.ContainsFunc(p.replicas, s.isUp) {
			return true
		}
	}
	return false
}

// forPlanner returns the cluster as it will be once the reassignments under way have finished. Their partitions are
// pinned unless mayRedirect allows a change, and so are those without a leader to copy from.
func (s *snapshot) forPlanner(mayRedirect func(reassignment) bool) (brokers []balance.Broker, partitions []balance.Partition) {
	for _, b := range s.brokers {
		brokers = append(brokers, balance.Broker{ID: b.ID, Rack: b.Rack, Accepts: s.accepts(b.ID)})
	}
	for _, k := range sortedKeys(s.partitions) {
		p := balance.Partition{Topic: k.topic, Number: k.number, Replicas: s.partitions[k].replicas, Pinned: s.partitions[k].leader < 0}
		if r, ok := s.moving[k]; ok {
			p.Replicas, p.Pinned = r.to, p.Pinned || !mayRedirect(r)
		}
		p.Grouped = s.partitions[k].consensus && len(p.Replicas)%2 == 1 // no backend takes an even number
		partitions = append(partitions, p)
	}
	return brokers, partitions
}

// after returns the cluster with the replicas that the moves lead to.
func (s *snapshot) after(moves []move) *snapshot {
	next := &snapshot{s.status, maps.Clone(s.partitions)}
	next.moving = maps.Clone(s.moving)
	for _, m := range moves {
		next.partitions[m.key()] = partition{replicas: m.To}
		delete(next.moving, m.key())
	}
	return next
}
