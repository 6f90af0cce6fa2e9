package hashicorpraft

import (
	"cmp"
	"encoding/json"
	"fmt"
	"log/slog"
	"time"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/options"
)

// Options are this backend's own settings.
type Options struct {
	// LogStore selects the log storage: "seglog", which etcd-raft also uses, or
	// "raft-wal", which cannot distinguish corruption in its newest segment from a torn
	// write. An existing data directory keeps its store and is refused if another is
	// requested. Empty means the existing store, or seglog for a new directory.
	LogStore string `json:"log_store"`
	// LogSegmentBytes is the size of a log segment, which is allocated up front.
	// Default 64 MiB; smaller segments free disk space sooner after a compaction.
	LogSegmentBytes int64 `json:"log_segment_bytes"`
	// MaxAppendEntries bounds how many entries are written with one sync, and
	// sent in one message. Default 512; 64 costs a fifth of the throughput.
	MaxAppendEntries int64 `json:"max_append_entries"`

	forTopics bool         // see of and openSegmentLog
	log       *slog.Logger // for the log store; nil: slog.Default
}

func (o Options) logger() *slog.Logger { return cmp.Or(o.log, slog.Default()) }

// topicSegmentBytes is the largest segment of a group that carries topics.
const topicSegmentBytes = 16 << 20

// of returns the options for one group. A process may have hundreds of groups for topics, each
// with its own files, so their segments are smaller.
func (o Options) of(group consensus.GroupID) Options {
	if group != consensus.Metadata {
		o.LogSegmentBytes, o.forTopics = min(o.LogSegmentBytes, topicSegmentBytes), true
	}
	return o
}

// DefaultOptions returns the default settings.
func DefaultOptions() Options {
	var o Options
	o.declare()
	return o
}

// declare resets o to the defaults and returns the settings that write to it.
func (o *Options) declare() *options.Set {
	s := &options.Set{AllowNull: true}
	s.Int(&o.LogSegmentBytes, "log_segment_bytes", 64<<20, 1<<20, 1<<30, "Size of a log segment, which is preallocated. Groups that carry topics use at most 16 MiB.")
	s.Choice(&o.LogStore, "log_store", storeSegments, []string{storeSegments, storeRaftWAL},
		"Log storage: seglog, which etcd-raft also uses and which distinguishes corruption from a torn write, or raft-wal, "+
			"the library's own store, to measure the effect of storage. A data directory keeps the store it was created with.")
	s.Int(&o.MaxAppendEntries, "max_append_entries", 512, 1, 1024, "Maximum number of entries per sync and per message.")
	o.LogStore = "" // the default applies to new directories only; see openLog
	return s
}

// parseOptions returns the options in raw, or an error that lists every problem.
func parseOptions(raw json.RawMessage) (Options, error) {
	var o Options
	problems := o.declare().Read(raw)
	return o, options.Error(problems)
}

// raftConfig maps the host's configuration onto the library's settings.
//
// Heartbeats go out every HeartbeatTimeout/10, whatever Timing.Heartbeat says.
// The library's own snapshots are switched off by an effectively infinite interval.
// CommitTimeout paces retries; pipeline tells followers of commits sooner.
func raftConfig(cfg consensus.StartConfig, o Options) *raft.Config {
	c := raft.DefaultConfig()
	c.LocalID = serverID(cfg.ReplicaID, cfg.BrokerID)
	c.HeartbeatTimeout = cfg.Timing.ElectionTimeout
	c.ElectionTimeout = cfg.Timing.ElectionTimeout
	c.LeaderLeaseTimeout = leaderLease(cfg.Timing)
	c.CommitTimeout = max(cfg.Timing.Heartbeat, time.Millisecond)
	c.MaxAppendEntries = int(o.MaxAppendEntries)
	c.BatchApplyCh = true
	c.ShutdownOnRemove = false
	c.SnapshotInterval = 10 * 365 * 24 * time.Hour
	c.SnapshotThreshold = 1 << 62
	c.NoLegacyTelemetry = true
	return c
}

// shortestLease is the library's minimum.
const shortestLease = 5 * time.Millisecond

// longestElection keeps the multiples of an election timeout from overflowing.
const longestElection = 10 * 365 * 24 * time.Hour

// checkTiming reports timings that the library would refuse, using the operator's setting
// names instead of the library's.
func checkTiming(t consensus.Timing) []consensus.Diagnostic {
	lease := leaderLease(t)
	switch {
	case t.ElectionTimeout > longestElection:
		return []consensus.Diagnostic{{Path: "timing/election_timeout", Message: fmt.Sprintf("%s is too long for hashicorp-raft; the maximum is %s", t.ElectionTimeout, longestElection)}}
	case lease < shortestLease && t.LeaderLease == 0:
		return []consensus.Diagnostic{{Path: "timing/election_timeout", Message: fmt.Sprintf("%s is too short for hashicorp-raft; the minimum is %s", t.ElectionTimeout, 2*shortestLease)}}
	case lease < shortestLease:
		return []consensus.Diagnostic{{Path: "timing/leader_lease", Message: fmt.Sprintf("%s is too short for hashicorp-raft; the minimum is %s", lease, shortestLease)}}
	}
	if err := raft.ValidateConfig(raftConfig(consensus.StartConfig{ReplicaID: 1, Timing: t}, DefaultOptions())); err != nil {
		return []consensus.Diagnostic{{Path: "timing", Message: err.Error()}}
	}
	return nil
}

// CheckStart reports the problems that Start would find in the timing. Paths refer to the
// host's settings: timing/leader_lease.
func (b *backend) CheckStart(t consensus.Timing, _ []consensus.Member) []consensus.Diagnostic {
	return checkTiming(t)
}

// leaderLease returns how long a leader continues without hearing from a quorum. The
// default is half the election timeout, as in the library. Reads do not rely on it. It is
// also the lower bound for hurry, so a longer lease slows down failover.
func leaderLease(t consensus.Timing) time.Duration {
	if t.LeaderLease == 0 {
		return t.ElectionTimeout / 2
	}
	return min(t.LeaderLease, t.ElectionTimeout)
}
