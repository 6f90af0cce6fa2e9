package replica

import (
	"cmp"
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/consensus/sdk/monotonic"
	"github.com/quorate/quorate/core/storage/minfreespace"
	"github.com/quorate/quorate/protocol"
)

// fetchVersion is the version of Fetch between brokers: with topic ids, with the
// follower's registration (KIP-903) and with DivergingEpoch.
const fetchVersion = 17

// request builds the next fetch. Full requests rotate their first partition, so that none
// starves when responses fill up. Within a session the leader rotates.
func (f *fetcher) request(now time.Time) *kmsg.FetchRequest {
	req := f.newRequest()
	// A paused partition must not wait for the long poll of the other partitions.
	req.MaxWaitMillis = int32(f.nextTry(now, f.set.cfg.FetchMaxWait).Milliseconds())
	req.MinBytes, req.MaxBytes = int32(f.set.cfg.FetchMinBytes), int32(f.link.limit(f.set.cfg.FetchMaxBytes))
	f.turns++
	f.session.fill(req, f.turns, int32(f.set.cfg.FetchPartitionMaxBytes))
	return req
}

func (f *fetcher) newRequest() *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.Version = fetchVersion
	req.ReplicaState.ID, req.ReplicaState.Epoch = f.set.cfg.BrokerID, f.set.brokerEpoch()
	if level := f.set.space.own.Level(); level >= minfreespace.Full {
		req.UnknownTags.Set(protocol.SpaceTag, []byte{byte(level)})
	}
	return req
}

// addParts adds the partitions and their positions to req.
func addParts(req *kmsg.FetchRequest, parts []*followerRole, positions map[*followerRole]position, maxBytes int32) {
	for _, p := range parts {
		last := len(req.Topics) - 1
		if last < 0 || req.Topics[last].TopicID != p.key.topic {
			t := kmsg.NewFetchRequestTopic()
			t.Topic, t.TopicID = p.topic, p.key.topic
			req.Topics = append(req.Topics, t)
			last++
		}
		pos := positions[p]
		part := kmsg.NewFetchRequestTopicPartition()
		part.Partition = p.key.partition
		part.CurrentLeaderEpoch = pos.epoch
		part.FetchOffset, part.LastFetchedEpoch = pos.offset, pos.lastEpoch
		part.LogStartOffset = pos.start
		part.PartitionMaxBytes = maxBytes
		if pos.declining {
			part.PartitionMaxBytes = min(maxBytes, declinedFetchBytes)
		}
		part.UnknownTags.Set(protocol.FollowerTag, pos.tag())
		if pos.unsettled { // during a long poll, the replica could join the ISR and be moved away with its dispute
			req.MaxWaitMillis = 0
		}
		req.Topics[last].Partitions = append(req.Topics[last].Partitions, part)
	}
}

// tag encodes the tagged field that Quorate adds to Kafka's Fetch.
func (pos position) tag() []byte {
	b := make([]byte, 0, 20)
	b = binary.BigEndian.AppendUint64(b, uint64(pos.safe))
	b = binary.BigEndian.AppendUint64(b, uint64(pos.known))
	return binary.BigEndian.AppendUint32(b, uint32(pos.partitionEpoch))
}

// sorted returns the partitions in order, rotated by turn.
func sorted(positions map[*followerRole]position, turn int) []*followerRole {
	parts := make([]*followerRole, 0, len(positions))
	for p := range positions {
		parts = append(parts, p)
	}
	slices.SortFunc(parts, func(a, b *followerRole) int {
		return cmp.Or(slices.Compare(a.key.topic[:], b.key.topic[:]), cmp.Compare(a.key.partition, b.key.partition))
	})
	by := turn % max(len(parts), 1)
	return append(parts[by:len(parts):len(parts)], parts[:by]...)
}

// apply hands every partition its part of the response. Unrequested parts are ignored,
// and partitions missing from the response are requested again.
func (f *fetcher) apply(positions map[*followerRole]position, resp *kmsg.FetchResponse) (c copied) {
	var lag int64
	f.eachAnswer(positions, resp, func(p *followerRole, part *kmsg.FetchResponseTopicPartition) {
		f.applyPart(p, positions[p], part)
		c.add(p.log, len(part.RecordBatches))
		lag = max(lag, part.HighWatermark-p.log.End())
	})
	f.set.metrics.setFetchLag(f.leader, lag)
	return c
}

func (f *fetcher) applyPart(p *followerRole, pos position, part *kmsg.FetchResponseTopicPartition) {
	p.countCopied(len(part.RecordBatches))
	declined := pos.step == compared && p.fit(pos, part)
	err := p.follow(pos, part)
	if err == nil && declined {
		err = errNoRoom
	}
	f.settle(p, pos, err)
	if err != nil || pos.step != compared || !continues(part, pos.offset) || len(part.RecordBatches) > 0 && p.log.End() == pos.offset {
		f.session.unconfirmed[p] = true
	}
}

// settle resumes a partition, or pauses it after an error. Errors that new metadata will resolve are
// only logged at debug level.
func (f *fetcher) settle(p *followerRole, pos position, err error) {
	if err == nil {
		if pos.step != comparingEpochs { // that step also succeeds in a comparison that keeps failing
			delete(f.pauses, p)
		}
		return
	}
	if errors.Is(err, errNoRoom) || errors.Is(err, errNoBatch) { // such partitions resume together, because each fetch brings at least one whole batch
		f.pauses[p] = pause{until: monotonic.Next(time.Now(), declinedPause), epoch: pos.epoch}
		f.changed.keep(p)
		return
	}
	tries := f.pauses[p].tries + 1
	if protocol.CodeOf(err) == protocol.OffsetMovedToTieredStorage {
		tries = min(tries, 3) // after a long pause, the tiered records would end somewhere else again
	}
	f.pauses[p] = pause{until: time.Now().Add(f.set.cfg.backoff(tries)), tries: tries, epoch: pos.epoch}
	f.changed.keep(p)
	switch protocol.CodeOf(err) {
	case protocol.NotLeaderOrFollower, protocol.FencedLeaderEpoch, protocol.UnknownLeaderEpoch,
		protocol.UnknownTopicID, protocol.UnknownTopicOrPartition, protocol.OffsetMovedToTieredStorage:
		p.logger.Debug("leader does not serve the partition", "leader", f.leader, "error", err)
	default:
		if tries&(tries-1) == 0 { // powers of two, so that a lasting error does not flood the log
			p.logger.Error("cannot follow leader", "leader", f.leader, "attempts", tries, "error", err)
		}
	}
}
