package group

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
)

// The records of consumer groups, by the version of their keys. The formats are Kafka's.
const (
	consumerEpochKey   = 3 // the group's epoch
	consumerMemberKey  = 5 // a member's subscription
	targetEpochKey     = 6 // the epoch of the targets
	targetKey          = 7 // a member's target
	consumerCurrentKey = 8 // a member's current assignment
)

// memberKeys are the records of a member, in the order in which they are deleted.
var memberKeys = []int16{consumerCurrentKey, targetKey, consumerMemberKey}

func consumerKey(version int16, ids ...string) []byte {
	k := kbin.AppendInt16(nil, version)
	for _, id := range ids {
		k = kbin.AppendString(k, id)
	}
	return k
}

// valueVersion is the version of all values here.
const valueVersion = 0

func newValue() []byte { return kbin.AppendInt16(nil, valueVersion) }

// hashTag is the tagged field of the group's epoch record that holds the hash of its topics, since
// Kafka 4.1.
const hashTag = 0

func epochValue(epoch int32, hash int64) []byte {
	b := kbin.AppendInt32(newValue(), epoch)
	return appendTag(b, hashTag, binary.BigEndian.AppendUint64(nil, uint64(hash)))
}

// appendTag ends a structure that has one tagged field.
func appendTag(b []byte, tag uint32, value []byte) []byte {
	b = kbin.AppendUvarint(kbin.AppendUvarint(b, 1), tag)
	return append(kbin.AppendUvarint(b, uint32(len(value))), value...)
}

func endValue(b []byte) []byte { return kbin.AppendUvarint(b, 0) }

func targetEpochValue(epoch int32) []byte { return endValue(kbin.AppendInt32(newValue(), epoch)) }

func targetValue(ps partitions) []byte { return endValue(appendPartitions(newValue(), ps, nil)) }

// assignmentEpochsTag is the tagged field that holds the assignment epochs of one topic's
// partitions in a member's current assignment.
const assignmentEpochsTag = 0

// appendPartitions appends ps, with their assignment epochs unless epochOf is nil.
func appendPartitions(b []byte, ps partitions, epochOf func(partition) int32) []byte {
	n := 0
	for range ps.topics {
		n++
	}
	b = kbin.AppendCompactArrayLen(b, n)
	for topic, indexes := range ps.topics {
		b = kbin.AppendCompactArrayLen(kbin.AppendUuid(b, topic), len(indexes))
		for _, i := range indexes {
			b = kbin.AppendInt32(b, i)
		}
		if epochOf == nil {
			b = endValue(b)
			continue
		}
		epochs := kbin.AppendCompactArrayLen(nil, len(indexes))
		for _, i := range indexes {
			epochs = kbin.AppendInt32(epochs, epochOf(partition{topic, i}))
		}
		b = appendTag(b, assignmentEpochsTag, epochs)
	}
	return b
}

func currentAssignmentValue(s currentAssignment) []byte {
	b := kbin.AppendInt32(kbin.AppendInt32(newValue(), s.epoch), s.previous)
	b = kbin.AppendInt8(b, int8(s.state))
	return endValue(appendPartitions(appendPartitions(b, s.assigned, s.assignedIn), s.revoked, s.assignedIn))
}

// classicTag is the tagged field of a subscription that holds a classic member's join data.
const classicTag = 0

// principalTag holds subscription.principal. Kafka has no such field, and skips it.
const principalTag = 10000

func subscriptionValue(s subscription) []byte {
	b := kbin.AppendCompactNullableString(newValue(), s.instance)
	b = kbin.AppendCompactNullableString(b, s.rack)
	b = kbin.AppendCompactString(kbin.AppendCompactString(b, s.clientID), s.clientHost)
	b = kbin.AppendCompactArrayLen(b, len(s.topics))
	for _, t := range s.topics {
		b = kbin.AppendCompactString(b, t)
	}
	b = kbin.AppendCompactNullableString(b, nullable(s.regex))
	b = kbin.AppendInt32(b, int32(s.rebalanceTimeout.Milliseconds()))
	b = kbin.AppendCompactNullableString(b, nullable(s.assignor))
	if s.principal != "" { // a classic member has no regular expression
		return appendTag(b, principalTag, []byte(s.principal))
	}
	if s.classic == nil {
		return endValue(b)
	}
	c := kbin.AppendInt32(nil, int32(s.classic.sessionTimeout.Milliseconds()))
	c = kbin.AppendCompactArrayLen(c, len(s.classic.protocols))
	for _, p := range s.classic.protocols {
		c = endValue(kbin.AppendCompactBytes(kbin.AppendCompactString(c, p.name), p.metadata))
	}
	return appendTag(b, classicTag, endValue(c))
}

// valueReader reads one value. Fields of later versions are in tags, which are skipped.
type valueReader struct{ kbin.Reader }

// tags reads the tagged fields at the end of a structure.
func (r *valueReader) tags(known func(tag uint32, value []byte)) {
	for n := r.Uvarint(); n > 0 && r.Ok(); n-- {
		tag, size := r.Uvarint(), r.Uvarint()
		value := r.Span(int(size))
		if known != nil && r.Ok() {
			known(tag, value)
		}
	}
}

