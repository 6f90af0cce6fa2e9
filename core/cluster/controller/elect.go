package controller

import (
	"maps"
	"slices"

	"github.com/quorate/quorate/core/cluster/metadata"
)

// reconcile brings the metadata in line with broker liveness: dead brokers are fenced; brokers that are
// not up leave ISRs and lead nothing; partitions without a leader get one. It is level-triggered:
// whatever the image looks like, it converges on the same state, after which it does nothing.
func (r *round) reconcile() {
	for _, rec := range clusterRecords(r.delta, r.cfg) {
		r.must(rec)
	}
	r.raiseFirstLevel()
	for b := range r.delta.Brokers() {
		if !b.Fenced && r.t.live.expired(b.ID, r.now) {
			r.t.c.log.Info("broker fenced", "broker", b.ID, "epoch", b.Epoch, "silent", r.t.live.silence(b.ID, r.now))
			r.must(metadata.BrokerChangeRecord{ID: b.ID, Epoch: b.Epoch, Fenced: new(true)})
		}
	}
	r.repairAll()
}

// must commits a record that cannot be refused; if it is, the round is broken.
func (r *round) must(rec metadata.Record) {
	if err := r.stage(rec); err != nil {
		r.t.c.log.Error("reconciliation failed", "error", err)
	}
}

// repairAll gives every partition the ISR and the leader it should have, completes the
// reassignments that are ready, and moves partitions towards the replication that their topics ask for.
func (r *round) repairAll() {
	alive := r.alive()
	r.repairLoglets(alive)
	topics := r.t.repaired.suspects(r.delta.Snapshot(), alive, r.cfg)
	var changes []metadata.PartitionChangeRecord
	for _, topic := range topics {
		for n, p := range topic.Partitions {
			if p.OnLoglet() {
				continue
			}
			if rec, changed := (elector{r}).change(topic, int32(n), alive, false); changed {
				changes = append(changes, rec)
			}
		}
	}
	for _, rec := range changes {
		r.must(rec)
	}
	for _, topic := range topics {
		topic, _ = r.delta.TopicByID(topic.ID) // with the repairs
		r.finishReassignments(topic)
		topic, _ = r.delta.TopicByID(topic.ID)
		r.steer(topic)
	}
	r.t.repaired = repaired{r.delta.Snapshot(), alive}
	if r.removeEmptyLoglets() {
		r.t.repaired = repaired{} // any partition may have been waiting for room
	}
}

// repaired is the state in which the last repair left the metadata.
type repaired struct {
	img   *metadata.Image // nil if every topic needs a look
	alive map[int32]bool
}

// suspects returns the topics that may need a repair: those that have changed, or all of them if
// something has changed that every repair depends on.
func (last repaired) suspects(img *metadata.Image, alive map[int32]bool, cfg Config) (topics []*metadata.Topic) {
	if last.img == nil || !maps.Equal(last.alive, alive) || last.img.FeatureLevel != img.FeatureLevel || !sameLogletInputs(last.img, img) ||
		!metadata.SameTopicDefaults(last.img.BrokerConfig(cfg.BrokerID, cfg.Static), img.BrokerConfig(cfg.BrokerID, cfg.Static)) {
		return slices.Collect(img.Topics())
	}
	for _, topic := range img.ChangedTopics(last.img) {
		if topic != nil {
			topics = append(topics, topic)
		}
	}
	return topics
}

// unclean reports whether a new leader may lack committed records. Followers that have those records
// will discard them. The flag is not recorded while the cluster has nodes that do not support it.
func (r *round) unclean(p *metadata.Partition, leader *int32) bool {
	return leader != nil && *leader != metadata.NoLeader && !slices.Contains(p.ISR, *leader) && r.delta.FeatureLevel() >= metadata.UncleanElectionLevel
}

// alive is the set of brokers that may lead and be in sync.
func (r *round) alive() map[int32]bool {
	alive := map[int32]bool{}
	for b := range r.delta.Brokers() {
		alive[b.ID] = up(r.delta, b.ID)
	}
	return alive
}

// repair returns the change that a partition needs. Dead replicas leave the ISR unless it would
// become empty, because only its last members have all records. The leader stays if it can.
// Otherwise the first live ISR member in preference order leads, if there is one. A replica
// outside the ISR leads only if the whole ISR is gone and unclean election is allowed.
func repair(p *metadata.Partition, alive map[int32]bool, unclean func() bool) (rec metadata.PartitionChangeRecord, changed bool) {
	isr := filter(p.ISR, alive)
	leader := p.Leader
	switch {
	case len(isr) > 0:
		if !slices.Contains(isr, leader) {
			leader = p.Replicas[slices.IndexFunc(p.Replicas, func(id int32) bool { return slices.Contains(isr, id) })]
		}
	case len(filter(p.Replicas, alive)) > 0 && unclean():
		leader = filter(p.Replicas, alive)[0]
		isr = []int32{leader}
	default:
		isr, leader = p.ISR, metadata.NoLeader
	}
	if leader != p.Leader {
		rec.Leader = &leader
	}
	if !slices.Equal(isr, p.ISR) {
		rec.ISR = isr
	}
	return rec, rec.Leader != nil || rec.ISR != nil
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
