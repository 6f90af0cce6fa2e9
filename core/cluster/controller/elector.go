package controller

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/election"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// elector decides who leads the partitions that are not on a loglet, and which replicas remain candidates.
type elector struct{ *round }

// comparesLogs reports whether the replicas of p report their logs when it has no leader.
func (e elector) comparesLogs(p *metadata.Partition) bool {
	return e.delta.FeatureLevel() >= metadata.DiskSafetyLevel && len(p.Replicas) > 1
}

// change returns the record that a partition needs. If force is set, the election may be unclean whatever the topic says.
//
// A live member of the ISR takes over from a leader without a poll: it has run ever since it was found complete.
func (e elector) change(topic *metadata.Topic, partition int32, alive map[int32]bool, force bool) (rec metadata.PartitionChangeRecord, changed bool) {
	p := topic.Partitions[partition]
	unclean := func() bool { return force || e.topicConfig(topic.Name).UncleanLeaderElection() }
	switch {
	case !e.comparesLogs(p):
		rec, changed = repair(p, alive, unclean)
		rec.Unclean = e.unclean(p, rec.Leader)
	case p.Leader != metadata.NoLeader:
		rec, changed = repair(p, alive, func() bool { return false })
	case len(filter(p.Replicas, alive)) > 0:
		rec, changed = e.elect(topic, partition, force)
	}
	rec.TopicID, rec.Partition = topic.ID, partition
	return rec, changed
}

func (e elector) elect(topic *metadata.Topic, partition int32, force bool) (rec metadata.PartitionChangeRecord, elected bool) {
	p, log := topic.Partitions[partition], e.t.c.log
	poll := e.t.polls.of(e.delta, topic.ID, partition, e.now)
	if force && poll.Heard() {
		poll.Patience = election.Exhausted
	}
	result, elected := poll.Decide()
	if !elected && poll.Patience > election.Fresh && (force || e.topicConfig(topic.Name).UncleanLeaderElection()) {
		result, elected = poll.Salvage()
	}
	if !elected {
		if poll.Patience == election.Exhausted && e.t.polls.explain(pollKey{topic.ID, partition, p.LeaderEpoch}) {
			log.Warn("no live replica is known to be complete; start the others, or accept a loss with quorate topic elect --unclean",
				"topic", topic.Name, "partition", partition, "isr", p.ISR, "elr", p.ELR, "copies", describeCopies(poll))
		}
		return rec, false
	}
	if result.Unproven {
		log.Warn("elected the most complete live replica, which may lack committed records",
			"topic", topic.Name, "partition", partition, "leader", result.Leader, "copies", describeCopies(poll))
	}
	rec = metadata.PartitionChangeRecord{Leader: &result.Leader, ISR: result.ISR, ELR: &metadata.Eligible{}, Unclean: result.Unproven}
	if len(result.ISR) < e.minISR(topic.Name, p) {
		rec.ELR.Replicas = result.ELR
	}
	return rec, true
}

func describeCopies(poll election.Poll) string {
	var copies []string
	for _, id := range poll.Partition.Replicas {
		if c, ok := poll.Copies[id]; ok {
			copies = append(copies, fmt.Sprintf("broker %d: end %d, epoch %d, %v", id, c.End, c.LastEpoch, c.Doubt))
		} else {
			copies = append(copies, fmt.Sprintf("broker %d: no answer", id))
		}
	}
	return strings.Join(copies, "; ")
}

// postpones reports whether req asks for an unclean election before the live replicas have had time to report.
func (e elector) postpones(req kmsg.Request) bool {
	if elect, ok := req.(*kmsg.ElectLeadersRequest); !ok || elect.ElectionType != uncleanElection {
		return false
	}
	unheard := false
	for topic := range e.delta.Topics() {
		for n, p := range topic.Partitions {
			if p.Leader == metadata.NoLeader && !p.OnLoglet() && e.comparesLogs(p) && !e.t.polls.of(e.delta, topic.ID, int32(n), e.now).Heard() {
				unheard = true // no return, so that all polls begin to wait now
			}
		}
	}
	return unheard
}

// withELR completes a change of the ISR. Below the minimum nothing is committed, so the members that leave then keep
// every committed record (KIP-966).
func (e elector) withELR(rec metadata.PartitionChangeRecord) metadata.PartitionChangeRecord {
	p := e.delta.Partition(rec.TopicID, rec.Partition)
	if p == nil || !e.comparesLogs(p) {
		rec.ELR = nil
		return rec
	}
	if rec.ELR != nil || len(rec.ISR) == 0 || p.OnLoglet() {
		return rec
	}
	topic, _ := e.delta.TopicByID(rec.TopicID)
	var elr []int32
	if !rec.Unclean && len(rec.ISR) < e.minISR(topic.Name, p) {
		elr = without(p.Candidates(), rec.ISR)
	}
	if !slices.Equal(elr, p.ELR) {
		rec.ELR = &metadata.Eligible{Replicas: elr}
	}
	return rec
}

// minISR returns the size below which a leader commits nothing. Safety does not depend on it, because the leader's
// config file may differ: a leader commits nothing while there is an ELR, and asks to clear one that it does not need.
func (e elector) minISR(topic string, p *metadata.Partition) int {
	cfg, replicas := e.topicConfig(topic), len(p.Replicas)-len(p.Adding)
	least := cfg.MinISR()
	if cfg.Replication() != metadata.InSyncReplicas && replicas%2 == 1 {
		least = max(least, metadata.Majority(replicas))
	}
	return min(least, replicas)
}
