package controller

import (
	"cmp"
	"encoding/binary"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// Observer is a registered broker that has no replica of the metadata log.
type Observer struct {
	Broker  int32
	Replica uint64 // identifies its disk, and becomes its replica's id if it is promoted
	Rack    string
	Fenced  bool
	Applied uint64    // the position in its last heartbeat
	Heard   time.Time // zero if this controller has not heard from it
}

// Observers returns the brokers that have none of the members, by id. They include a former member
// until it is unregistered. Only the active controller knows their progress; any other returns nil.
func (c *Controller) Observers(members []consensus.Member) []Observer {
	t := c.active.Load()
	if t == nil {
		return nil
	}
	var out []Observer
	for _, b := range ObserversOf(c.images.Current(), members) {
		o := Observer{Broker: b.ID, Replica: b.Replica, Rack: b.Rack, Fenced: b.Fenced}
		o.Applied, o.Heard = t.live.progress(b.ID)
		out = append(out, o)
	}
	return out
}

// ObserversOf returns the registrations of the brokers that have none of the members, by id. A member that is older than
// its broker's disk does not count: a backend with fixed members keeps listing it.
func ObserversOf(img *metadata.Image, members []consensus.Member) []*metadata.Broker {
	if img.FeatureLevel < metadata.ObserversLevel {
		return nil
	}
	var out []*metadata.Broker
	for b := range img.Brokers() {
		if !slices.ContainsFunc(members, func(m consensus.Member) bool { return m.BrokerID == b.ID && m.ReplicaID >= b.Replica }) {
			out = append(out, b)
		}
	}
	slices.SortFunc(out, func(a, b *metadata.Broker) int { return cmp.Compare(a.ID, b.ID) })
	return out
}

// progress returns a broker's last reported position, and when it was last heard from in this term.
func (l *liveness) progress(id int32) (applied uint64, heard time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	c := l.contactLocked(id)
	if c.heard.Equal(l.start) {
		return c.applied, time.Time{}
	}
	return c.applied, c.heard
}

const (
	// formationTag is the tagged field of a DescribeCluster response on the cluster listener that
	// holds a Formation: the level as two big-endian bytes, and 1 or 0.
	formationTag = 10022
	// membersOnlyTag is the empty tagged field of a DescribeQuorum request that leaves observers
	// out of the response, where they could not be told from learners.
	membersOnlyTag = 10023
)

// Formation tells a node how to join a cluster.
type Formation struct {
	Level int16 // 0 if the broker is too old to say
	// Founding is set while a new cluster waits for its founders, and so for its feature level.
	Founding bool
}

// SetFormation adds the cluster's Formation to a response.
func SetFormation(tags *kmsg.Tags, img *metadata.Image) {
	restarts := img.NextBrokerEpoch - metadata.Empty().NextBrokerEpoch - int64(len(slices.Collect(img.Brokers())))
	founding := byte(0)
	if img.FeatureLevel == metadata.FirstFeatureLevel && restarts == 0 {
		founding = 1
	}
	tags.Set(formationTag, append(binary.BigEndian.AppendUint16(nil, uint16(img.FeatureLevel)), founding))
}

// FormationOf returns what SetFormation added.
func FormationOf(tags *kmsg.Tags) (f Formation) {
	tags.Each(func(tag uint32, value []byte) {
		if tag == formationTag && len(value) == 3 {
			f = Formation{Level: int16(binary.BigEndian.Uint16(value)), Founding: value[2] == 1}
		}
	})
	return f
}

// AskMembersOnly makes req leave out the observers.
func AskMembersOnly(req *kmsg.DescribeQuorumRequest) { req.UnknownTags.Set(membersOnlyTag, []byte{}) }

// AsksMembersOnly reports whether AskMembersOnly was called for req.
func AsksMembersOnly(req *kmsg.DescribeQuorumRequest) bool {
	return hasTag(&req.UnknownTags, membersOnlyTag)
}
