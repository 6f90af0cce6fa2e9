package group

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol"
)

// The versions of a classic group's record. The format is Kafka's.
const (
	classicKeyVersion   = 2
	classicValueVersion = 3 // the first version with instance ids
)

func classicKey(group string) []byte {
	k := kmsg.NewGroupMetadataKey()
	k.Version, k.Group = classicKeyVersion, group
	return k.AppendTo(nil)
}

// record is the group as it is kept in the log, with the given assignments.
func (g *classicGroup) record(now time.Time, assignments map[string][]byte) kmsg.GroupMetadataValue {
	v := kmsg.NewGroupMetadataValue()
	v.Version = classicValueVersion
	v.ProtocolType, v.Generation = g.protocolType, g.generation
	v.CurrentStateTimestamp = now.UnixMilli()
	v.Protocol, v.Leader = nullable(g.protocol), nullable(g.leader)
	for _, m := range g.inOrder() {
		rm := kmsg.NewGroupMetadataValueMember()
		rm.MemberID, rm.InstanceID, rm.ClientID, rm.ClientHost = m.id, m.instance, m.clientID, m.clientHost
		rm.RebalanceTimeoutMillis = int32(m.rebalanceTimeout.Milliseconds())
		rm.SessionTimeoutMillis = int32(m.sessionTimeout.Milliseconds())
		rm.Subscription, rm.Assignment = m.metadata(g.protocol), assignments[m.id]
		v.Members = append(v.Members, rm)
	}
	return v
}

func (g *classicGroup) assignments() map[string][]byte {
	a := make(map[string][]byte, len(g.members))
	for id, m := range g.members {
		a[id] = m.assignment
	}
	return a
}

func (g *classicGroup) replay(_ int16, _, value []byte) error {
	if value == nil {
		g.dissolve()
		return nil
	}
	v := kmsg.NewGroupMetadataValue()
	if err := v.ReadFrom(value); err != nil {
		return err
	}
	g.restore(&v)
	return nil
}

func (g *classicGroup) erase(write func(key []byte)) { write(classicKey(g.id)) }

// dissolve applies a group's tombstone. Offsets have tombstones of their own.
func (g *classicGroup) dissolve() {
	for _, m := range g.inOrder() {
		g.drop(m, protocol.UnknownMemberID)
	}
	g.recorded, g.generation, g.protocolType, g.protocol = false, 0, "", ""
	g.become(empty)
}

// restore sets the group's state from its record. While serving, members that are both in memory
// and in the record keep their in-memory state.
func (g *classicGroup) restore(v *kmsg.GroupMetadataValue) {
	g.recorded = true
	g.protocolType, g.generation, g.protocol = v.ProtocolType, v.Generation, deref(v.Protocol)
	g.since = time.Time{}
	if v.CurrentStateTimestamp >= 0 {
		g.since = time.UnixMilli(v.CurrentStateTimestamp)
	}
	g.restoreMembers(v)
	g.leader = deref(v.Leader)
	if len(v.Members) == 0 {
		g.become(empty)
		return
	}
	g.become(stable)
}

func (g *classicGroup) restoreMembers(v *kmsg.GroupMetadataValue) {
	recorded := make(map[string]bool, len(v.Members))
	for i := range v.Members {
		recorded[v.Members[i].MemberID] = true
	}
	for _, old := range g.inOrder() {
		if recorded[old.id] {
			continue
		}
		code := protocol.UnknownMemberID
		if old.instance != nil { // another member took its place
			code = protocol.FencedInstanceID
		}
		g.drop(old, code)
	}
	for i := range v.Members {
		rm := &v.Members[i]
		mem := g.members[rm.MemberID]
		if mem == nil {
			mem = memberOf(rm, g.protocol)
			g.add(mem)
		}
		mem.assignment = slices.Clone(rm.Assignment)
	}
}

func memberOf(rm *kmsg.GroupMetadataValueMember, chosen string) *classicMember {
	m := &classicMember{
		id:         rm.MemberID,
		instance:   rm.InstanceID,
		clientID:   rm.ClientID,
		clientHost: rm.ClientHost,
		protocols:  []protocolMetadata{{name: chosen, metadata: slices.Clone(rm.Subscription)}},
	}
	m.sessionTimeout, m.rebalanceTimeout = timeoutsOf(rm.SessionTimeoutMillis, rm.RebalanceTimeoutMillis)
	return m
}
