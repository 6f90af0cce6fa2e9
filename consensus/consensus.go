package consensus

import (
	"context"
	"encoding/json"
	"io"
	"time"
)

// GroupID identifies one replicated log. The host assigns ids and never reuses them.
type GroupID uint64

// Metadata is the group that holds the cluster's metadata log.
const Metadata GroupID = 1

// NoLeader is the replica id that means "unknown".
const NoLeader uint64 = 0

// Entry is one position of a group's log. Its Term is the one in which it was proposed, even if a later leader had it
// accepted again (rule D3).
type Entry struct {
	Index, Term uint64
	// Internal marks entries that the backend wrote for itself: no-ops, barriers
	// and configurations. They are delivered so that indexes are dense and every
	// term is seen; Data is empty.
	Internal bool
	Data     []byte
}

// Role is a replica's role in one group.
type Role int

// The roles. A Leader must not act before it is LeaderReady (rule T4). A backend need not use Candidate.
const (
	Follower Role = iota
	Candidate
	Leader
	LeaderReady
	Learner
	Removed
)

var roleNames = [...]string{"follower", "candidate", "leader", "leader-ready", "learner", "removed"}

// String returns the role in lower case, as it is printed and logged.
func (r Role) String() string {
	if r < 0 || int(r) >= len(roleNames) {
		return "unknown"
	}
	return roleNames[r]
}

// Leadership is what a replica knows of a group's leader.
type Leadership struct {
	Term       uint64 // may grow in steps of any size
	Leader     uint64 // replica id; NoLeader = unknown
	Role       Role   // this replica's role
	ReadyIndex uint64 // with LeaderReady: a committed entry of Term, usually the first; act once it is applied
}

// Outcome is the fate of a proposal.
type Outcome int

const (
	// Unknown means the proposal may or may not be in the log. It is the zero value, so an
	// unanswered proposal is Unknown.
	Unknown Outcome = iota
	// Committed means durable on a quorum, at Result.Index, forever.
	Committed
	// Rejected means the proposal is in no replica's log and never will be.
	Rejected
)

var outcomeNames = [...]string{"unknown", "committed", "rejected"}

// String returns the outcome in lower case.
func (o Outcome) String() string {
	if o < 0 || int(o) >= len(outcomeNames) {
		return "invalid"
	}
	return outcomeNames[o]
}

// Result is the final outcome of a proposal.
type Result struct {
	Outcome Outcome
	Index   uint64 // set if the outcome is Committed
	Err     error  // set if Rejected or Unknown: one of this package's errors, wrapped
}

// Proposal is an entry that a leader is asked to append. (Group, Term, Sequence)
// identifies it permanently; sequences count 1, 2, 3 … within a term.
type Proposal struct {
	Group    GroupID
	Term     uint64 // the term in which the caller believes this replica is the leader
	Sequence uint64
	Data     []byte // an Envelope's bytes; not retained by the caller after Propose
}

// Batch is a run of committed entries.
type Batch struct {
	// Entries are dense and ascending; an empty batch only reports progress.
	Entries []Entry
	// Commit is the highest index known to be committed here. It may start lower
	// after a restart than it was before.
	Commit uint64
}

// SnapshotMeta describes a snapshot: the state after applying exactly Index.
type SnapshotMeta struct {
	Index, Term uint64
	Format      string // the host's name for the content
	Size        uint64 // bytes; set by the backend when it is read back
}

// MemberRole is a member's role in a configuration.
type MemberRole int

// The member roles. A Voter counts towards the quorum; a Learner only receives entries.
const (
	Voter MemberRole = iota + 1
	LearnerMember
	WitnessMember
)

var memberRoleNames = [...]string{"none", "voter", "learner", "witness"}

// String returns the role in lower case, as it is printed.
func (r MemberRole) String() string {
	if r < 0 || int(r) >= len(memberRoleNames) {
		return "unknown"
	}
	return memberRoleNames[r]
}

// Member is one replica of a group.
type Member struct {
	ReplicaID uint64 // never reused, not even after the loss of a disk (rule M1)
	BrokerID  int32
	Address   string // where its peers dial it, host:port
	Role      MemberRole
}

// Membership is a group's configuration.
type Membership struct {
	Members     []Member
	Outgoing    []Member // the old voters, only inside a joint configuration
	ConfigIndex uint64   // grows with each change; may be 0 if the members are fixed
	Pending     bool
}

// OpenMode specifies whether a group is expected to have data already.
type OpenMode int

const (
	// OpenBootstrap starts a new group, or recovers it if data exists already.
	// Every initial member passes the same list.
	OpenBootstrap OpenMode = iota + 1
	// OpenJoin starts empty and waits to be added by a leader.
	OpenJoin
	// OpenRecover refuses an empty directory.
	OpenRecover
)

