package checkquorum

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/protocol"
)

const (
	// ConfirmCall is the name of the call that Witness.Confirm answers.
	ConfirmCall = "majority.confirm"
	// confirmLane keeps the calls apart from requests that wait.
	confirmLane = "majority"
)

// A Claim asks a member whether it follows a leader. The connection has already shown that both belong to the same
// incarnation of the cluster.
type Claim struct {
	Group  consensus.GroupID `json:"group"`
	Term   uint64            `json:"term"`
	Leader uint64            `json:"leader"` // the caller's replica
	Member uint64            `json:"member"` // the replica that is asked; a broker with a new disk has another
}

// Config describes a broker.
type Config struct {
	ReplicaID uint64
	// Lease is how long a confirmation counts.
	Lease time.Duration
	Peers interbroker.Caller
}

// A Witness tells leaders whether this broker follows them. It is safe for concurrent use.
type Witness struct {
	cfg Config
	log *slog.Logger

	mu   sync.Mutex
	logs map[consensus.GroupID]Log
}

// NewWitness returns a witness of no log yet.
func NewWitness(cfg Config, log *slog.Logger) *Witness {
	return &Witness{cfg: cfg, log: log.With("component", "majority"), logs: map[consensus.GroupID]Log{}}
}

// Confirm answers ConfirmCall.
func (w *Witness) Confirm(_ context.Context, c Claim) (bool, error) {
	w.mu.Lock()
	log, running := w.logs[c.Group]
	w.mu.Unlock()
	return running && c.Member == w.cfg.ReplicaID && log.follows(c), nil
}

// observe answers for a log until stop is called.
func (w *Witness) observe(log Log) (stop func()) {
	group := log.guard.group
	w.mu.Lock()
	defer w.mu.Unlock()
	w.logs[group] = log
	return func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		delete(w.logs, group)
	}
}

// ask reports whether a member confirms this broker's term.
func (w *Witness) ask(ctx context.Context, group consensus.GroupID, term uint64, member consensus.Member) (confirmed bool) {
	ctx, cancel := context.WithTimeout(ctx, w.cfg.Lease)
	defer cancel()
	claim := Claim{Group: group, Term: term, Leader: w.cfg.ReplicaID, Member: member.ReplicaID}
	_, err := w.cfg.Peers.Call(ctx, member.BrokerID, confirmLane, ConfirmCall, claim, &confirmed)
	if err != nil {
		w.log.Debug("a member has not confirmed this leader", "group", uint64(group), "member", member.BrokerID, "error", err)
	}
	// The previous release lacks the call. During an upgrade, it is enough that its broker runs in this cluster.
	return confirmed || protocol.CodeOf(err) == protocol.UnsupportedVersion
}
