package stalediskguard

import (
	"cmp"
	"encoding/hex"
	"maps"
	"slices"

	"github.com/google/uuid"
)

// maxPeers bounds the nodes that a node remembers.
const maxPeers = 4096

// state is the content of the file. docs/formats/identity.md describes the fields.
type state struct {
	Version   int       `json:"version"`
	Node      int32     `json:"node"`
	Directory uuid.UUID `json:"directory"`
	origin
	Replica uint64  `json:"replica,omitempty"`
	Former  uint64  `json:"former,omitempty"`
	History history `json:"history"`

	Position    position `json:"position,omitzero"`
	StoredBy    string   `json:"stored_by,omitempty"`
	LogPosition uint64   `json:"log_stamp,omitempty"`

	Members members            `json:"members,omitempty"`
	Peers   map[int32]dirState `json:"peers,omitempty"`

	Address   string   `json:"address,omitempty"`
	Abandoned []string `json:"abandoned,omitempty"`

	FounderDirs founderDirs `json:"seats,omitempty"`
	Vote        acceptor    `json:"vote,omitzero"`
	SawCluster  bool        `json:"beside,omitempty"`

	Retired  string `json:"retired,omitempty"`
	Stranded string `json:"stranded,omitempty"`
}

// origin tells clusters of the same name apart.
type origin struct {
	// Incarnation identifies the cluster to the consensus backends. It is empty in a cluster that an earlier release
	// founded.
	Incarnation string `json:"incarnation,omitempty"`
	// Founding is the random id of the cluster, or empty while this node does not know it.
	Founding string `json:"founding,omitempty"`
}

func (o origin) differs(p origin) bool {
	return o.Incarnation != p.Incarnation || o.Founding != "" && p.Founding != "" && o.Founding != p.Founding
}

func (o origin) name() string { return cmp.Or(o.Incarnation, o.Founding, "unnamed") }

// dirState is the state of a node's data directory at one moment. Each node remembers the latest one of every peer.
type dirState struct {
	Node      int32     `json:"node"`
	Directory uuid.UUID `json:"directory"`
	Replica   uint64    `json:"replica"` // 0: the directory is empty, or the peer was never seen
	History   history   `json:"history"`
}

// member is a replica of the metadata log.
type member struct {
	Node    int32  `json:"node"`
	Replica uint64 `json:"replica"`
	Voter   bool   `json:"voter,omitempty"`
	Address string `json:"address,omitempty"` // of the node's cluster listener
}

type members []member

func (ms members) has(replica uint64) bool {
	return slices.ContainsFunc(ms, func(m member) bool { return m.Replica == replica })
}

// addresses returns the cluster listeners that are known, by node.
func (ms members) addresses() map[int32]string {
	all := map[int32]string{}
	for _, m := range ms {
		if m.Address != "" {
			all[m.Node] = m.Address
		}
	}
	return all
}

func (ms members) voters() members {
	return slices.DeleteFunc(slices.Clone(ms), func(m member) bool { return !m.Voter })
}

// onlyVoter reports whether replica is the sole voter.
func (ms members) onlyVoter(replica uint64) bool {
	voters := ms.voters()
	return len(voters) == 1 && voters.has(replica)
}

// hasApplied reports whether the node has applied any metadata since it got its replica id.
func (s *state) hasApplied() bool { return s.Position.Index > 0 }

// setIncarnation switches to an incarnation of the cluster, and clears the fields that describe the previous one.
func (s *state) setIncarnation(incarnation string) {
	if s.Incarnation != incarnation {
		*s = state{Version: s.Version, Node: s.Node, Directory: s.Directory, Replica: s.Replica, History: s.History, Address: s.Address}
		s.Incarnation = incarnation
	}
}

// setReplica switches to a replica id, and clears the fields that describe the previous replica.
func (s *state) setReplica(replica uint64) {
	if s.Replica != replica {
		s.Former, s.Replica = cmp.Or(s.Former, s.Replica), replica
		s.Position, s.StoredBy, s.Retired, s.Vote, s.SawCluster = position{}, "", "", acceptor{}, false
		s.LogPosition = 0
	}
}

// remember stores the latest state of a peer.
func (s *state) remember(m dirState) {
	if _, known := s.Peers[m.Node]; known || len(s.Peers) < maxPeers {
		peers := make(map[int32]dirState, len(s.Peers)+1)
		maps.Copy(peers, s.Peers)
		peers[m.Node] = m
		s.Peers = peers
	}
}

// randomID returns 16 hexadecimal digits.
func randomID() string {
	id := uuid.New()
	return hex.EncodeToString(id[8:])
}