// GroupSpec opens a group.
type GroupSpec struct {
	ID      GroupID
	Name    string
	Mode    OpenMode
	Members []Member // the initial members, for OpenBootstrap
	Tuning  GroupTuning
}

// GroupTuning bounds a group's log. Zero means the backend's default.
type GroupTuning struct {
	RetainEntries          uint64 // kept below the newest snapshot for slow followers
	RetainBytes            uint64
	SnapshotRequestEntries uint64 // entries after which the host is asked for a snapshot
	SnapshotRequestBytes   uint64
}

// Capability is an optional feature of a backend.
type Capability int

// The capabilities, numbered as in consensus.proto. A backend without CapLearners has fixed members. CapPreVote and
// CapCheckQuorum name behaviours (rule V4), which any mechanism may provide.
const (
	CapMultiGroup Capability = iota + 1
	CapLearners
	CapJointConsensus
	CapLeaderTransfer
	CapFollowerReadIndex
	CapPreVote
	CapCheckQuorum
	CapAppendNotify
	CapTLSReload
	CapWitness
	CapGroupQuiesce
	CapExternalStore
)

var capabilityNames = [...]string{
	"none", "multi-group", "learners", "joint-consensus", "leader-transfer", "follower-read-index", "pre-vote",
	"check-quorum", "append-notify", "tls-reload", "witness", "group-quiesce", "external-store",
}

// String returns the capability's name in lower case.
func (c Capability) String() string {
	if c < 0 || int(c) >= len(capabilityNames) {
		return "unknown"
	}
	return capabilityNames[c]
}

// Limits are a backend's own bounds. Proposals beyond them are rejected, never queued.
type Limits struct {
	MaxGroups            uint32
	MaxMembers           uint32
	MaxProposalBytes     uint64 // at least 1 MiB (rule P7)
	MaxInflightProposals uint32
	MaxInflightBytes     uint64
}

// Description describes a backend. Producing it needs neither disk nor network.
type Description struct {
	Backend       string // "etcd-raft"; stamped into the data directory's META.json
	Version       string
	ContractMinor uint32
	Capabilities  []Capability
	Limits        Limits
	// ConfigSchema is the JSON Schema of StartConfig.Options.
	ConfigSchema json.RawMessage
	// PeerProtocol is the version of the protocol between replicas, or 0 if unspecified.
	// Replicas with different versions refuse each other.
	PeerProtocol uint32
}

// Diagnostic is one problem in a backend's options.
type Diagnostic struct {
	Path    string // slash-separated, relative to options: "log_segment_bytes"
	Message string
	Warning bool // does not prevent a start
}

// StartConfig starts a backend, once per process.
type StartConfig struct {
	ClusterID string // with a GroupID, it names one log permanently (rule E2)
	ReplicaID uint64 // non-zero
	BrokerID  int32
	DataDir   string // exists with mode 0700, for the backend's use only; locked by the SDK
	Peer      PeerEndpoint
	Options   json.RawMessage // backend-specific settings: a JSON object, or empty
	Timing    Timing
	SessionID string // identifies the host in logs
	HostLease time.Duration
	Required  []Capability
}

// PeerEndpoint holds the address a backend listens on and the address its peers dial.
type PeerEndpoint struct {
	Listen, Advertise string
	TLS               *PeerTLS // nil: plaintext, which the host allows only on explicit request
}

// PeerTLS is the identity that a replica presents to its peers. Connections use mutual TLS 1.3.
type PeerTLS struct {
	CA, Cert, Key []byte // PEM
	ServerName    string
	AllowedSANs   []string
}

// Timing holds the timeouts that the host requests; a backend maps them onto its own timers.
type Timing struct {
	Heartbeat       time.Duration // default 50 ms
	ElectionTimeout time.Duration // default 500 ms
	LeaderLease     time.Duration // a hint; zero = half the election timeout
}

// DefaultTiming is the timing that failover is measured with.
func DefaultTiming() Timing {
	return Timing{Heartbeat: 50 * time.Millisecond, ElectionTimeout: 500 * time.Millisecond}
}

// PeerStatus is a leader's view of one peer.
type PeerStatus struct {
	ReplicaID        uint64
	Match, Next      uint64
	InflightMessages uint32
	QueueLength      uint64
	Dropped          uint64        // messages dropped because the peer's queue was full, since the start
	LastContact      time.Duration // time since its last response; negative if it has never responded
	State            string
}

