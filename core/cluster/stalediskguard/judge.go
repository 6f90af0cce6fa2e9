package stalediskguard

import (
	"fmt"
	"slices"
)

// hello is what a node tells a peer in a greeting, and in the answer to one.
type hello struct {
	Cluster string `json:"cluster"`
	origin
	dirState        // the sender's own; its history is already durable
	Address  string `json:"address,omitempty"`
	// ReplicaAddresses is Config.ReplicaAddresses.
	ReplicaAddresses map[uint64]string `json:"replica_addresses,omitempty"`
	// LeftBehind lists the brokers that are still registered at addresses that the sender, a member, has abandoned. It maps
	// node ids to broker epochs, and is incomplete while Replaying is set.
	LeftBehind map[int32]int64 `json:"left_behind,omitempty"`
	Replaying  bool            `json:"replaying,omitempty"`
	// Seen is the state in which the sender last saw the receiver.
	Seen dirState `json:"seen,omitzero"`
	// SeenLiveAt is the receiver's cluster listener in the sender's metadata. It is empty unless that broker is unfenced.
	SeenLiveAt string `json:"seen_live_at,omitempty"`

	Observer bool `json:"observer,omitempty"`
	Running  bool `json:"running,omitempty"` // the sender's consensus backends may be running
	Led      bool `json:"led,omitempty"`     // it knows a leader of the metadata log
	Retired  bool `json:"retired,omitempty"` // its replica will not be started again
	// ReportedBy is an observer that has recently reported the sender's directory as an old copy, or 0.
	ReportedBy int32 `json:"doubted_by,omitempty"`

	Position position `json:"position,omitzero"`
	// Lead is an early entry of the sender's term. Only the leader of the metadata log sets it.
	Lead        position    `json:"lead,omitzero"`
	Members     members     `json:"members,omitempty"`
	FounderDirs founderDirs `json:"seats,omitempty"`
	// Founders are the nodes with which the sender would found a cluster. Only a node with an empty directory sets it.
	Founders []int32 `json:"founders,omitempty"`
}

// justFoundLeader reports whether a member has found a leader, but has not yet recorded that fact and the current members.
func (h hello) justFoundLeader() bool {
	return h.Led && !h.Observer && (len(h.Members) == 0 || !h.History.latest().Led)
}

// peerState is what a node concludes about a peer from greeting it.
type peerState int

const (
	unasked  peerState = iota
	silent             // it has not answered, but may be running
	down               // nothing listens, so it will greet this node before it starts a backend
	tooOld             // it runs a release without identity files
	empty              // its directory, or this node's, has no replica
	foreign            // it belongs to another founding
	outdated           // its directory is an older copy, or was replaced
	diverged           // it is part of a working cluster that has lost what this node has
	current
)

func (s peerState) answered() bool { return s > down }

// judge returns the state of peer as self sees it. self.Seen must have been read before peer built its hello. Otherwise a
// delayed hello would look as if it came from an older copy.
func judge(self, peer hello) peerState {
	switch {
	case self.Replica == 0 || peer.Replica == 0:
		return empty
	case areForeign(self, peer):
		return foreign
	case peer.Retired || isReplaced(self, peer):
		return outdated
	case peer.isOlderCopyOf(self.Seen):
		return judgeCopy(self, peer)
	case peer.Lead.conflictsWith(self.Position) && majorityBinds(peer, self):
		return diverged
	}
	return current
}

// areForeign reports whether two nodes belong to different clusters. If their origins cannot show that yet, they are foreign
// when each remembers the other node with a different directory.
func areForeign(a, b hello) bool {
	if a.Cluster != b.Cluster || a.differs(b.origin) {
		return true
	}
	remembersOtherDir := func(a, b hello) bool { return a.Seen.Node == b.Node && a.Seen.Directory != b.Directory }
	proven := a.Incarnation != "" || a.Founding != "" && b.Founding != ""
	return !proven && remembersOtherDir(a, b) && remembersOtherDir(b, a) && (a.Seen.Replica == b.Replica || b.Seen.Replica == a.Replica)
}

// isReplaced reports whether peer's directory has a successor: self knows that node with a later replica, or knows the same
// replica in another directory.
func isReplaced(self, peer hello) bool {
	seen := self.Seen
	otherDirectory := seen.Replica == peer.Replica && seen.Directory != peer.Directory
	if seen.Node == peer.Node && (seen.Replica > peer.Replica || otherDirectory) {
		return true
	}
	later := func(m member) bool { return m.Node == peer.Node && m.Replica > peer.Replica }
	return !peer.Observer && !self.Members.has(peer.Replica) && slices.ContainsFunc(self.Members, later)
}

// judgeCopy judges a peer that runs on an older copy. Such a peer is normally outdated. But once it has helped the cluster
// continue without self, it is too late to remove it. Then self must stop if it has entries that the copy lacked.
func judgeCopy(self, peer hello) peerState {
	from, led := peer.History.fork(self.Seen.History)
	copyHasVoted := !peer.Observer && (led || peer.Led) && majorityBinds(peer, self)
	selfHasMajority := self.Led && !self.Observer
	switch {
	case !copyHasVoted || selfHasMajority:
		return outdated
	case self.Position.Index > from:
		return diverged
	}
	return current // the copy had all that self has
}

// majorityBinds reports whether self must accept the decisions of peer's majority. It need not if peer is a copy from before the
// cluster grew, which can form a majority of its own.
func majorityBinds(peer, self hello) bool {
	if self.Observer {
		return len(peer.Members.voters()) >= len(self.Members.voters())
	}
	return peer.Members.has(self.Replica)
}

// accusation returns why a peer does not accept self's replica, or "".
func accusation(self, peer hello) string {
	switch {
	case self.Retired || judge(peer, self) != outdated:
		return ""
	case !isReplaced(peer, self) && !peer.Led && self.justFoundLeader():
		return "" // retire later: a retired copy could not tell the waiting peer that the cluster has continued
	case !isReplaced(peer, self):
		return fmt.Sprintf("this data directory is an old copy: node %d has seen replica %d in a later state", peer.Node, self.Replica)
	case peer.Seen.Replica == self.Replica && peer.Seen.Directory != self.Directory:
		return fmt.Sprintf("node %d knows replica %d with data directory %s, but this one is %s", peer.Node, self.Replica, peer.Seen.Directory, self.Directory)
	}
	return fmt.Sprintf("node %d knows this node with a later replica than %d", peer.Node, self.Replica)
}

// isOlderCopyOf reports whether m is the same replica as seen, but has never reached the state seen.
func (m dirState) isOlderCopyOf(seen dirState) bool {
	return m.Node == seen.Node && m.Replica == seen.Replica && !m.History.includes(seen.History)
}

// supersedes reports whether m is a later state of a node than old.
func (m dirState) supersedes(old dirState) bool {
	return m.Replica > old.Replica || m.Replica == old.Replica && m.Directory == old.Directory && m.History.includes(old.History)
}
