package membership

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/controller"
	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/observer"
	"github.com/quorate/quorate/protocol"
)

const (
	// vacancyInterval is the time between checks for a missing voter.
	vacancyInterval = time.Second
	// offerTimeout bounds the wait for an observer's answer to an offer. The observer may have to start a plugin to check it.
	offerTimeout = 5 * time.Second
	// declinedPause is the wait before a vacancy is offered again to an observer that declined.
	declinedPause = time.Minute
	// offerLane keeps offers from delaying heartbeats and forwarded requests.
	offerLane = "offer"
)

// StewardConfig connects a Steward to its broker.
type StewardConfig struct {
	ClusterID string
	Log       consensus.Client
	Images    metadata.Images
	Peers     interbroker.Caller
	// Members returns the membership that this broker saw last, without blocking.
	Members func() consensus.Membership
	// Generation returns the generation that this broker runs; ok is false on an observer.
	Generation func() (g observer.Generation, ok bool)
	// Decide submits a request to the controller, and returns its response.
	Decide func(context.Context, kmsg.Request) (kmsg.Response, error)
}

// Steward decides which nodes have a replica of the metadata log, while
// its broker leads. It admits joining nodes as learners or observers (admit.go), replaces a missing
// voter with an observer, and applies an operator's changes to observers (operator.go).
//
// To fill a vacancy or admit a node, it only adds a learner. The learner requests its own promotion, so a change of
// leader leaves nothing half done.
type Steward struct {
	cfg StewardConfig
	log *slog.Logger

	// lock makes counting the voters and changing the members one step. It is a channel of capacity 1, so that a context
	// can end the wait for it.
	lock      chan struct{}
	vacancies vacancies

	declined map[int64]time.Time // when each observer may be asked again, by broker epoch; owned by Run
}

// NewSteward returns a steward, and registers its handler in calls.
func NewSteward(cfg StewardConfig, calls interbroker.Calls, log *slog.Logger) *Steward {
	s := &Steward{cfg: cfg, log: log.With("component", "members"), lock: make(chan struct{}, 1), declined: map[int64]time.Time{}}
	interbroker.Handle(calls, admitCall, s.admit)
	return s
}

// Run fills vacancies among the voters until ctx ends, and then returns nil.
func (s *Steward) Run(ctx context.Context) error {
	tick := time.NewTicker(vacancyInterval)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return nil
		}
		if err := s.fill(ctx); err != nil {
			s.log.Debug("no observer was promoted", "error", err)
		}
	}
}

// leads reports whether this broker may change the members. It may not while it replays or migrates old metadata.
func (s *Steward) leads() bool {
	lead, _ := s.cfg.Log.LeaderFor(consensus.Metadata)
	return lead.Role == consensus.LeaderReady && s.cfg.Images.Current().IsServed()
}

// withLock takes the lock, and calls f with the current membership.
func (s *Steward) withLock(ctx context.Context, f func(consensus.Membership) error) error {
	select {
	case s.lock <- struct{}{}:
		defer func() { <-s.lock }()
	case <-ctx.Done():
		return fmt.Errorf("wait for other changes of the members: %w", ctx.Err())
	}
	members, err := s.cfg.Log.Members(ctx, consensus.Metadata)
	if err != nil {
		return err
	}
	s.vacancies.update(members, time.Now())
	return f(members)
}

// change makes one membership change. The caller holds the lock.
func (s *Steward) change(ctx context.Context, members consensus.Membership, op consensus.ChangeOp, m consensus.Member) (consensus.Membership, error) {
	now, err := s.cfg.Log.ChangeMembers(ctx, consensus.Metadata, members.ConfigIndex, []consensus.Change{{Op: op, Member: m}})
	if err != nil {
		return members, err
	}
	s.vacancies.update(now, time.Now())
	return now, nil
}

// seemsVacant is a cheap first check for a vacancy, which does not call the plugin. It returns false if the lock is taken.
func (s *Steward) seemsVacant(members consensus.Membership) bool {
	select {
	case s.lock <- struct{}{}:
		defer func() { <-s.lock }()
	default:
		return false
	}
	if members.ConfigIndex >= s.vacancies.members.ConfigIndex {
		s.vacancies.update(members, time.Now())
	}
	return s.leads() && s.vacant()
}

func (s *Steward) vacant() bool {
	return s.vacancies.vacant(s.cfg.Images.Current(), s.cfg.Log.Describe())
}

// fill offers a vacancy to one observer after another, until one accepts.
func (s *Steward) fill(ctx context.Context) error {
	members := s.cfg.Members()
	if !s.seemsVacant(members) {
		return nil
	}
	img, now := s.cfg.Images.Current(), time.Now()
	maps.DeleteFunc(s.declined, func(_ int64, until time.Time) bool { return now.After(until) })
	observers := controller.ObserversOf(img, members.Members)
	sortByRack(observers, members.Members, img)
	for _, b := range observers {
		if _, declined := s.declined[b.Epoch]; declined || b.Fenced || b.InControlledShutdown {
			continue
		}
		err := s.fillWith(ctx, b)
		if !errors.Is(err, consensus.ErrInvalidArgument) && !errors.Is(err, errNoAnswer) {
			return err
		}
		s.declined[b.Epoch] = now.Add(declinedPause)
		if !errors.Is(err, errStaysObserver) {
			s.log.Warn("an observer cannot fill a vacancy among the voters", "node", b.ID, "error", err)
		}
	}
	return nil
}

// fillWith adds an observer as a learner if it agrees and the vacancy still exists.
func (s *Steward) fillWith(ctx context.Context, b *metadata.Broker) error {
	m, err := s.offer(ctx, b, forVacancy)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	return s.withLock(ctx, func(members consensus.Membership) error {
		if _, member := find(members.Members, m.ReplicaID); member || !s.vacant() {
			return nil
		}
		if _, err := s.change(ctx, members, consensus.AddLearner, m); err != nil {
			return err
		}
		s.log.Info("promoting an observer to fill a vacancy among the voters", "node", b.ID, "replica", b.Replica, "rack", b.Rack)
		return nil
	})
}

var (
	errStaysObserver = fmt.Errorf("%w: its consensus/role is observer", consensus.ErrInvalidArgument)
	errNoAnswer      = fmt.Errorf("%w: the observer does not answer", consensus.ErrUnavailable)
)

// offer asks an observer whether it can run a replica, and returns that replica. The error is
// consensus.ErrInvalidArgument if it declines.
func (s *Steward) offer(ctx context.Context, b *metadata.Broker, why purpose) (consensus.Member, error) {
	ctx, cancel := context.WithTimeout(ctx, offerTimeout)
	defer cancel()
	generation, _ := s.cfg.Generation()
	var answer offerResponse
	_, err := s.cfg.Peers.Call(ctx, b.ID, offerLane, offerCall, offerRequest{Replica: b.Replica, Generation: generation, Purpose: why}, &answer)
	switch {
	case protocol.CodeOf(err) == protocol.InvalidRequest:
		err = fmt.Errorf("%w: node %d cannot have a replica: %s", consensus.ErrInvalidArgument, b.ID, messageOf(err))
	case err != nil:
		err = fmt.Errorf("%w: %w", errNoAnswer, err)
	case answer.Stays:
		err = errStaysObserver
	}
	return consensus.Member{ReplicaID: b.Replica, BrokerID: b.ID, Address: answer.Address}, err
}
