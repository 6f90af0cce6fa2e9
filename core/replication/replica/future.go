package replica

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata/trie"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/protocol/adminrpc"
)

// FutureTimestamps returns the timestamps that stop retention or compaction in the partitions that this broker leads, by topic
// and partition. It reads neither a disk nor the object store.
func (m *Manager) FutureTimestamps() (all []adminrpc.FutureTimestamp) {
	for p := range trie.Values(m.partitions.current()) {
		if found, ok := p.futureTimestamp(); ok {
			all = append(all, found)
		}
	}
	slices.SortFunc(all, func(a, b adminrpc.FutureTimestamp) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	return all
}

// futureTimestamp returns the timestamp at which a leader's retention or compaction has stopped, if there is one.
func (p *Partition) futureTimestamp() (_ adminrpc.FutureTimestamp, ok bool) {
	l, clock := logOwner{p}.inUse(), p.host.cfg.Clock
	if l == nil || !l.mine || !clock.Known() {
		return adminrpc.FutureTimestamp{}, false
	}
	describe := func(s log.Stretch, stops adminrpc.Chore, age time.Duration) adminrpc.FutureTimestamp {
		return adminrpc.FutureTimestamp{
			Topic: p.topic, Partition: p.key.partition, Start: s.Start, End: s.End, Timestamp: s.Newest, Stops: stops,
			Until: s.Newest + min(age.Milliseconds(), math.MaxInt64-s.Newest),
		}
	}
	if age := l.settings.retention; l.settings.deletes && age >= 0 {
		if oldest := p.oldest(); oldest.IsHeldUp(age, clock.Now()) {
			return describe(oldest, adminrpc.Retention, age), true
		}
	}
	if age := l.settings.minCompactionLag; l.settings.compacts && age > 0 {
		if young, found := p.log.FirstTooYoung(age); found && young.IsHeldUp(age, clock.Now()) {
			return describe(young, adminrpc.Compaction, age), true
		}
	}
	return adminrpc.FutureTimestamp{}, false
}

// oldest returns the records that retention deletes next, in either tier. It is empty if they are not known.
func (p *Partition) oldest() log.Stretch {
	if t := p.tier.pointer.Load(); t != nil && t.Start < t.End {
		return p.tier.task.Load().Oldest(t)
	}
	return p.log.Oldest()
}

// Review warns once of each segment at which a timestamp stops retention or compaction.
func (o logOwner) Review() {
	found, ok := o.futureTimestamp()
	if !ok {
		o.warnedOf = nil
		return
	}
	if o.warnedOf != nil && *o.warnedOf == found.Start {
		return
	}
	o.warnedOf = &found.Start
	o.logger.Warn("a timestamp from the future keeps old records from being removed; see quorate topic describe",
		"stops", string(found.Stops), "timestamp_ms", found.Timestamp, "from", found.Start, "end", found.End)
}
