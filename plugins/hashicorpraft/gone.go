package hashicorpraft

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/detector"
	"github.com/quorate/quorate/consensus/sdk/dnsfallback"
)

// failover starts an election early when the leader is known to be gone.
type failover struct {
	raft       *raft.Raft
	store      *store
	leadership *leadership
	timing     consensus.Timing
	stop       <-chan struct{}

	replica     uint64
	group       consensus.GroupID
	forTopics   bool
	streams     *streams
	layer       *layer
	transport   *transport
	book        addressBook
	normal      raft.ReloadableConfig // the timing that hurry overrides briefly
	suspected   suspicion
	log         *slog.Logger
	leadersGone atomic.Uint64
}

// suspicion wakes replaceDeadLeaders. Its capacity is 1.
type suspicion chan struct{}

// raise is called when a replica's last inbound connection closes. It never blocks.
func (s suspicion) raise() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// replaceDeadLeaders abandons a dead leader without waiting for the library's heartbeat timer, which
// fires once every one to two timeouts and so can take three timeouts.
//
// It acts on a state, a leader without a connection, and not on the event of the disconnection. That
// event may precede the leader's publication, and one probe may be inconclusive.
func (f *failover) replaceDeadLeaders() {
	var canceller sync.WaitGroup
	defer canceller.Wait()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	canceller.Go(func() {
		<-f.stop
		cancel()
	})
	if _, changed := f.leadership.get(); f.startsElection() {
		f.hurry(changed)
	}
	for pause := f.timing.Heartbeat; ; {
		var again <-chan time.Time
		l, changed := f.leadership.get()
		if f.layer.connected(l.Leader) || f.forgetLeader(ctx, l.Leader) {
			pause = f.timing.Heartbeat
		} else {
			again, pause = time.After(pause), min(2*pause, f.timing.ElectionTimeout)
		}
		select {
		case <-f.suspected:
		case <-changed:
		case <-again:
		case <-f.stop:
			return
		}
	}
}

// startsElection reports whether this replica campaigns as soon as the group is open. A sole voter
// does, and so does the first member of a new group for topics, which is its preferred leader.
func (f *failover) startsElection() bool {
	voters := f.store.configuration().voters()
	first := len(voters) > 0 && voters[0] == f.replica
	return first && (len(voters) == 1 || f.forTopics && f.raft.LastIndex() == firstIndex)
}

// forgetLeader brings about an election if gone is the leader and its process has died. A false alarm is harmless,
// because voters that still hear from the leader refuse. It returns false if the leader did not prove absent, and should
// be probed again.
//
// If the voters agree on no successor, as when a second one is down, it expires the library's heartbeat timer. That
// timeout cannot be set below the lease, so it waits for the lease and then for this replica's turn. In this library,
// forgetting the leader means campaigning, and a campaign succeeds only once enough other voters have forgotten it too.
func (f *failover) forgetLeader(ctx context.Context, gone uint64) (settled bool) {
	l, changed := f.leadership.get()
	address, known := f.addressOf(gone)
	if l.Leader != gone || l.Role != consensus.Follower || !known {
		return true
	}
	if !f.absent(ctx, gone, address) || f.layer.connected(gone) {
		return false
	}
	f.leadersGone.Add(1)
	if !f.succeed(gone, l.Term, changed) && f.awaitTurn(gone, changed) && !f.layer.connected(gone) {
		f.hurry(changed)
	}
	return true
}

// absent reports whether the leader at address has closed the group or lost its process.
func (f *failover) absent(ctx context.Context, replica uint64, address string) bool {
	if f.forTopics { // only these groups get a reply to their preamble
		conn, err := dnsfallback.Within(ctx, f.timing.ElectionTimeout, func(ctx context.Context) (net.Conn, error) {
			return f.streams.dial(ctx, address, replica, f.group)
		})
		switch {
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
	f.log.Info("the leader's process is gone", "replica", replica)
	return true
}

// awaitTurn waits for the lease, and then for one heartbeat per voter with a lower id, to
// avoid a split vote. It returns false if the leadership changes or the group is closed.
//
// A voter that is needed for the first majority goes as soon as the previous voter asks
// for its pre-vote. The library refuses that request, so the previous campaign has failed.
func (f *failover) awaitTurn(gone uint64, changed <-chan struct{}) bool {
	voters := f.store.configuration().voters()
	majority := len(voters)/2 + 1
	ahead := slices.DeleteFunc(voters, func(id uint64) bool { return id == gone || id >= f.replica })
	asked := make(chan raft.Observation, 1)
	if len(ahead) > 0 && len(ahead) < majority {
		observer := raft.NewObserver(asked, false, func(o *raft.Observation) bool {
			req, ok := o.Data.(raft.RequestPreVoteRequest)
			return ok && replicaID(raft.ServerID(req.ID)) == slices.Max(ahead)
		})
		f.raft.RegisterObserver(observer)
		defer f.raft.DeregisterObserver(observer)
	}
	if !f.awaitLease(gone, changed) {
		return false
	}
	select {
	case <-asked:
	case <-time.After(time.Duration(len(ahead)) * f.timing.Heartbeat):
	case <-changed:
		return false
	case <-f.stop:
		return false
	}
	return true
}

// awaitLease waits until the last contact with the leader is a lease ago. The library may still be handling that
// leader's last request, which moves the contact; hurry would then come too early and have no effect.
func (f *failover) awaitLease(gone uint64, changed <-chan struct{}) bool {
	for {
		contact := f.raft.LastContact()
		if !f.unchangedFor(changed, time.Until(contact.Add(leaderLease(f.timing)))) {
			return false
		}
		if f.raft.LastContact().Equal(contact) || f.layer.connected(gone) {
			return true
		}
	}
}

// hurry lowers the heartbeat timeout to the lease, which makes the library check it
// immediately, and waits for the result.
func (f *failover) hurry(changed <-chan struct{}) {
	hurried := f.normal
	hurried.HeartbeatTimeout = leaderLease(f.timing)
	f.reload(hurried)
	defer f.reload(f.normal)
	f.unchangedFor(changed, f.timing.ElectionTimeout)
}

// unchangedFor waits, and returns false if the leadership changes meanwhile or the
// group is closed.
func (f *failover) unchangedFor(changed <-chan struct{}, wait time.Duration) bool {
	timer := time.NewTimer(wait)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-changed:
		return false
	case <-f.stop:
		return false
	}
}

func (f *failover) reload(timing raft.ReloadableConfig) {
	if err := f.raft.ReloadConfig(timing); err != nil {
		f.log.Warn("cannot change the heartbeat timeout", "error", err)
	}
}

// addressOf returns a member's address.
func (f *failover) addressOf(replica uint64) (string, bool) {
	server, known := serverOf(f.store.configuration().Configuration, replica)
	if !known {
		return "", false
	}
	address, err := f.book.ServerAddr(server.ID)
	return string(address), err == nil
}
