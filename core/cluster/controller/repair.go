package controller

import (
	"maps"
	"slices"

	"github.com/quorate/quorate/core/cluster/metadata"
)

// repairer finds the partitions that may need a decision without a request, and passes them to the deciders.
type repairer struct {
	draft      *draft
	last       *repaired // outlives the round
	elector    *elector
	reassigner *reassigner
	loglets    *logletDecider
}

// repairAll gives every partition the ISR and the leader it should have, completes the
// reassignments that are ready, and moves partitions towards the replication that their topics ask for.
func (r *repairer) repairAll() {
	alive := aliveBrokers(r.draft.delta)
	r.loglets.repairLoglets(alive)
	topics := r.last.suspects(r.draft.delta.Snapshot(), alive, r.draft.self, r.draft.static)
	var changes []metadata.PartitionChangeRecord
	for _, topic := range topics {
		for n, p := range topic.Partitions {
			if p.OnLoglet() {
				continue
			}
			if rec, changed := r.elector.change(topic, int32(n), alive, false); changed {
				changes = append(changes, rec)
			}
		}
	}
	for _, rec := range changes {
		r.draft.must(rec)
	}
	spared := sidelinedBrokers(r.draft.delta.Brokers())
	for _, topic := range topics {
		topic, _ = r.draft.delta.TopicByID(topic.ID) // with the repairs
		r.reassigner.finishReassignments(topic)
		topic, _ = r.draft.delta.TopicByID(topic.ID)
		if len(spared) > 0 {
			r.elector.offload(topic, spared)
			topic, _ = r.draft.delta.TopicByID(topic.ID)
		}
		r.loglets.steer(topic)
	}
	*r.last = repaired{r.draft.delta.Snapshot(), alive}
	if r.loglets.removeEmptyLoglets() {
		*r.last = repaired{} // any partition may have been waiting for room
	}
}

// repaired is the state in which the last repair left the metadata.
type repaired struct {
	img   *metadata.Image // nil if every topic needs a look
	alive map[int32]bool
}

// suspects returns the topics that may need a repair: those that have changed, or all of them if
// something has changed that every repair depends on.
func (last repaired) suspects(img *metadata.Image, alive map[int32]bool, self int32, static metadata.Static) (topics []*metadata.Topic) {
	if last.img == nil || !maps.Equal(last.alive, alive) || last.img.FeatureLevel != img.FeatureLevel || !sameLogletInputs(last.img, img) ||
		!maps.Equal(sidelinedBrokers(last.img.Brokers()), sidelinedBrokers(img.Brokers())) ||
		!metadata.SameTopicDefaults(last.img.BrokerConfig(self, static), img.BrokerConfig(self, static)) {
		return slices.Collect(img.Topics())
	}
	for _, topic := range img.ChangedTopics(last.img) {
		if topic != nil {
			topics = append(topics, topic)
		}
	}
	return topics
}

// filter returns the ids that are in the set, in order. It allocates only if
// some are not.
func filter(ids []int32, set map[int32]bool) []int32 {
	if !slices.ContainsFunc(ids, func(id int32) bool { return !set[id] }) {
		return ids
	}
	var out []int32
	for _, id := range ids {
		if set[id] {
			out = append(out, id)
		}
	}
	return out
}
