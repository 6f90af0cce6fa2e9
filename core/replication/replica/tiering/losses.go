package tiering

import (
	"cmp"
	"errors"
	"path"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/remotelog"
	"github.com/quorate/quorate/protocol/adminrpc"
)

// maxSuspects bounds the damaged chunks that a partition remembers.
const maxSuspects = 64

// losses is what a leader knows about its missing and damaged chunks. Any goroutine may report one, or order a skip.
type losses struct {
	wake func() // causes a step of the leader
	// detour is the catalog that readers use as long as the recorded one leads through a lost trailer.
	detour atomic.Pointer[detour]

	mu       sync.Mutex
	doubt    bool
	suspects []string
	order    *adminrpc.PartitionRange
	found    []loss
	foundAt  time.Time
}

type detour struct {
	head    metadata.TierChunk
	catalog *remotelog.Trailer
}

// A loss is offsets that the store lacks.
type loss struct {
	from, end int64
	cause     error
	obstacle  error // why a copy may still exist; nil if every replica lacks them too
}

// damagedChunk returns the name of the chunk that an error reports as damaged, or "".
func damagedChunk(err error) string {
	if d, ok := errors.AsType[*remotelog.DamageError](err); ok {
		return path.Base(d.Object)
	}
	return ""
}

// suspect asks for an inventory. damaged is the name of a damaged chunk, or "" if a chunk is missing.
func (l *losses) suspect(damaged string) {
	if l.retry(damaged) {
		l.wake()
	}
}

// retry is like suspect, but does not wake the leader, so its backoff applies. It returns false if an inventory was already
// requested.
func (l *losses) retry(damaged string) (news bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if damaged != "" && !slices.Contains(l.suspects, damaged) {
		l.suspects = append(l.suspects[max(0, len(l.suspects)+1-maxSuspects):], damaged)
	}
	news, l.doubt = !l.doubt, true
	return news
}

// pending returns whether an inventory is requested, the chunks reported as damaged, and the range that an operator wants
// skipped.
func (l *losses) pending() (doubt bool, suspects []string, order *adminrpc.PartitionRange) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.doubt, slices.Clone(l.suspects), l.order
}

// publish stores the result of an inventory. order is the skip request that it has handled, or nil.
func (l *losses) publish(found []loss, order *adminrpc.PartitionRange) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.doubt, l.found, l.foundAt = false, found, time.Now()
	if l.order == order {
		l.order = nil
	}
}

// forget clears the losses when another broker leads.
func (l *losses) forget() {
	_, _, order := l.pending()
	l.publish(nil, order)
	l.detour.Store(nil)
}

// of returns the losses among a pointer's offsets, and the time of the inventory. p may be nil.
func (l *losses) of(p *metadata.Tier) (found []loss, at time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, x := range l.found {
		if p != nil && x.end > p.Start {
			x.from = max(x.from, p.Start)
			found = append(found, x)
		}
	}
	return found, l.foundAt
}

// damage describes the losses of a partition that this broker leads.
func (t *Task) damage(r Replica) (all []adminrpc.Damage) {
	_, _, order := t.losses.pending()
	found, _ := t.losses.of(r.Pointer)
	for _, x := range found {
		d := adminrpc.Damage{
			Broker: t.ID, Reason: x.cause.Error(), State: adminrpc.NoCopy,
			Topic: r.Topic, Partition: t.key.Partition, First: x.from, Last: x.end - 1,
		}
		if order != nil {
			d.State = adminrpc.Repairing
		} else if x.obstacle != nil {
			d.State, d.Obstacle = adminrpc.Waiting, x.obstacle.Error()
		}
		all = append(all, d)
	}
	return all
}

// Losses returns a topic's offsets whose chunks are missing or damaged. An empty topic means all topics.
func (s *Service) Losses(topic string) (all []adminrpc.Damage) {
	for _, t := range s.all() {
		if r, ok := t.owner.Replica(); ok && r.Leads && (topic == "" || topic == r.Topic) {
			all = append(all, t.damage(r)...)
		}
	}
	slices.SortStableFunc(all, func(a, b adminrpc.Damage) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	return all
}

// Skip starts to record the losses within a range as gaps, which readers pass. It reports whether there are any.
func (s *Service) Skip(order adminrpc.PartitionRange) bool {
	for _, t := range s.all() {
		r, ok := t.owner.Replica()
		if ok && r.Leads && slices.ContainsFunc(t.damage(r), func(d adminrpc.Damage) bool { return d.Overlaps(order) }) {
			t.losses.mu.Lock()
			t.losses.order = &order
			t.losses.mu.Unlock()
			t.losses.wake()
			return true
		}
	}
	return false
}
