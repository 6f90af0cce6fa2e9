// Package diagnosis finds the node, link, port or disk that is at fault in a cluster. Each broker gives its own [View]
// without asking another, so a broken link or a lost controller hides nothing. [Diagnose] is a pure function of the
// views that could be had.
package diagnosis

import (
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/commithealth"
	"github.com/quorate/quorate/protocol/adminrpc"
)

// Describe returns a broker's View. It touches no disk.
const Describe adminrpc.Call[struct{}, View] = "vitals"

// View is what one broker knows about itself and its links.
type View struct {
	Broker int32 `json:"broker"`
	// Cluster is the cluster's id with its incarnation.
	Cluster string `json:"cluster,omitempty"`
	// Index is the last entry of the metadata log that it has applied.
	Index uint64 `json:"index"`
	// Uptime is the time since it started. It is zero for a broker of the previous release.
	Uptime time.Duration `json:"uptime_ns,omitempty"`
	// Shared are the addresses that several serving brokers advertise, on any listener.
	Shared []Shared `json:"shared_addresses,omitempty"`
	// Leads reports that its replica leads the metadata log.
	Leads bool `json:"leads,omitempty"`
	// Logs says whether its logs commit.
	Logs commithealth.Logs `json:"logs,omitzero"`
	// HeartbeatAges holds the time since each broker's last heartbeat, and is empty unless this one is the controller.
	// It is never nil, because the previous release takes that for a controller that cannot tell.
	HeartbeatAges map[int32]time.Duration `json:"heartbeat_ages_ns,omitzero"`
	// Lost says why it sends clients away, or is empty.
	Lost string `json:"lost,omitempty"`
	// MissingVote says why the metadata log still lacks its vote, or is empty.
	MissingVote string `json:"missing_vote,omitempty"`
	// Sidelined holds the controller's reason for each broker that is sidelined as of Index.
	Sidelined map[int32]string `json:"sidelined,omitempty"`
	// Links lead to the cluster ports of the brokers that it watches.
	Links    []Link    `json:"links,omitempty"`
	Stalls   []Stall   `json:"stalls,omitempty"`
	Backends []Backend `json:"backends,omitempty"`
	// RefusedReload says why its last reload has not taken effect, or is empty.
	RefusedReload string `json:"refused_reload,omitempty"`
	// FileEdits is nil if its config file is in effect.
	FileEdits *FileEdits `json:"file_edits,omitempty"`
	// Clock is its own wall clock. LacksTime reports that it has not learned the cluster's time, so it expires nothing.
	Clock     time.Time `json:"clock,omitzero"`
	LacksTime bool      `json:"lacks_time,omitempty"`
	// Time is the later bound of the cluster's time, if it knows that.
	Time time.Time `json:"time,omitzero"`

	Authorization Authorization `json:"authorization"`
	Placement     Placement     `json:"placement"`
	// Settings is nil for a broker of the previous release.
	Settings *Settings `json:"settings,omitempty"`
}

// FileEdits is how a node's config file has changed since its start.
type FileEdits struct {
	// Keys wait for a restart.
	Keys []string `json:"keys,omitempty"`
	// Unusable reports that the node would not start from the file.
	Unusable bool `json:"unusable,omitempty"`
}

// Placement is what a broker goes by when a topic is created.
type Placement struct {
	// Default is default.replication.factor.
	Default int `json:"default"`
	// Internal lists the internal topics that do not exist yet. The broker that is asked for one creates it.
	Internal []Factor `json:"internal,omitempty"`
	// Cordoned lists the brokers that get no new replicas.
	Cordoned []int32 `json:"cordoned,omitempty"`
}

// Factor is the number of replicas that a setting gives to a topic.
type Factor struct {
	Topic    string `json:"topic"`
	Setting  string `json:"setting"`
	Replicas int    `json:"replicas"`
}

// Authorization says what a broker's listeners allow without a login.
type Authorization struct {
	// Anonymous reports that a listener needs no login.
	Anonymous bool `json:"anonymous"`
	// LoginsBypassed reports that the clients of such a listener are super users, while another listener needs a login.
	LoginsBypassed bool `json:"logins_bypassed"`
	// ACLsTurnedOff reports that its config file asks for ACLs, and a value that was set at run time overrides that.
	ACLsTurnedOff bool `json:"acls_turned_off,omitempty"`
}

// Link is a connection that a node dials.
type Link struct {
	Peer    int32     `json:"peer"`
	Address string    `json:"address"`
	State   LinkState `json:"state"`
	// Error is the last error, if it says more than State.
	Error string `json:"error,omitempty"`
	// Heard reports that the peer's own connections still arrive.
	Heard bool `json:"heard,omitempty"`
	// HangsUp reports that the peer's port accepts connections, and then closes them.
	HangsUp bool `json:"hangs_up,omitempty"`
	// FailingFor is how long the link has not worked, or zero if that is not known.
	FailingFor time.Duration `json:"failing_for_ns,omitempty"`
}

// LinkState says how a link works.
type LinkState string

// The states of a link.
const (
	Up      LinkState = "up"
	Silent  LinkState = "silent"
	Refused LinkState = "refused"
	Lossy   LinkState = "lossy" // many answers are late
	// Unheard is a backend's peer that accepts connections but has never answered. That is normal for a moment.
	Unheard LinkState = "unheard"
)

// Stall is a job that makes no progress.
type Stall struct {
	Job string `json:"job"`
	// Dir is set if the job waits for a disk.
	Dir    string `json:"dir,omitempty"`
	Millis int64  `json:"ms"`
}

// Port names one of the ports on which a node listens for the others.
type Port string

// The ports between nodes.
const (
	ClusterPort  Port = "cluster"
	MetadataPort Port = "metadata"
	TopicsPort   Port = "topics"
)

// Backend is one of a node's plugin processes.
type Backend struct {
	Port Port   `json:"port"`
	Name string `json:"name"`
	// Plugin is the name that it reports.
	Plugin string `json:"plugin,omitempty"`
	// State is that of consensus.Health.
	State    string `json:"state"`
	LastExit string `json:"last_exit,omitempty"`
	// KeepsFailing reports that restarts have not cured it.
	KeepsFailing bool `json:"keeps_failing,omitempty"`
	// Syncing reports that it has been waiting for its disk for a while, which explains silence.
	Syncing bool `json:"syncing,omitempty"`
	// StoreProblem is its reason why it cannot use its external store.
	StoreProblem     string                     `json:"store_problem,omitempty"`
	StoreProblemKind consensus.StoreProblemKind `json:"store_problem_kind,omitempty"`
	// Leaderless reports that it knows no leader for one of its groups.
	Leaderless bool `json:"leaderless,omitempty"`
	// Links holds only those that do not work.
	Links []Link `json:"links,omitempty"`
}

// Runs reports whether the process can be expected to answer its peers.
func (b Backend) Runs() bool { return b.State == "running" || b.State == "slow" }
