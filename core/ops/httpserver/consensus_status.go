package httpserver

import (
	"context"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/adminclient/switchstatus"
	"github.com/quorate/quorate/core/cluster/commithealth"
)

// ConsensusStatus is the response to GET /consensus: one node's view of the metadata log, and the
// state of its consensus plugin.
type ConsensusStatus struct {
	Node    int32  `json:"node"`
	Backend string `json:"backend"`
	Version string `json:"version"`

	Plugin  PluginStatus   `json:"plugin"`
	Replica ReplicaStatus  `json:"replica"`
	Config  Configuration  `json:"configuration"`
	Peers   []PeerProgress `json:"peers,omitempty"` // as the leader sees them
	// Error explains why Replica, Config and Peers are unknown. It is empty otherwise.
	Error string `json:"error,omitempty"`
	// Logs says whether the metadata log and the node's loglets commit.
	Logs commithealth.Logs `json:"logs,omitzero"`

	// Name is the current backend's name in the config file; Backend is what its plugin calls itself.
	Name string `json:"name,omitempty"`
	// Generation is 0 until the first switch of backends, and grows with each.
	Generation uint64                  `json:"generation"`
	Backends   []BackendStatus         `json:"backends,omitempty"` // all that run on the node; none on an observer
	Observers  []switchstatus.Observer `json:"observers,omitempty"`
	Switch     switchstatus.Status     `json:"switch,omitzero"`
	// RefusedReloads covers the node itself and the members of the log.
	RefusedReloads switchstatus.RefusedReloads `json:"refused_reloads,omitempty"`
}

// PluginStatus describes the state of the plugin's process.
type PluginStatus struct {
	Name          string    `json:"name,omitempty"` // as the plugin reports it
	State         string    `json:"state"`
	CrashLoop     bool      `json:"crash_loop,omitempty"`
	PID           int       `json:"pid,omitempty"`
	Since         time.Time `json:"since"` // when State was entered
	Restarts      int       `json:"restarts"`
	LastExit      string    `json:"last_exit,omitempty"`
	LastLines     []string  `json:"last_lines,omitempty"` // stderr output before the last exit
	Capabilities  []string  `json:"capabilities"`
	CommitP50     float64   `json:"commit_p50_ms,omitempty"`
	CommitP99     float64   `json:"commit_p99_ms,omitempty"`
	FsyncP99      float64   `json:"fsync_p99_ms,omitempty"` // 0: not reported
	HopP50        float64   `json:"hop_p50_ms,omitempty"`   // round trip to the plugin, excluding consensus
	HopP99        float64   `json:"hop_p99_ms,omitempty"`
	LoopAge       float64   `json:"loop_age_ms"` // time since its slowest loop last ran
	SyncAge       float64   `json:"sync_age_ms"` // age of the sync in progress; 0 if there is none
	SHA256        string    `json:"sha256,omitempty"`
	ContractMinor uint32    `json:"contract_minor"`
	// StoreProblem is the plugin's reason why it cannot use its external store.
	StoreProblem     string                     `json:"store_problem,omitempty"`
	StoreProblemKind consensus.StoreProblemKind `json:"store_problem_kind,omitempty"`
	// KeepsFailing reports that restarts have not cured the plugin.
	KeepsFailing bool `json:"keeps_failing,omitempty"`
}

// ReplicaStatus is a replica of the metadata log.
type ReplicaStatus struct {
	Role          string `json:"role"`
	Term          uint64 `json:"term"`
	Leader        uint64 `json:"leader"` // replica id; 0 = unknown
	FirstIndex    uint64 `json:"first_index"`
	LastIndex     uint64 `json:"last_index"`
	CommitIndex   uint64 `json:"commit_index"`
	AppliedIndex  uint64 `json:"applied_index"`
	SnapshotIndex uint64 `json:"snapshot_index"`
	LogBytes      uint64 `json:"log_bytes"`
	Committed     uint64 `json:"committed"`
	Rejected      uint64 `json:"rejected"`
	Unknown       uint64 `json:"unknown"`
	LeaderChanges uint64 `json:"leader_changes"`
}

// Configuration is the membership of the metadata log.
type Configuration struct {
	Index   uint64   `json:"index"`
	Pending bool     `json:"pending,omitempty"`
	Members []Member `json:"members"`
}

// Member is a replica of the metadata log.
type Member struct {
	Replica uint64 `json:"replica"`
	Broker  int32  `json:"broker"`
	Address string `json:"address"`
	Role    string `json:"role"` // voter, learner or witness
}

// PeerProgress is a peer's progress as known to the leader.
type PeerProgress struct {
	Replica     uint64  `json:"replica"`
	Match       uint64  `json:"match_index"`
	Next        uint64  `json:"next_index"`
	InFlight    uint32  `json:"in_flight"`
	Queue       uint64  `json:"queue"`
	Dropped     uint64  `json:"dropped"`
	LastContact float64 `json:"last_contact_ms"`
	State       string  `json:"state"`
}

