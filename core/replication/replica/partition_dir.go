package replica

import (
	"iter"
	"slices"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/metadata/trie"
	"github.com/quorate/quorate/core/replication/partitiondirs"
)

// This file describes partitions to package partitiondirs.

func (k partitionKey) dirID() partitiondirs.PartitionID {
	return partitiondirs.PartitionID{TopicID: k.topic, Partition: k.partition}
}

func (r *localReplica) dirKey() partitiondirs.Key {
	return partitiondirs.Key{Topic: r.topic, Partition: r.key.partition, TopicID: r.key.topic}
}

func (r *localReplica) dirLog() partitiondirs.OpenLog {
	l := r.leadership.Load()
	return partitiondirs.OpenLog{Key: r.dirKey(), Log: r.log, SyncsLazily: l != nil && l.syncsLazily()}
}

// allLogs yields the log of every open partition.
func (t *partitionTable) allLogs(yield func(partitiondirs.OpenLog) bool) {
	for p := range trie.Values(t.current()) {
		if !yield(p.dirLog()) {
			return
		}
	}
}

func dirAssignments(self int32, assigned map[partitionKey]assignment, open partitionMap) map[partitiondirs.PartitionID]partitiondirs.Assignment {
	out := make(map[partitiondirs.PartitionID]partitiondirs.Assignment, len(assigned))
	for key, a := range assigned {
		_, isOpen := trie.Get(open, key)
		out[key.dirID()] = partitiondirs.Assignment{Topic: a.topic.Name, Partition: a.part, Open: isOpen, SyncsLazily: leadershipOf(self, a).syncsLazily()}
	}
	return out
}

func dirStatuses(self int32, parts []*Partition) iter.Seq[partitiondirs.Status] {
	return func(yield func(partitiondirs.Status) bool) {
		for _, p := range parts {
			l := p.leadership.Load()
			inSync := l != nil && !l.onLoglet() && l.leader != metadata.NoLeader && l.inISR(self)
			if !yield(partitiondirs.Status{ID: p.key.dirID(), Retired: l == nil, InSync: inSync}) {
				return
			}
		}
	}
}

func dirRetired(p *Partition) partitiondirs.Retired {
	was := p.applied.part
	doubted := !slices.Contains(was.Adding, p.host.cfg.BrokerID) && p.mayHaveMissedRollback(was.ISR)
	return partitiondirs.Retired{
		Key: p.dirKey(), Log: p.log, Assigned: was, Disputed: doubted || p.host.risks.Disputed(p.key.dirID()),
		LastEpoch: p.lastEpoch, HighWatermark: p.highWatermark.Load, Fail: p.fail,
	}
}
