package group

import (
	"regexp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/coordinator"
	"github.com/quorate/quorate/protocol"
)

// subscriptions holds the topics that the members of a group consume.
type subscriptions struct {
	topics  map[string]struct{}
	regexes []*regexp.Regexp
	unknown bool // the members may consume any topic
}

func (s subscriptions) has(topic string) bool {
	_, ok := s.topics[topic]
	return ok || s.unknown || slices.ContainsFunc(s.regexes, func(re *regexp.Regexp) bool { return re.MatchString(topic) })
}

// retention is a group's say in when its offsets expire.
type retention struct {
	kept  subscriptions // the offsets of these topics do not expire
	since time.Time     // retention counts from this time or from the commit, whichever is later
}

// hasExpired reports whether an offset has outlived its own expiry time or, if it has none, period.
func (r retention) hasExpired(topic string, o offset, now time.Time, period time.Duration) bool {
	switch {
	case r.kept.has(topic), o.copied:
		return false
	case !o.expires.IsZero():
		return !now.Before(o.expires)
	}
	return now.Sub(o.committed) >= period && now.Sub(r.since) >= period
}

// expire deletes a group's offsets that have expired or whose partition is gone. It reports whether that
// was all of them.
func (s *offsetStore) expire(ts *tombstones, group string, r retention, period time.Duration, reached time.Time, img *metadata.Image) (all bool) {
	all = true
	for _, tp := range s.partitionsOf(group) {
		o := s.committed[group][tp]
		switch {
		case ts.full():
			return false
		case s.pending.has(groupPartition{group, tp}): // the tombstone would supersede the offset that the transaction commits
			all = false
		case isOrphan(o, groupPartition{group, tp}, img) || r.hasExpired(tp.topic, o, reached, period):
			ts.write(offsetKey(group, tp))
		default:
			all = false
		}
	}
	return all
}

// deleteAll deletes a group's offsets, including those in open transactions. It reports whether they
// all fitted into the turn.
func (s *offsetStore) deleteAll(ts *tombstones, group string) bool {
	onlyPending := slices.DeleteFunc(s.pending.of(group), func(tp topicPartition) bool { return s.isCommitted(group, tp) })
	for _, tp := range append(s.partitionsOf(group), onlyPending...) {
		if ts.full() {
			return false
		}
		ts.write(offsetKey(group, tp))
	}
	return true
}

// deleteNamed deletes the offsets that a request names, and returns one code for each partition. The
// tombstones also supersede offsets in open transactions.
func (s *offsetStore) deleteNamed(t *coordinator.Turn, req *kmsg.OffsetDeleteRequest, subscribed subscriptions, img *metadata.Image) [][]protocol.ErrorCode {
	codes := make([][]protocol.ErrorCode, len(req.Topics))
	for i, rt := range req.Topics {
		codes[i] = make([]protocol.ErrorCode, len(rt.Partitions))
		topic, known := img.Topic(rt.Topic)
		for j, p := range rt.Partitions {
			switch tp := (topicPartition{rt.Topic, p.Partition}); {
			case !known || p.Partition < 0 || int(p.Partition) >= len(topic.Partitions):
				codes[i][j] = protocol.UnknownTopicOrPartition
			case subscribed.has(rt.Topic):
				codes[i][j] = protocol.GroupSubscribedToTopic
			case s.isCommitted(req.Group, tp) || s.pending.has(groupPartition{req.Group, tp}):
				t.Write(offsetKey(req.Group, tp), nil)
			}
		}
	}
	return codes
}

func (s *offsetStore) isCommitted(group string, tp topicPartition) bool {
	_, ok := s.committed[group][tp]
	return ok
}