func (c *consensusAPI) status(ctx context.Context) ConsensusStatus {
	d := c.client.Describe()
	l, _ := c.client.LeaderFor(consensus.Metadata)
	s := ConsensusStatus{
		Node: c.node, Backend: d.Backend, Version: d.Version,
		Replica: ReplicaStatus{Role: l.Role.String(), Term: l.Term, Leader: l.Leader},
	}
	var members consensus.Membership
	var err error
	if c.chain != nil && c.chain.Observer() {
		s.Replica.Role, s.Plugin = observerRole, PluginStatus{State: "none", Capabilities: []string{}}
	} else {
		s.Plugin = pluginStatus(d, c.client.Health())
		s.Plugin.FsyncP99 = c.fsyncP99(ctx)
		err = c.addReplica(ctx, &s)
	}
	if err == nil {
		members, err = c.client.Members(ctx, consensus.Metadata)
	}
	if err != nil {
		s.Error = err.Error()
	} else {
		s.Config = configuration(members)
	}
	s.Replica.AppliedIndex = c.applied()
	if c.chain != nil {
		o := c.chain.Overview(members.Members)
		s.Name, s.Generation, s.Observers, s.Switch = o.Backend, o.Generation, o.Observers, o.Switch
		s.RefusedReloads, s.Logs = o.RefusedReloads, c.chain.Logs()
		s.Backends = backends(c.chain.Running())
	}
	return s
}

// addReplica adds what the plugin knows about the node's replica and its peers.
func (c *consensusAPI) addReplica(ctx context.Context, s *ConsensusStatus) error {
	st, err := c.client.Status(ctx, consensus.Metadata)
	if err != nil {
		return err
	}
	if st.SyncP99 > 0 {
		s.Plugin.FsyncP99 = millis(st.SyncP99)
	}
	s.Replica = replicaStatus(st)
	for _, p := range st.Peers {
		s.Peers = append(s.Peers, PeerProgress{
			Replica: p.ReplicaID, Match: p.Match, Next: p.Next, InFlight: p.InflightMessages,
			Queue: p.QueueLength, Dropped: p.Dropped, LastContact: millis(p.LastContact), State: p.State,
		})
	}
	return nil
}

func pluginStatus(d consensus.Description, h consensus.Health) PluginStatus {
	p := PluginStatus{
		Name: d.Backend, State: h.State, CrashLoop: h.CrashLoop, PID: h.PID, Since: h.Since, Restarts: h.Restarts, LastExit: h.LastExit,
		LastLines: h.LastLines, CommitP50: millis(h.CommitP50), CommitP99: millis(h.CommitP99),
		HopP50: millis(h.HopP50), HopP99: millis(h.HopP99), LoopAge: millis(h.LoopAge), SyncAge: millis(h.SyncAge), SHA256: h.SHA256,
		Capabilities: []string{}, ContractMinor: d.ContractMinor, KeepsFailing: h.KeepsFailing(),
		StoreProblem: h.StoreProblem, StoreProblemKind: h.StoreProblemKind,
	}
	for _, capability := range d.Capabilities {
		p.Capabilities = append(p.Capabilities, capability.String())
	}
	return p
}

// fsyncP99 returns the sync time that backends built with the SDK report as a metric. Others report it in their status.
func (c *consensusAPI) fsyncP99(ctx context.Context) (ms float64) {
	metrics, err := c.client.Metrics(ctx)
	if err != nil {
		return 0 // the backend may have no metrics, or be down
	}
	for _, m := range metrics {
		if m.Name == "log_sync_seconds" && m.Labels["quantile"] == "0.99" {
			ms = m.Value * 1000
		}
	}
	return ms
}

func replicaStatus(s consensus.Status) ReplicaStatus {
	return ReplicaStatus{
		Role: s.Leadership.Role.String(), Term: s.Leadership.Term, Leader: s.Leadership.Leader,
		FirstIndex: s.FirstIndex, LastIndex: s.LastIndex, CommitIndex: s.CommitIndex, SnapshotIndex: s.SnapshotIndex,
		LogBytes: s.LogBytes, Committed: s.Committed, Rejected: s.Rejected, Unknown: s.UnknownTotal, LeaderChanges: s.LeaderChanges,
	}
}

func configuration(m consensus.Membership) Configuration {
	out := Configuration{Index: m.ConfigIndex, Pending: m.Pending, Members: []Member{}}
	for _, member := range m.Members {
		out.Members = append(out.Members, Member{
			Replica: member.ReplicaID, Broker: member.BrokerID, Address: member.Address, Role: member.Role.String(),
		})
	}
	return out
}

func millis(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }
