package membership

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/cluster/observer"
	"github.com/quorate/quorate/protocol"
)

// offerCall asks an observer whether it can run a replica, before the leader adds it as a learner.
const offerCall = "members.offer"

// startPause is the time between attempts to start a promoted observer's backend.
const startPause = 5 * time.Second

// purpose is why an observer is offered a replica.
type purpose string

const (
	forVacancy purpose = "vacancy"
	asVoter    purpose = "voter"   // requested by an operator
	asLearner  purpose = "learner" // requested by an operator
)

type offerRequest struct {
	Replica    uint64              `json:"replica"`
	Generation observer.Generation `json:"generation"`
	Purpose    purpose             `json:"purpose"`
}

type offerResponse struct {
	Stays   bool   `json:"stays,omitempty"` // its role keeps it an observer
	Address string `json:"address,omitempty"`
}

// ErrStaleObserver is returned when an observer's replica id belongs to a voter. That voter has a
// log, so starting it without one could make it vote twice (rule M1).
var ErrStaleObserver = errors.New("this data directory is an observer's, but its replica is a voter of the metadata log: start the node with the data directory that has the log, or again with this one, which then rejoins with the partitions that it has")

// CandidateConfig connects a Candidate to its node.
type CandidateConfig struct {
	// Self is the replica that the observer would have.
	Self consensus.Member
	Role Role
	// View is observer.Client.View.
	View func() (observer.View, <-chan struct{})
	// Check returns an error if the node cannot run a replica of the given generation.
	Check func(context.Context, observer.Generation) error
	// Start records durably that the node has a replica of a generation, and starts it. After an
	// error the node is still an observer.
	Start func(context.Context, observer.Generation) error
}

// Candidate starts an observer's replica once the leader has added it to the metadata log. It depends only on the
// member list, so the promotion continues after a crash of either node.
type Candidate struct {
	cfg     CandidateConfig
	log     *slog.Logger
	started atomic.Bool
	learner atomic.Bool // the last offer was for a learner
}

// NewCandidate returns a candidate, and registers its handler in calls.
func NewCandidate(cfg CandidateConfig, calls interbroker.Calls, log *slog.Logger) *Candidate {
	c := &Candidate{cfg: cfg, log: log.With("component", "observer")}
	interbroker.Handle(calls, offerCall, c.handleOffer)
	return c
}

// DeclineOffers registers a handler that refuses every offer of a replica. A node that started with a replica needs it,
// because the node briefly looks like an observer after that replica is removed.
func DeclineOffers(calls interbroker.Calls) {
	interbroker.Handle(calls, offerCall, func(context.Context, offerRequest) (offerResponse, error) {
		return offerResponse{}, errHadReplica
	})
}

var errHadReplica = protocol.Errorf(protocol.InvalidRequest, "its replica was removed, and ids are never reused")

func (c *Candidate) handleOffer(ctx context.Context, req offerRequest) (offerResponse, error) {
	switch {
	case c.started.Load():
		return offerResponse{}, errHadReplica
	case req.Replica != c.cfg.Self.ReplicaID:
		return offerResponse{}, protocol.Errorf(protocol.InvalidRequest, "its data directory is that of replica %d, not %d", c.cfg.Self.ReplicaID, req.Replica)
	case req.Purpose == forVacancy && c.cfg.Role == Observer:
		return offerResponse{Stays: true}, nil
	}
	if err := c.cfg.Check(ctx, req.Generation); err != nil {
		return offerResponse{}, protocol.Errorf(protocol.InvalidRequest, "%v", err)
	}
	c.learner.Store(req.Purpose == asLearner)
	return offerResponse{Address: c.cfg.Self.Address}, nil
}

// Await waits until this node is a member, and starts its backend. It returns the role that the node's Promotion must
// ask for. It fails with ErrStaleObserver or ctx's error.
func (c *Candidate) Await(ctx context.Context) (role Role, err error) {
	for {
		view, changed := c.cfg.View()
		var retry <-chan time.Time
		switch m, member := find(view.Members, c.cfg.Self.ReplicaID); {
		case !member || m.BrokerID != c.cfg.Self.BrokerID:
		case m.Role == consensus.Voter:
			return "", ErrStaleObserver
		default:
			c.log.Info("this observer has been given a replica of the metadata log", "replica", m.ReplicaID, "backend", view.Generation.Backend)
			if err = c.cfg.Start(ctx, view.Generation); err == nil {
				c.started.Store(true)
				return c.Role(), nil
			}
			if ctx.Err() == nil {
				c.log.Error("cannot start this node's replica of the metadata log; retrying", "replica", m.ReplicaID, "error", err)
			}
			retry = time.After(startPause)
		}
		select {
		case <-changed:
		case <-retry:
		case <-ctx.Done():
			return "", ctx.Err()
		}
	}
}

// Role returns the role that the node asks for once it has a replica.
func (c *Candidate) Role() Role {
	if c.learner.Load() {
		return Observer
	}
	return c.cfg.Role
}
