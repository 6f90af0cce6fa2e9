// Package consensus is the contract between the broker and a consensus
// backend. It is the only package that both sides read, and it imports neither
// of them: no gRPC, no go-plugin, no broker code.
//
// # The interface at a glance
//
// The broker asks who leads a log, proposes entries to it, and applies those
// that are committed. These are the main methods of [Client]:
//
//	LeaderFor(g GroupID) (Leadership, <-chan struct{})
//	Propose(ctx context.Context, p Proposal) Result
//	Subscribe(ctx context.Context, g GroupID, from uint64, handle func(Batch) error) error
//
// A plugin answers each of them with a method of [Group], which is one log:
//
//	Leadership() (Leadership, <-chan struct{})
//	Propose(expectedTerm uint64, data []byte, done func(Result))
//	Read(from uint64, maxBytes int) (entries []Entry, commit uint64, next <-chan struct{}, err error)
//
// The other methods deal with snapshots, members and status. A plugin in Go
// implements [Backend], which opens groups, and passes it to
// consensus/sdk.Serve. The SDK does the rest: the process, gRPC and flow control.
// A plugin in another language implements the service in
// consensuspb/consensus.proto. docs/plugins/README.md says how to begin.
//
// # What a backend is
//
// A backend keeps one or more replicated logs, called groups, each with its own
// leader and terms, and a snapshot per group. It owns the log, the votes, the
// snapshot files and the traffic to its peers. It never interprets a byte of
// what it replicates: the state machine belongs to the broker. The broker
// starts the plugin's process, and in that role it is called the host.
//
// The contract names no algorithm. A term is any increasing number that names one
// leadership, such as a ballot or a view, and a vote is any promise to follow a leader.
// docs/plugins/algorithms.md maps Paxos and others to these words.
//
// # What the broker relies on
//
// Every rule has a name, which `quorate plugin verify` uses in its reports. All rules are
// summarized here; docs/plugins/contract.md has the normative text.
//
//	T1  a group's term never decreases on a replica, restarts included
//	T2  at most one replica leads in a term
//	T3  a restarted process never leads in a term it led before the restart
//	T4  LeaderReady only after an entry proposed in that term is committed
//	T5  a leader without its quorum steps down within two election timeouts
//	T6  leadership reports are level-triggered: the newest state is never skipped
//	T7  a slow disk does not cause a leader to be deposed
//	T8  without a fault, a leader keeps its term under load
//	P1  an entry is appended only by the leader of the expected term
//	P2  per group and term in sequence order, without gaps
//	P3  exactly one outcome per proposal; REJECTED means never appended, anywhere
//	P4  proposals are neither forwarded nor retried, unless the host cannot tell
//	P5  one stream of proposals, which begins with the last accepted sequences
//	P6  beyond the window proposals are refused at once, and memory is bounded
//	P7  proposals of 1 MiB are accepted
//	D1  only committed entries are delivered, and only when durable here
//	D2  indexes are dense, internal entries included, and their terms never decrease
//	D3  the same index holds the same term and data on every replica, permanently
//	D4  a position above the commit index waits, one above the log is refused
//	D5  a position that was compacted away yields the snapshot first
//	D6  progress is reported at least once a second while the commit index moves
//	S1  votes, terms and entries are on stable storage before they count
//	S2  after a failed write or sync of log or vote the process exits with 74
//	S3  a torn tail is truncated; on damage elsewhere the process exits with 74
//	S4  a snapshot becomes visible whole or not at all
//	S5  entries above the newest snapshot are never dropped
//	S6  snapshots go from plugin to plugin, even to a replica added after they were taken
//	R1  a read index covers every write that was finished before the call
//	M1  a replica id is used once; changes apply one at a time to a known configuration
//	M2  adding, awaiting and promoting a learner is the host's job
//	M3  a removed replica reports its removal and does not disrupt the group
//	M4  initial members begin with the same list; a joining replica does not campaign
//	L1  Describe and Validate have no side effects
//	L2  a data directory is locked, and refused if it has another owner
//	L3  health checks are answered even if a loop is stuck
//	L4  a plugin whose host is gone stops leading and exits
//	L5  SIGTERM and SIGINT are ignored
//	L6  Stop hands over if it can, syncs, unlocks and exits with 0
//	L7  nothing but the handshake goes to stdout
//	L8  exit codes: 0, 70, 74, 75, 78
//	L9  memory, descriptors and disk stay bounded
//	V1  the handshake's version is the contract's major version
//	V2  unknown fields are ignored, unknown enum values are unspecified
//	V3  a broker supports the major version before its own for a year
//	V4  a follower that was cut off does not depose the leader; no capability is needed
//	V5  a replica starts on data written by the previous release
//
// Six more rules bind only a backend that replicates topics:
//
//	G1  independent groups open at any time, in a process without the metadata group
//	G2  a destroyed group is gone, and the others are unharmed
//	G3  several proposals of 1 MiB in flight are delivered byte for byte
//	G4  the log behind a snapshot is freed, whatever idle groups hold
//	G5  a member that was away catches up from the log, and memory stays bounded
//	G6  a busy group neither deposes nor starves a quiet one
//
// A backend may keep its logs in an external store, such as a database. It claims [CapExternalStore], and obeys these:
//
//	E1  the store takes the place of the quorum, the disk and the peers
//	E2  a cluster id and a group id name one log permanently
//	E3  an unreachable store is an outage: the process waits, and says why
//	E4  a log leaves the store when it has ended, or with its last member
//
// Rules that come with a capability or a setting are named after it: LEARNERS,
// JOINT_CONSENSUS, PEER_TLS and TLS_RELOAD. A backend without LEARNERS has fixed members.
//
// # Exactly once, whatever the backend
//
// The broker does not trust a backend to append a proposal only once. Every proposal
// is wrapped in an [Envelope] {expected term, sequence, payload}, and every
// broker admits a delivered entry only through a [Gate]: an entry counts if its
// own term matches the expected term and its sequence is next in order. Every broker
// ignores a proposal that was appended late, twice or after a gap.
//
// An outcome is therefore [Committed], [Rejected] or [Unknown], and an unknown outcome
// is resolved by watching the log: once an entry of a higher term has been delivered, a
// proposal of the lower term that was not delivered before it never will be.
package consensus
