package httpserver

import (
	"log/slog"
	"net/http"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/adminclient/logletstatus"
)

// ConsensusTopics reports on the topics that consensus backends replicate. No method blocks.
type ConsensusTopics interface {
	// Status returns everything but the Backends.
	Status() ReplicationStatus
	// Backends returns the backends that are running for topics, by name.
	Backends() map[string]consensus.Client
}

// ReplicationStatus is the response to GET /replication: the consensus topics of the cluster as one node sees them,
// and the node's own part in them.
type ReplicationStatus struct {
	Node int32 `json:"node"`
	logletstatus.Report
	Offers   []Offer         `json:"offers,omitempty"`
	Backends []TopicsBackend `json:"backends,omitempty"`
	Local    []LogletReplica `json:"local,omitempty"`
}

// Offer says whether the node can run a backend for topics.
type Offer struct {
	Backend   string `json:"backend"`
	Address   string `json:"address,omitempty"` // where other nodes dial it
	MaxGroups int32  `json:"max_groups"`
	Unable    string `json:"unable,omitempty"` // why it cannot
}

// TopicsBackend is a plugin process that carries topics on the node.
type TopicsBackend struct {
	Name    string       `json:"name"` // as in quorate.replication
	Version string       `json:"version"`
	Plugin  PluginStatus `json:"plugin"`
}

// LogletReplica is the node's member of a loglet.
type LogletReplica struct {
	Loglet        uint64 `json:"loglet"`
	Partitions    int    `json:"partitions"`
	Terms         int32  `json:"terms"` // how many leaders it has had
	AppliedIndex  uint64 `json:"applied_index"`
	RetainedBytes int64  `json:"retained_bytes"`
	Broken        string `json:"broken,omitempty"`
}

// WithReplication serves /replication. It calls no plugin, so it answers while one hangs.
func WithReplication(topics ConsensusTopics) Option {
	return func(mux *http.ServeMux, log *slog.Logger) {
		mux.HandleFunc("GET /replication", func(w http.ResponseWriter, _ *http.Request) {
			if err := answerJSON(w, http.StatusOK, ReadReplication(topics)); err != nil {
				log.Error("cannot encode a response", "error", err)
			}
		})
	}
}
