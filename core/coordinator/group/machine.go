package group

import (
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/coordinator"
	"github.com/quorate/quorate/core/replication/mirror/offsetmessages"
	"github.com/quorate/quorate/protocol"
)

// machine is the coordinator.TransactionalMachine of one partition of __consumer_offsets. It passes
// each record and request to a group or to the offsets.
type machine struct {
	*env
	offsets *offsetStore
	sweep   *coordinator.Timer // looks for offsets and groups that are no longer needed
	purge   *coordinator.Timer // continues purgeOrphans

	readings map[string]offsetmessages.Reading // the latest of each mirror
}

func newMachine(cfg Config, images Images, timers *coordinator.Timers, log *slog.Logger) *machine {
	m := &machine{env: &env{cfg: cfg, images: images, timers: timers, log: log}, offsets: newOffsetStore(), readings: map[string]offsetmessages.Reading{}}
	m.groups = &directory{env: m.env, offsets: m.offsets, byID: map[string][]layer{}}
	m.sweep, m.purge = timers.New("", m.sweepOffsets), timers.New("", m.purgeOrphans)
	return m
}

// Start begins the members' sessions, deletes orphans and schedules the first sweep.
func (m *machine) Start(t *coordinator.Turn) {
	for g := range m.groups.all {
		g.start(t.Now)
	}
	m.purgeOrphans(t)
	m.sweep.Set(t.Now.Add(m.cfg.OffsetsRetentionCheckInterval))
}

// Stop answers all requests that are waiting in a group.
func (m *machine) Stop(err error) {
	for g := range m.groups.all {
		g.stop(protocol.CodeOf(err))
	}
}

// Replay applies a record. The version of its key identifies what it belongs to; records of unknown
// kinds are skipped.
func (m *machine) Replay(key, value []byte) error {
	k := kbin.Reader{Src: key}
	version := k.Int16()
	if !k.Ok() {
		return fmt.Errorf("replay: a key of %d bytes has no version", len(key))
	}
	if version == 0 || version == offsetKeyVersion {
		id, err := m.offsets.replay(key, value)
		if m.offsets.has(id) {
			m.groups.open(classicKind, id)
		} else {
			m.groups.forgetUnused(id)
		}
		return err
	}
	i := slices.IndexFunc(kinds, func(k *kind) bool { return slices.Contains(k.keys, version) })
	if i < 0 {
		m.log.Debug("skipped a record of an unknown kind", "key_version", version)
		return nil
	}
	id := k.String()
	err := k.Complete()
	if err == nil {
		err = m.groups.open(kinds[i], id).replay(version, k.Src, value)
		m.groups.forgetUnused(id)
	}
	if err != nil {
		return fmt.Errorf("replay %s group %q: record with key version %d: %w", kinds[i].name, id, version, err)
	}
	return nil
}

// ReplayPending applies an offset in an open transaction.
func (m *machine) ReplayPending(producerID int64, key, value []byte) error {
	return m.offsets.replayPending(producerID, key, value)
}

// ReplayMarker commits or discards a producer's offsets.
func (m *machine) ReplayMarker(producerID int64, commit bool) error {
	for _, id := range m.offsets.replayMarker(producerID, commit) {
		m.groups.open(classicKind, id)
	}
	return nil
}

// join passes a JoinGroup to its group. A new member creates a classic group if there is no group.
func (m *machine) join(t *coordinator.Turn, req *kmsg.JoinGroupRequest, client ClientInfo, reply *joinReply) {
	switch {
	case m.groups.find(req.Group) == nil && req.MemberID != "":
		reply.fail(req.MemberID, protocol.UnknownMemberID)
		return
	case !m.groups.admits(req.Group):
		reply.fail(req.MemberID, protocol.CoordinatorNotAvailable)
		return
	}
	m.groups.open(classicKind, req.Group)
	if g, ok := m.groups.find(req.Group).(classicServer); ok {
		g.join(t, req, client, reply)
		return
	}
	reply.fail(req.MemberID, protocol.InconsistentGroupProtocol)
}

// classicServer returns the group that serves an id's classic members. If there is none, a group
// without members stands in, and answers UNKNOWN_MEMBER_ID.
func (m *machine) classicServer(id string) classicServer {
	if g, ok := m.groups.find(id).(classicServer); ok {
		return g
	}
	return newClassicGroup(m.env, id)
}

// commit writes a request's offsets if its group allows it.
func (m *machine) commit(t *coordinator.Turn, req *kmsg.OffsetCommitRequest, transactional bool, img *metadata.Image, r coordinator.Reply[*kmsg.OffsetCommitResponse]) {
	if code := m.checkCommit(t.Now, req, transactional); code != protocol.None {
		r.Send(commitResponse(req, func(topic, partition int) protocol.ErrorCode {
			rt := &req.Topics[topic]
			if _, _, exists := img.LeaderFor(rt.Topic, rt.Partitions[partition].Partition); !exists {
				return protocol.UnknownTopicOrPartition // Kafka checks that before it asks the group
			}
			return code
		}))
		return
	}
	writeOffsets(t, req, img, m.cfg.MaxOffsetMetadataBytes, r)
}

func (m *machine) checkCommit(now time.Time, req *kmsg.OffsetCommitRequest, transactional bool) protocol.ErrorCode {
	// A consumer that assigns its own partitions has no generation. An older producer names no member
	// at all; its transactional id fences it.
	anonymous := req.Generation < 0 && (!transactional || req.MemberID == "" && req.InstanceID == nil)
	g := m.groups.find(req.Group)
	owner, isOwner := g.(offsetOwner)
	switch {
	case g == nil && !anonymous && len(m.offsets.pending.of(req.Group)) > 0: // see deletable
		return protocol.UnknownMemberID
	case g == nil && !anonymous && req.Version >= commitHasMemberEpoch:
		return protocol.GroupIDNotFound
	case g == nil && !anonymous:
		return protocol.IllegalGeneration
	case !m.groups.admits(req.Group):
		return protocol.CoordinatorNotAvailable
	case g != nil && !isOwner:
		return protocol.GroupIDNotFound
	case g == nil, transactional && anonymous:
		return protocol.None
	}
	return owner.checkCommit(now, req, transactional)
}
