package group

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
)

// topicPartition is what an offset is committed for.
type topicPartition struct {
	topic     string
	partition int32
}

// groupPartition is the key of a stored offset.
type groupPartition struct {
	group string
	topicPartition
}

// offset is a committed offset.
type offset struct {
	offset      int64
	leaderEpoch int32  // -1 if the client did not send one
	notedEpoch  *int32 // the partition's leader epoch at the commit, or nil; see epochToNote
	metadata    string
	committed   time.Time
	expires     time.Time     // zero if the broker's retention decides
	topicID     metadata.UUID // zero if the record is too old to have one
	birth       int64         // of the partition; see metadata.Partition
	copied      bool          // by a mirror; it does not expire
}

func compareTopicPartitions(a, b topicPartition) int {
	return cmp.Or(cmp.Compare(a.topic, b.topic), cmp.Compare(a.partition, b.partition))
}

// offsetStore holds the offsets of one partition's groups, by group id. It knows nothing about
// members: the group decides who may change its offsets and how long they are kept (offsetOwner).
type offsetStore struct {
	committed map[string]map[topicPartition]offset // has no empty maps
	pending   pendingOffsets
}

func newOffsetStore() *offsetStore {
	return &offsetStore{committed: map[string]map[topicPartition]offset{}, pending: newPendingOffsets()}
}

// has reports whether a group has committed offsets.
func (s *offsetStore) has(group string) bool { return len(s.committed[group]) > 0 }

// partitionsOf returns the partitions with a committed offset, sorted.
func (s *offsetStore) partitionsOf(group string) []topicPartition {
	return slices.SortedFunc(maps.Keys(s.committed[group]), compareTopicPartitions)
}

func (s *offsetStore) put(k groupPartition, o offset) {
	if !s.has(k.group) {
		s.committed[k.group] = map[topicPartition]offset{}
	}
	s.committed[k.group][k.topicPartition] = o
}

// replay applies an offset or its tombstone, and returns the group's id.
func (s *offsetStore) replay(key, value []byte) (group string, err error) {
	k, err := offsetKeyOf(key)
	if err != nil {
		return "", err
	}
	s.pending.overtake(k)
	if value == nil {
		delete(s.committed[k.group], k.topicPartition)
		if !s.has(k.group) {
			delete(s.committed, k.group)
		}
		return k.group, nil
	}
	o, err := offsetOf(k, value)
	if err == nil {
		s.put(k, o)
	}
	return k.group, err
}

// replayPending applies an offset in an open transaction.
func (s *offsetStore) replayPending(producerID int64, key, value []byte) error {
	k, err := offsetKeyOf(key)
	if err != nil {
		return err
	}
	o, err := offsetOf(k, value)
	if err == nil {
		s.pending.add(producerID, k, o)
	}
	return err
}

// replayMarker ends a producer's transaction, and returns the group of each offset that it commits.
func (s *offsetStore) replayMarker(producerID int64, commit bool) (groups []string) {
	for k, o := range s.pending.end(producerID) {
		if commit {
			s.pending.overtakeBefore(k, o.order)
			s.put(k, o.offset)
			groups = append(groups, k.group)
		}
	}
	return groups
}