// partitions reads a set of partitions, and their assignment epochs into since unless it is nil.
func (r *valueReader) partitions(since map[partition]int32) partitions {
	var ps []partition
	for range r.CompactArrayLen() {
		topic, first := r.Uuid(), len(ps)
		for range r.CompactArrayLen() {
			ps = append(ps, partition{topic, r.Int32()})
		}
		r.tags(func(tag uint32, value []byte) {
			epochs := kbin.Reader{Src: value}
			if tag == assignmentEpochsTag && since != nil && int(epochs.CompactArrayLen()) == len(ps)-first {
				for _, p := range ps[first:] {
					since[p] = epochs.Int32()
				}
			}
		})
		if !r.Ok() {
			return nil
		}
	}
	return newPartitions(ps)
}

func (r *valueReader) currentAssignment() currentAssignment {
	s := currentAssignment{epoch: r.Int32(), previous: r.Int32(), state: memberState(r.Int8()), since: map[partition]int32{}}
	s.assigned, s.revoked = r.partitions(s.since), r.partitions(s.since)
	return s
}

func (r *valueReader) subscription() subscription {
	s := subscription{instance: r.CompactNullableString(), rack: r.CompactNullableString(), clientID: r.CompactString(), clientHost: r.CompactString()}
	for range r.CompactArrayLen() {
		s.topics = append(s.topics, r.CompactString())
		if !r.Ok() {
			return s
		}
	}
	s.regex = deref(r.CompactNullableString())
	s.rebalanceTimeout = time.Duration(r.Int32()) * time.Millisecond
	s.assignor = deref(r.CompactNullableString())
	return s
}

func readClassic(value []byte) (*classicJoin, error) {
	r := valueReader{kbin.Reader{Src: value}}
	c := &classicJoin{sessionTimeout: time.Duration(r.Int32()) * time.Millisecond}
	for range r.CompactArrayLen() {
		c.protocols = append(c.protocols, protocolMetadata{name: r.CompactString(), metadata: slices.Clone(r.CompactBytes())})
		r.tags(nil)
		if !r.Ok() {
			break
		}
	}
	r.tags(nil)
	return c, r.Complete()
}

func (c *consumerGroup) replay(version int16, key, value []byte) error {
	k, member := kbin.Reader{Src: key}, ""
	if version != consumerEpochKey && version != targetEpochKey {
		member = k.String()
	}
	if err := k.Complete(); err != nil {
		return fmt.Errorf("member id: %w", err)
	}
	if value == nil {
		c.replayTombstone(version, member)
		return nil
	}
	r := valueReader{kbin.Reader{Src: value}}
	if v := r.Int16(); v != valueVersion {
		return fmt.Errorf("value has version %d, want %d", v, valueVersion)
	}
	apply, err := readConsumer(version, member, &r)
	if err := cmp.Or(err, r.Complete()); err != nil {
		return err
	}
	apply(c)
	return nil
}

// readConsumer reads the whole value before anything is changed.
func readConsumer(version int16, member string, r *valueReader) (apply func(*consumerGroup), err error) {
	switch version {
	case consumerEpochKey:
		epoch, hash := r.Int32(), int64(0)
		r.tags(func(tag uint32, value []byte) {
			if tag == hashTag && len(value) == 8 {
				hash = int64(binary.BigEndian.Uint64(value))
			}
		})
		return func(c *consumerGroup) { c.epoch, c.topicsHash = epoch, hash }, nil
	case targetEpochKey:
		epoch := r.Int32()
		return func(c *consumerGroup) { c.targetEpoch = epoch }, nil
	case targetKey:
		ps := r.partitions(nil)
		return func(c *consumerGroup) { c.targets[member] = ps }, nil
	case consumerCurrentKey:
		s := r.currentAssignment()
		return func(c *consumerGroup) { c.move(c.member(member), s) }, nil
	default:
		s := r.subscription()
		r.tags(func(tag uint32, value []byte) {
			switch tag {
			case principalTag:
				s.principal = string(value)
			case classicTag:
				s.classic, err = readClassic(value)
			}
		})
		return func(c *consumerGroup) { c.subscribe(c.member(member), s) }, err
	}
}

func (c *consumerGroup) replayTombstone(version int16, member string) {
	mem := c.members[member]
	switch {
	case version == consumerEpochKey:
		c.epoch, c.topicsHash = 0, 0
	case version == targetEpochKey:
		c.targetEpoch = 0
	case version == targetKey:
		delete(c.targets, member)
	case mem == nil:
	case version == consumerCurrentKey:
		c.move(mem, currentAssignment{})
		c.forget(mem)
	case version == consumerMemberKey:
		c.release(mem)
		mem.subscription, mem.subscribed = subscription{}, false
		c.forget(mem)
	}
}

func (c *consumerGroup) erase(write func(key []byte)) {
	members := slices.AppendSeq(slices.Collect(maps.Keys(c.members)), maps.Keys(c.targets))
	for _, member := range sortedNames(members) {
		for _, version := range memberKeys {
			write(consumerKey(version, c.id, member))
		}
	}
	write(consumerKey(targetEpochKey, c.id))
	write(consumerKey(consumerEpochKey, c.id))
}