// Status is a group as its replica sees it.
type Status struct {
	Leadership                                        Leadership
	FirstIndex, LastIndex, CommitIndex, SnapshotIndex uint64
	LogBytes                                          uint64
	Committed, Rejected, UnknownTotal, LeaderChanges  uint64
	SyncP99                                           time.Duration // latency of log syncs in the last minute; 0 = not reported
	Peers                                             []PeerStatus  // on a leader; optional unless the backend has learners
}

// Backend is one consensus implementation in one process. Optional features are discovered by type assertion, like
// io.ReaderFrom.
type Backend interface {
	// Describe has no side effects and may be called before Start.
	Describe() Description
	// Validate checks options and reports every problem, not just the first.
	Validate(options json.RawMessage) []Diagnostic
	// Start binds, recovers and returns once groups can be opened.
	Start(ctx context.Context, cfg StartConfig) error
	// BoundPeerAddress is the address peers can dial, known after Start.
	BoundPeerAddress() string
	OpenGroup(ctx context.Context, spec GroupSpec) (Group, error)
	// Stop stops every group, syncs and releases the data directory.
	Stop(ctx context.Context) error
}

// Group is one replicated log. Every method may be called from any goroutine.
type Group interface {
	// Leadership returns the current state and a channel that is closed at the
	// next change. It never blocks.
	Leadership() (Leadership, <-chan struct{})
	// Propose enqueues; it must not wait for I/O. done is called exactly once,
	// from any goroutine, and must not block. The SDK calls Propose from one
	// goroutine per group, in sequence order, having checked term and window.
	Propose(expectedTerm uint64, data []byte, done func(Result))
	// Read returns committed, locally durable entries starting at from. If there are none,
	// it returns next, which is closed when more may be available. ErrCompacted means the
	// snapshot must be read first. ErrAheadOfLog means from is beyond the last index plus
	// one.
	Read(from uint64, maxBytes int) (entries []Entry, commit uint64, next <-chan struct{}, err error)
	// ReadIndex returns an index such that a host that has applied it sees every
	// write that finished before the call.
	ReadIndex(ctx context.Context) (index, term uint64, err error)
	// SaveSnapshot stores the contents of r durably and atomically. Afterwards the log may be compacted up to m.Index,
	// minus the retention.
	SaveSnapshot(ctx context.Context, m SnapshotMeta, r io.Reader) error
	// Snapshot opens the newest snapshot, or returns ErrNoSnapshot. The caller closes it.
	Snapshot(ctx context.Context) (SnapshotMeta, io.ReadCloser, error)
	// SnapshotWanted returns the minimum index that a requested snapshot must cover (0 = none requested), and a channel
	// that is closed at the next change. It never blocks.
	SnapshotWanted() (minIndex uint64, changed <-chan struct{})
	Members() Membership
	Status() Status
	// LoopAge returns the time since the last iteration of the group's loop, and the age of the current sync. It takes
	// no lock that the loop may hold.
	LoopAge() (loop, sync time.Duration)
	Close() error
	Destroy() error
}

// ChangeOp is a change of membership.
type ChangeOp int

// The membership changes, numbered as in consensus.proto.
const (
	AddLearner ChangeOp = iota + 1
	Promote
	Demote
	Remove
	SetAddress
)

// Change is one membership change.
type Change struct {
	Op     ChangeOp
	Member Member
}

// MembershipChanger is a Group whose members can change.
type MembershipChanger interface {
	// ChangeMembers returns once the change is committed and out of any joint
	// configuration. It returns ErrStaleConfig if expectConfigIndex is not the current config
	// index.
	ChangeMembers(ctx context.Context, expectConfigIndex uint64, changes []Change) (Membership, error)
}

// LeadershipTransferer is a Group that supports leadership transfer.
type LeadershipTransferer interface {
	TransferLeadership(ctx context.Context, to uint64) error
}

// Failer is a Group that can fail while its process keeps running. Failed is closed when
// the group stops serving, and Err then returns the reason. The host reopens the group
// once; after a second failure it restarts the process. A storage failure must end the
// process instead (rule S2).
type Failer interface {
	Failed() <-chan struct{}
	Err() error
}

// TLSReloader is a Backend that takes new certificates for new connections.
type TLSReloader interface {
	ReloadPeerTLS(tls PeerTLS) error
}

// Metric is one value that a backend exposes to operators. Gauges with a quantile label
// are exported as a summary, together with the counters of the same name plus _count and
// _sum.
type Metric struct {
	Name    string // Prometheus style, with its unit: "peer_messages_dropped_total"
	Counter bool   // only grows; otherwise a gauge
	Value   float64
	Labels  map[string]string
}

// Metricser is a Backend that has metrics. Metrics takes no lock that a group's
// loop may hold.
type Metricser interface {
	Metrics() []Metric
}
