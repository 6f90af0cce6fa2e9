package controller

import (
	"cmp"
	"slices"

	planner "github.com/quorate/quorate/core/cluster/balance"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/protocol"
)

// The internal topics are created on first use, often while the cluster is one node. No client chooses their replicas, so
// the controller adds some as brokers join. It never removes one; a drain does.

// growInternalTopics starts a reassignment for each partition of an internal topic that should have more replicas.
func (r *reassigner) growInternalTopics() {
	for _, internal := range settings.InternalTopics {
		topic, exists := r.draft.delta.Topic(internal.Name)
		if !exists {
			continue
		}
		goal := r.goalOf(internal)
		if slices.ContainsFunc(topic.Partitions, func(p *metadata.Partition) bool { return len(p.Replicas) < goal }) {
			r.grow(topic, r.planGrowth(topic, goal))
		}
	}
}

// goalOf returns the number of replicas to which an internal topic grows.
func (r *reassigner) goalOf(internal settings.InternalTopic) int {
	set := r.draft.brokerConfig().Factor(internal.FactorSetting)
	return min(cmp.Or(set, metadata.UsualReplicas), metadata.UsualReplicas)
}

// planGrowth leaves out the partitions that are being reassigned, or have no leader to copy from.
func (r *reassigner) planGrowth(topic *metadata.Topic, goal int) []planner.Move {
	brokers := r.brokersForGrowth()
	grouped := r.draft.topicConfig(topic.Name).Replication() != metadata.InSyncReplicas
	partitions := make([]planner.Partition, len(topic.Partitions))
	for n, p := range topic.Partitions {
		busy := len(p.Adding)+len(p.Removing) > 0 || !up(r.draft.delta, p.Leader)
		partitions[n] = planner.Partition{Topic: topic.Name, Number: int32(n), Replicas: p.Replicas, Pinned: busy, Grouped: grouped}
	}
	moves, err := planner.Resize(brokers, partitions, func(p planner.Partition) int { return r.grownSize(topic.Name, p.Replicas, brokers, goal) })
	if err != nil {
		r.draft.log.Error("cannot add replicas to internal topic", "topic", topic.Name, "error", err)
	}
	return moves
}

// brokersForGrowth lets only working brokers take a replica, so that the reassignments can finish.
func (r *reassigner) brokersForGrowth() (brokers []planner.Broker) {
	d := r.draft.delta
	for _, b := range slices.SortedFunc(d.Brokers(), byID) {
		brokers = append(brokers, planner.Broker{ID: b.ID, Rack: b.Rack, Accepts: up(d, b.ID) && b.Sidelined == "" && !cordoned(d, b.ID)})
	}
	return brokers
}

// grownSize returns how many replicas a partition can have now, on its way to the goal. It skips the numbers that the
// topic's backend does not take.
func (r *reassigner) grownSize(topic string, replicas []int32, brokers []planner.Broker, goal int) int {
	room := len(replicas)
	for _, b := range brokers {
		if b.Accepts && !slices.Contains(replicas, b.ID) {
			room++
		}
	}
	for size := min(room, goal); size > len(replicas); size-- {
		if r.backends.checkResize(topic, size) == nil {
			return size
		}
	}
	return len(replicas)
}

func (r *reassigner) grow(topic *metadata.Topic, moves []planner.Move) {
	if len(moves) == 0 {
		return
	}
	if topic.Name == settings.TransactionsTopic {
		r.dropMinISROfOne()
	}
	for _, m := range moves {
		r.draft.must(metadata.PartitionChangeRecord{TopicID: topic.ID, Partition: m.Partition, Replicas: m.To, Reassignment: &metadata.Reassignment{Adding: m.Added()}})
	}
	r.draft.log.Info("adding replicas to internal topic", "topic", topic.Name, "partitions", len(moves))
}

// dropMinISROfOne lets the minimum ISR of __transaction_state follow its replicas. Earlier releases stored the default of
// a small cluster as the topic's own setting.
func (r *reassigner) dropMinISROfOne() {
	resource := metadata.ResourceOf(metadata.TopicResource, settings.TransactionsTopic)
	isWanted := r.draft.brokerConfig().Int64(settings.TransactionsMinISR) == 1
	if !isWanted && r.draft.delta.Config(resource)[settings.MinISR] == "1" {
		r.draft.must(metadata.ConfigRecord{Resource: resource, Name: settings.MinISR})
	}
}

// refuseRegrowth returns an error if a reassignment takes replicas from an internal topic that would get them back at once.
func (r *reassigner) refuseRegrowth(topic string, from, to []int32) error {
	internal, isInternal := settings.FindInternalTopic(topic)
	if !isInternal || len(to) >= len(from) {
		return nil
	}
	if size := r.grownSize(topic, to, r.brokersForGrowth(), r.goalOf(internal)); size > len(to) {
		return protocol.Errorf(protocol.InvalidReplicationFactor, "%s keeps %d replicas while that many brokers can hold one. Empty a broker with 'quorate broker drain', or set %s to %d.",
			topic, size, internal.FactorSetting, len(to))
	}
	return nil
}
