package group

import (
	"cmp"
	"fmt"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/coordinator"
	"github.com/quorate/quorate/core/coordinator/share/statestore"
)

// The records of share groups, by the version of their keys. They are Quorate's own, and Kafka's tools skip them; see
// docs/formats.
const (
	shareEpochKey    = 10000 // the group's epoch
	shareMemberKey   = 10001 // a member's state
	shareProgressKey = 10002 // the progress in a partition
)

func progressKey(group string, key statestore.Key) []byte {
	return kbin.AppendInt32(kbin.AppendUuid(consumerKey(shareProgressKey, group), key.Topic), key.Partition)
}

func (s shareMemberState) value() []byte {
	b := kbin.AppendInt32(kbin.AppendInt32(newValue(), s.epoch), s.previous)
	b = kbin.AppendCompactNullableString(b, s.rack)
	b = kbin.AppendCompactString(kbin.AppendCompactString(b, s.clientID), s.clientHost)
	b = kbin.AppendCompactArrayLen(b, len(s.topics))
	for _, t := range s.topics {
		b = kbin.AppendCompactString(b, t)
	}
	return endValue(appendPartitions(b, s.assigned, nil))
}

func (r *valueReader) shareMemberState() shareMemberState {
	s := shareMemberState{epoch: r.Int32(), previous: r.Int32(), rack: r.CompactNullableString(), clientID: r.CompactString(), clientHost: r.CompactString()}
	for n := r.CompactArrayLen(); n > 0 && r.Ok(); n-- {
		s.topics = append(s.topics, r.CompactString())
	}
	s.assigned = r.partitions(nil)
	return s
}

// value stores each range as its distance from the previous one, its length and its deliveries: usually three bytes.
func (p leased) value() []byte {
	b := kbin.AppendInt64(kbin.AppendInt64(newValue(), int64(p.lease)), int64(p.sequence))
	b = kbin.AppendInt64(kbin.AppendInt64(b, int64(p.knownAt)), p.Start)
	b = kbin.AppendCompactArrayLen(kbin.AppendInt32(b, p.Epoch), len(p.Ranges))
	end := p.Start
	for _, r := range p.Ranges {
		b = kbin.AppendVarint(kbin.AppendVarlong(kbin.AppendVarlong(b, r.First-end), r.Last-r.First), int32(r.Deliveries))
		end = r.Last + 1
	}
	var tags kmsg.Tags
	if p.birth != 0 {
		tags.Set(birthTag, kbin.AppendInt64(nil, p.birth))
	}
	if p.DeadLetters() > 0 {
		tags.Set(reasonsTag, p.reasons())
	}
	return tags.AppendEach(kbin.AppendUvarint(b, uint32(tags.Len())))
}

func (p leased) reasons() []byte {
	reasons := make([]byte, len(p.Ranges))
	for i, r := range p.Ranges {
		reasons[i] = byte(r.Reason)
	}
	return reasons
}

func (r *valueReader) leased() leased {
	p := leased{lease: uint64(r.Int64()), sequence: uint64(r.Int64()), knownAt: uint64(r.Int64())}
	p.Start, p.Epoch = r.Int64(), r.Int32()
	for n, end := r.CompactArrayLen(), p.Start; n > 0 && r.Ok(); n-- {
		first := end + r.Varlong()
		end = first + r.Varlong() + 1
		p.Ranges = append(p.Ranges, statestore.Range{First: first, Last: end - 1, Deliveries: int16(r.Varint())})
	}
	return p
}

func (g *shareGroup) replay(version int16, key, value []byte) error {
	k, r := kbin.Reader{Src: key}, &valueReader{kbin.Reader{Src: value}}
	if value == nil {
		r = nil
	} else if v := r.Int16(); v != valueVersion {
		return fmt.Errorf("value has version %d, want %d", v, valueVersion)
	}
	switch version {
	case shareMemberKey:
		return cmp.Or(g.replayMember(k.String(), r), k.Complete())
	case shareProgressKey:
		return cmp.Or(g.replayProgress(statestore.Key{Topic: k.Uuid(), Partition: k.Int32()}, r), k.Complete())
	}
	return cmp.Or(g.replayEpoch(r), k.Complete())
}

// The following functions take nil for a tombstone.

func (g *shareGroup) replayEpoch(r *valueReader) error {
	if r == nil {
		g.epoch, g.topicsHash, g.targets, g.targetEpoch, g.seen = 0, 0, nil, 0, nil
		return nil
	}
	g.epoch = r.Int32()
	r.tags(func(tag uint32, value []byte) {
		if tag == hashTag {
			g.topicsHash = (&kbin.Reader{Src: value}).Int64()
		}
	})
	return r.Complete()
}

func (g *shareGroup) replayMember(id string, r *valueReader) error {
	m := g.members[id]
	if r == nil {
		if m != nil {
			m.session.Stop()
			delete(g.members, id)
		}
		return nil
	}
	if m == nil {
		m = &shareMember{id: id}
		m.session = g.timers.New(g.id, func(t *coordinator.Turn) { g.expireMember(t, m) })
		g.members[id] = m
	}
	m.shareMemberState = r.shareMemberState()
	r.tags(nil)
	return r.Complete()
}

func (g *shareGroup) replayProgress(key statestore.Key, r *valueReader) error {
	if r == nil {
		delete(g.progress, key)
		return nil
	}
	p := r.leased()
	var reasons []byte
	r.tags(func(tag uint32, value []byte) {
		switch tag {
		case birthTag:
			p.birth = (&kbin.Reader{Src: value}).Int64()
		case reasonsTag:
			reasons = value
		}
	})
	if len(reasons) > 0 && len(reasons) != len(p.Ranges) {
		return fmt.Errorf("%d reasons for %d ranges", len(reasons), len(p.Ranges))
	}
	for i, reason := range reasons {
		p.Ranges[i].Reason = statestore.Reason(reason)
	}
	g.progress[key] = p
	return cmp.Or(r.Complete(), p.Check())
}
