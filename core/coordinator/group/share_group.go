package group

import (
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/coordinator"
	"github.com/quorate/quorate/core/coordinator/share/statestore"
	"github.com/quorate/quorate/protocol"
)

// shareKind is the kind of group whose members share partitions and acknowledge single records (KIP-932).
var shareKind = &kind{
	name: shareProtocol,
	keys: []int16{shareEpochKey, shareMemberKey, shareProgressKey},
	new:  func(e *env, id string) group { return newShareGroup(e, id) },
}

const shareProtocol = "share"

// shareGroup is a group of shareKind. Several members may read one partition, so nothing is revoked: each member
// takes its share of a new epoch with its next heartbeat.
type shareGroup struct {
	*env
	id string

	epoch      int32
	topicsHash int64 // of the topics covered by the epoch
	members    map[string]*shareMember
	progress   map[statestore.Key]leased

	// The rest is not in the log. A new coordinator derives the targets from what the members have.
	targets     map[string]partitions
	targetEpoch int32
	seen        *metadata.Image // the topics were last compared with it
}

type shareMember struct {
	id string
	shareMemberState
	session *coordinator.Timer
}

// shareMemberState is a member's record.
type shareMemberState struct {
	epoch, previous      int32
	rack                 *string
	clientID, clientHost string
	topics               []string // sorted
	assigned             partitions
}

func newShareGroup(e *env, id string) *shareGroup {
	return &shareGroup{env: e, id: id, members: map[string]*shareMember{}, progress: map[statestore.Key]leased{}}
}

// findShareGroup returns the share group with an id. If create is set and the id is free, it returns a new one, which
// its first record adds to the directory.
func findShareGroup(e *env, id string, create bool) (*shareGroup, error) {
	found := e.groups.find(id)
	if g, ok := found.(*shareGroup); ok {
		return g, nil
	}
	switch {
	case found != nil && (!found.unused() || e.groups.offsets.has(id)):
		return nil, protocol.Errorf(protocol.GroupIDNotFound, "group %s is not a share group: choose another group id", id)
	case !create:
		return nil, protocol.Errorf(protocol.GroupIDNotFound, "there is no share group %s", id)
	case !e.groups.admits(id):
		return nil, protocol.Errorf(protocol.CoordinatorNotAvailable, "this broker has reached its limit of groups")
	}
	return newShareGroup(e, id), nil
}

func (g *shareGroup) start(now time.Time) {
	for _, m := range g.members {
		g.watch(now, m)
	}
}

// stop has nothing to do: no request waits in a share group, and its timers belong to members.
func (g *shareGroup) stop(protocol.ErrorCode) {}

func (g *shareGroup) listing() (protocolType, state string) { return shareProtocol, g.state() }

func (g *shareGroup) state() string {
	if g.isEmpty() {
		return empty.String()
	}
	return stable.String()
}

func (g *shareGroup) size() int     { return len(g.members) }
func (g *shareGroup) isEmpty() bool { return len(g.members) == 0 }
func (g *shareGroup) unused() bool  { return g.epoch == 0 && len(g.members)+len(g.progress) == 0 }

func (g *shareGroup) erase(write func(key []byte)) {
	for id := range g.members {
		write(consumerKey(shareMemberKey, g.id, id))
	}
	for key := range g.progress {
		g.warnOfDeadLetters(key)
		write(progressKey(g.id, key))
	}
	write(consumerKey(shareEpochKey, g.id))
}

// expire deletes the progress in partitions that are gone, and the group once nothing is left of it. As in Kafka, progress does not
// expire with time: a queue that loses it would skip or repeat its backlog.
func (g *shareGroup) expire(ts *tombstones) {
	img, left := g.images.Current(), len(g.progress)
	for key := range g.progress {
		if g.isOrphan(key, img) && !ts.full() {
			ts.write(progressKey(g.id, key))
			left--
		}
	}
	if left == 0 && g.isEmpty() {
		ts.write(consumerKey(shareEpochKey, g.id))
	}
}

func (g *shareGroup) watch(now time.Time, m *shareMember) {
	m.session.Set(now.Add(g.timing().session))
}

func (g *shareGroup) describe() kmsg.ShareGroupDescribeResponseGroup {
	out, img := kmsg.NewShareGroupDescribeResponseGroup(), g.images.Current()
	out.GroupID, out.GroupState, out.GroupEpoch, out.AssignmentEpoch, out.Assignor = g.id, g.state(), g.epoch, g.epoch, "simple"
	for _, id := range slices.Sorted(maps.Keys(g.members)) {
		m := g.members[id]
		member := kmsg.ShareGroupDescribeResponseGroupMember{
			MemberID: id, RackID: m.rack, MemberEpoch: m.epoch, ClientID: m.clientID, ClientHost: m.clientHost, SubscribedTopicNames: m.topics,
		}
		for _, t := range describePartitions(img, m.assigned).TopicPartitions {
			member.Assignment.TopicPartitions = append(member.Assignment.TopicPartitions,
				kmsg.ShareGroupDescribeResponseGroupMemberAssignmentTopicPartition{TopicID: t.TopicID, Topic: t.Topic, Partitions: t.Partitions})
		}
		out.Members = append(out.Members, member)
	}
	return out
}
