package hashicorpraft

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/detector"
)

// suspect is called when a replica's last inbound connection closes. It never blocks.
func (g *group) suspect() {
	select {
	case g.suspected <- struct{}{}:
	default:
	}
}

// replaceDeadLeaders abandons a dead leader without waiting for the library's heartbeat timer, which
// fires once every one to two timeouts and so can take three timeouts.
//
// It acts on a state, a leader without a connection, and not on the event of the disconnection. That
// event may precede the leader's publication, and one probe may be inconclusive.
func (g *group) replaceDeadLeaders() {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	g.running.Go(func() {
		<-g.stopWatch
		cancel()
	})
	if _, changed := g.Leadership(); g.startsElection() {
		g.hurry(changed)
	}
	for pause := g.b.cfg.Timing.Heartbeat; ; {
		var again <-chan time.Time
		l, changed := g.Leadership()
		if g.transport.layer.connected(l.Leader) || g.forgetLeader(ctx, l.Leader) {
			pause = g.b.cfg.Timing.Heartbeat
		} else {
			again, pause = time.After(pause), min(2*pause, g.b.cfg.Timing.ElectionTimeout)
		}
		select {
		case <-g.suspected:
		case <-changed:
		case <-again:
		case <-g.stopWatch:
			return
		}
	}
}

// startsElection reports whether this replica campaigns as soon as the group is open. A sole voter
// does, and so does the first member of a new group for topics, which is its preferred leader.
func (g *group) startsElection() bool {
	voters := g.voters()
	first := len(voters) > 0 && voters[0] == g.b.cfg.ReplicaID
	return first && (len(voters) == 1 || g.forTopics() && g.raft.LastIndex() == firstIndex)
}

// forgetLeader expires the library's heartbeat timer if gone is the leader and its process
// has died. The library then starts a pre-vote and grants votes. A false alarm is
// harmless, because voters that still hear from the leader refuse. It returns false if the
// leader did not prove absent, and should be probed again.
//
// The timeout cannot be set below the lease, so forgetLeader waits for the lease and then
// for this replica's turn. In this library, forgetting the leader means campaigning, and a
// campaign succeeds only once enough other voters have forgotten it too.
func (g *group) forgetLeader(ctx context.Context, gone uint64) (settled bool) {
	l, changed := g.Leadership()
	address, known := g.addressOf(gone)
	if l.Leader != gone || l.Role != consensus.Follower || !known {
		return true
	}
	if !g.absent(ctx, gone, address) || g.transport.layer.connected(gone) {
		return false
	}
	g.leadersGone.Add(1)
	if g.awaitTurn(gone, changed) && !g.transport.layer.connected(gone) {
		g.hurry(changed)
	}
	return true
}

// absent reports whether the leader at address has closed the group or lost its process.
func (g *group) absent(ctx context.Context, replica uint64, address string) bool {
	if g.forTopics() { // only these groups get a reply to their preamble
		ctx, cancel := context.WithTimeout(ctx, g.b.cfg.Timing.ElectionTimeout)
		defer cancel()
		switch conn, err := g.b.streams.dial(ctx, address, replica, g.spec.ID); {
		case err == nil:
			_ = conn.Close() // no request was sent
			return false
		case errors.Is(err, errNotOpen):
			return true
		}
	}
	if !detector.Gone(ctx, address) {
		return false
	}
	g.log.Info("the leader's process is gone", "replica", replica)
	return true
}

// awaitTurn waits for the lease, and then for one heartbeat per voter with a lower id, to
// avoid a split vote. It returns false if the leadership changes or the group is closed.
//
// A voter that is needed for the first majority goes as soon as the previous voter asks
// for its pre-vote. The library refuses that request, so the previous campaign has failed.
func (g *group) awaitTurn(gone uint64, changed <-chan struct{}) bool {
	voters := g.voters()
	majority := len(voters)/2 + 1
	ahead := slices.DeleteFunc(voters, func(id uint64) bool { return id == gone || id >= g.b.cfg.ReplicaID })
	asked := make(chan raft.Observation, 1)
	if len(ahead) > 0 && len(ahead) < majority {
		observer := raft.NewObserver(asked, false, func(o *raft.Observation) bool {
			req, ok := o.Data.(raft.RequestPreVoteRequest)
			return ok && replicaID(raft.ServerID(req.ID)) == slices.Max(ahead)
		})
		g.raft.RegisterObserver(observer)
		defer g.raft.DeregisterObserver(observer)
	}
	if !g.awaitLease(gone, changed) {
		return false
	}
	select {
	case <-asked:
	case <-time.After(time.Duration(len(ahead)) * g.b.cfg.Timing.Heartbeat):
	case <-changed:
		return false
	case <-g.stopWatch:
		return false
	}
	return true
}

// awaitLease waits until the last contact with the leader is a lease ago. The library may still be handling that
// leader's last request, which moves the contact; hurry would then come too early and have no effect.
func (g *group) awaitLease(gone uint64, changed <-chan struct{}) bool {
	for {
		contact := g.raft.LastContact()
		if !g.unchangedFor(changed, time.Until(contact.Add(leaderLease(g.b.cfg.Timing)))) {
			return false
		}
		if g.raft.LastContact().Equal(contact) || g.transport.layer.connected(gone) {
			return true
		}
	}
}

// hurry lowers the heartbeat timeout to the lease, which makes the library check it
// immediately, and waits for the result.
func (g *group) hurry(changed <-chan struct{}) {
	hurried := g.timing
	hurried.HeartbeatTimeout = leaderLease(g.b.cfg.Timing)
	g.reload(hurried)
	defer g.reload(g.timing)
	g.unchangedFor(changed, g.b.cfg.Timing.ElectionTimeout)
}

// unchangedFor waits, and returns false if the leadership changes meanwhile or the
// group is closed.
func (g *group) unchangedFor(changed <-chan struct{}, wait time.Duration) bool {
	timer := time.NewTimer(wait)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-changed:
		return false
	case <-g.stopWatch:
		return false
	}
}

func (g *group) reload(timing raft.ReloadableConfig) {
	if err := g.raft.ReloadConfig(timing); err != nil {
		g.log.Warn("cannot change the heartbeat timeout", "error", err)
	}
}

// addressOf returns a member's address.
func (g *group) addressOf(replica uint64) (string, bool) {
	server, known := serverOf(g.store.configuration().Configuration, replica)
	if !known {
		return "", false
	}
	address, err := g.book.ServerAddr(server.ID)
	return string(address), err == nil
}

func (g *group) voters() []uint64 {
	var ids []uint64
	for _, s := range g.store.configuration().Servers {
		if s.Suffrage == raft.Voter {
			ids = append(ids, replicaID(s.ID))
		}
	}
	return slices.Clip(ids)
}
