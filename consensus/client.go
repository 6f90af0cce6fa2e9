package consensus

import (
	"context"
	"io"
	"time"
)

// Client is the contract as the broker sees it: one consensus backend, wherever it runs. It outlives the backend's
// process: while a crashed plugin is being restarted, LeaderFor reports no leader, proposals are Unknown or Rejected
// with ErrUnavailable, and Subscribe waits.
//
// All methods may be called concurrently.
type Client interface {
	// Describe returns the backend's description from its latest start.
	Describe() Description
	// LeaderFor returns g's latest known leadership and a channel that is closed when it
	// changes. It never blocks and never calls the plugin.
	LeaderFor(g GroupID) (Leadership, <-chan struct{})
	// Propose sends p and waits for its outcome. If ctx ends, the outcome is Unknown and p
	// may still be committed. The sequences of one (group, term) must be proposed in
	// order, by one caller at a time.
	Propose(ctx context.Context, p Proposal) Result
	// Subscribe passes g's committed entries to handle, starting at index from: in order,
	// once each, from one goroutine, and across plugin restarts. It returns ctx's error,
	// handle's error, ErrCompacted (call Snapshot, install it, subscribe at its index +
	// 1), ErrAheadOfLog, or the backend's permanent failure. handle owns the entries'
	// Data.
	Subscribe(ctx context.Context, g GroupID, from uint64, handle func(Batch) error) error
	// ReadIndex: see Group.ReadIndex.
	ReadIndex(ctx context.Context, g GroupID) (index, term uint64, err error)
	// SaveSnapshot: see Group.SaveSnapshot.
	SaveSnapshot(ctx context.Context, g GroupID, m SnapshotMeta, r io.Reader) error
	// Snapshot opens the newest snapshot of g, or returns ErrNoSnapshot. The reader returns an error instead of EOF if
	// the size or checksum is wrong.
	Snapshot(ctx context.Context, g GroupID) (SnapshotMeta, io.ReadCloser, error)
	// SnapshotWanted returns the minimum index that a requested snapshot of g must cover (0 = none requested), and a
	// channel that is closed at the next change.
	SnapshotWanted(g GroupID) (minIndex uint64, changed <-chan struct{})
	// Members returns the group's membership as this replica knows it.
	Members(ctx context.Context, g GroupID) (Membership, error)
	// Status returns the group as this replica sees it.
	Status(ctx context.Context, g GroupID) (Status, error)
	// ChangeMembers applies changes to the membership of g that has the given config index, and returns the resulting
	// membership. It returns once the change is committed and out of any joint configuration. Any replica other than
	// the leader returns ErrNotLeader. ErrStaleConfig means that the membership has changed since it was read,
	// ErrConfigPending that another change is under way, ErrUnsupported that the backend does not support the change.
	// After ErrTimeout or ErrUnavailable the change may have happened: read Members.
	ChangeMembers(ctx context.Context, g GroupID, expectConfigIndex uint64, changes []Change) (Membership, error)
	// TransferLeadership asks this replica, g's leader, to hand over to the given voter,
	// or to the most up-to-date voter for NoLeader. It returns once that voter leads or the
	// transfer has failed.
	TransferLeadership(ctx context.Context, g GroupID, to uint64) error
	// Metrics returns the backend's own metrics, or ErrUnsupported.
	Metrics(ctx context.Context) ([]Metric, error)
	// ReloadPeerTLS gives the backend new certificates for new connections to its peers, now and after every restart of
	// the plugin. It returns ErrUnsupported if the backend cannot reload them.
	ReloadPeerTLS(ctx context.Context, tls PeerTLS) error
	// Health returns the state of the plugin's process without calling the plugin.
	Health() Health
}

// Health is the state of the backend's process as its supervisor sees it.
type Health struct {
	State    string // "starting", "running", "slow", "hung", "backoff", "failed", "stopped"
	PID      int    // 0 for an in-process backend
	Restarts int
	Since    time.Time // when State last changed
	LastExit string    // why the process last exited
	// LastLines is the process's final stderr output before that exit.
	LastLines []string
	// CrashLoop is set after repeated crashes, until the process has stayed up for a
	// while. The broker is not ready meanwhile, regardless of State.
	CrashLoop bool
	// Failures counts the exits and failed starts since the process last stayed up for a while. Unlike CrashLoop, it also
	// covers a plugin that fails slowly, or cannot be run at all.
	Failures int
	// CommitP50 and CommitP99 are the recent commit latencies of this replica's proposals,
	// including the round trip to the plugin. They are zero if there were none.
	CommitP50, CommitP99 time.Duration
	// Commits and CommitTime are the lifetime count and total duration of those commits.
	Commits    uint64
	CommitTime time.Duration
	// HopP50 and HopP99 are the recent latencies of health checks: the cost of the process
	// boundary, without consensus or disk.
	HopP50, HopP99 time.Duration
	// Hops and HopTime are the lifetime count and total duration of those checks.
	Hops    uint64
	HopTime time.Duration
	// LoopAge is the time since the last iteration of the plugin's slowest loop, and SyncAge is how long the current
	// sync has been running (0 = none), both as of the latest health check.
	LoopAge, SyncAge time.Duration
	// SHA256 is the hexadecimal checksum of the plugin's executable. It is empty until known, and for in-process
	// backends.
	SHA256 string
	// StoreProblem is the plugin's reason why it cannot use its external store. It is empty while the store works.
	StoreProblem string
	// StoreProblemKind is empty if the plugin gives none.
	StoreProblemKind StoreProblemKind
}

// KeepsFailing reports whether restarts have failed to cure the process, so that waiting for the next one is unlikely to help.
func (h Health) KeepsFailing() bool {
	const tooMany = 3
	runs := h.State == "running" || h.State == "slow"
	waitsForStore := h.StoreProblem != ""
	return h.CrashLoop || h.State == "failed" || (h.Failures >= tooMany && !runs && !waitsForStore)
}
