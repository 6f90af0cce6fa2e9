package group

import (
	"bytes"
	"slices"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/coordinator"
)

// classicMember is a member of a classic group.
type classicMember struct {
	// State that is in the log. Of the protocols, only the chosen one is stored.
	id                               string
	instance                         *string // instance id of a static member (KIP-345)
	clientID, clientHost             string
	rebalanceTimeout, sessionTimeout time.Duration
	protocols                        []protocolMetadata // in order of preference
	assignment                       []byte
	order                            uint64 // join order, which decides the leader

	// State that is not in the log.
	fresh   bool // waits for its first rebalance; it may time out while it waits
	join    *joinReply
	sync    *syncReply
	session *coordinator.Timer
}

// protocolMetadata is an assignment protocol that a member supports, with the member's metadata for
// the leader.
type protocolMetadata struct {
	name     string
	metadata []byte
}

// joinReply is a JoinGroup that waits for the rebalance to end.
type joinReply struct {
	version int16
	to      coordinator.Reply[*kmsg.JoinGroupResponse]
}

// syncReply is a SyncGroup that waits for the leader's assignment.
type syncReply struct {
	version int16
	to      coordinator.Reply[*kmsg.SyncGroupResponse]
}

// maxIDPrefix bounds how much of a client's id goes into the member id, which has to fit into a
// protocol string.
const maxIDPrefix = 255

func newMemberID(client ClientInfo, instance *string) string {
	prefix := client.ID
	if instance != nil {
		prefix = *instance
	}
	return prefix[:min(len(prefix), maxIDPrefix)] + "-" + uuid.NewString()
}

// update applies a JoinGroup request to the member.
func (m *classicMember) update(req *kmsg.JoinGroupRequest, client ClientInfo) {
	m.clientID, m.clientHost = client.ID, client.Host
	m.sessionTimeout, m.rebalanceTimeout = timeoutsOf(req.SessionTimeoutMillis, req.RebalanceTimeoutMillis)
	m.protocols = protocolsOf(req)
}

// timeoutsOf converts a member's timeouts. Version 0 of JoinGroup and of the group's record has no
// rebalance timeout, and uses the session timeout.
func timeoutsOf(sessionMillis, rebalanceMillis int32) (session, rebalance time.Duration) {
	if rebalanceMillis < 0 {
		rebalanceMillis = sessionMillis
	}
	return time.Duration(sessionMillis) * time.Millisecond, time.Duration(rebalanceMillis) * time.Millisecond
}

// protocolsOf copies the protocols out of the request.
func protocolsOf(req *kmsg.JoinGroupRequest) []protocolMetadata {
	protocols := make([]protocolMetadata, len(req.Protocols))
	for i, p := range req.Protocols {
		protocols[i] = protocolMetadata{name: p.Name, metadata: slices.Clone(p.Metadata)}
	}
	return protocols
}

func protocolBytes(req *kmsg.JoinGroupRequest) int {
	n := 0
	for _, p := range req.Protocols {
		n += len(p.Name) + len(p.Metadata)
	}
	return n
}

// matches reports whether the request has the same protocols and metadata as the member.
func (m *classicMember) matches(req *kmsg.JoinGroupRequest) bool {
	return slices.EqualFunc(m.protocols, req.Protocols, func(p protocolMetadata, q kmsg.JoinGroupRequestProtocol) bool {
		return p.name == q.Name && bytes.Equal(p.metadata, q.Metadata)
	})
}

func (m *classicMember) supports(protocol string) bool {
	return slices.ContainsFunc(m.protocols, func(p protocolMetadata) bool { return p.name == protocol })
}

func (m *classicMember) metadata(protocol string) []byte {
	for _, p := range m.protocols {
		if p.name == protocol {
			return p.metadata
		}
	}
	return nil
}
