package hashicorpraft

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/membership"
)

// roster reports and changes a group's members.
type roster struct {
	raft       *raft.Raft
	store      *store
	leadership *leadership
	timing     consensus.Timing
	stop       <-chan struct{}

	gate      *responseGate
	probeLoop func()        // returns when the library's main loop has finished its current task
	changing  chan struct{} // one change at a time
}

// changeTimeout is how long a change may be queued if its context has no deadline.
const changeTimeout = 10 * time.Second

// serverID returns the library's name for a replica: its id, followed by @ and the broker
// id if that differs. The library stores no other member data, and a leader must be
// identifiable by both ids.
func serverID(replica uint64, broker int32) raft.ServerID {
	id := strconv.FormatUint(replica, 10)
	if int64(broker) != int64(replica) {
		id += "@" + strconv.FormatInt(int64(broker), 10)
	}
	return raft.ServerID(id)
}

// parseServerID is the inverse of serverID. It returns NoLeader for a malformed id.
func parseServerID(id raft.ServerID) (replica uint64, broker int32) {
	r, b, other := strings.Cut(string(id), "@")
	replica, err := strconv.ParseUint(r, 10, 64)
	if err != nil {
		return consensus.NoLeader, 0
	}
	if !other {
		return replica, int32(replica)
	}
	n, err := strconv.ParseInt(b, 10, 32)
	if err != nil {
		return consensus.NoLeader, 0
	}
	return replica, int32(n)
}

func replicaID(id raft.ServerID) uint64 {
	replica, _ := parseServerID(id)
	return replica
}

// serverOf looks up a replica in c.
func serverOf(c raft.Configuration, replica uint64) (raft.Server, bool) {
	i := slices.IndexFunc(c.Servers, func(s raft.Server) bool { return replicaID(s.ID) == replica })
	if i < 0 {
		return raft.Server{}, false
	}
	return c.Servers[i], true
}

// current returns the newest configuration in the local log, which is the one in
// force; it is Pending until it is committed.
func (r *roster) current() consensus.Membership {
	current := r.store.configuration()
	return consensus.Membership{Members: current.members(), ConfigIndex: current.index, Pending: r.pending(current)}
}

func (c configuration) members() []consensus.Member {
	var members []consensus.Member
	for _, s := range c.Servers {
		member := consensus.Member{Address: string(s.Address), Role: consensus.Voter}
		member.ReplicaID, member.BrokerID = parseServerID(s.ID)
		if s.Suffrage != raft.Voter {
			member.Role = consensus.LearnerMember
		}
		members = append(members, member)
	}
	return members
}

// pending reports whether c is not known to be committed. The library forgets its commit
// index on restart, but the snapshot and the initial members are always committed.
func (r *roster) pending(c configuration) bool {
	return c.index > max(r.raft.CommitIndex(), r.store.snapshotIndex(), firstIndex)
}

// change makes a single change, which is all the library supports, and returns when
// it is committed. After ErrTimeout, ErrLeadershipLost or ErrUnavailable the change may
// still take effect; check Members.
func (r *roster) change(ctx context.Context, expect uint64, changes []consensus.Change) (consensus.Membership, error) {
	var none consensus.Membership
	if len(changes) > 1 {
		return none, fmt.Errorf("%w: %d changes at once need a joint configuration", consensus.ErrUnsupported, len(changes))
	}
	if l, _ := r.leadership.get(); l.Role != consensus.Leader && l.Role != consensus.LeaderReady {
		return none, consensus.ErrNotLeader
	}
	select {
	case r.changing <- struct{}{}:
	default:
		return none, consensus.ErrConfigPending
	}
	current := r.store.configuration()
	request, err := r.plan(current, expect, changes)
	if err != nil {
		<-r.changing
		return none, err
	}
	made := make(chan error, 1)
	go func() { // the library may never answer; see close
		err := request(enqueueTimeout(ctx)).Error()
		<-r.changing // before replying, since the caller may start the next change
		made <- err
	}()
	select {
	case err = <-made:
	case <-ctx.Done():
		err = fmt.Errorf("%w: %w", consensus.ErrTimeout, ctx.Err())
	case <-r.stop:
		err = consensus.ErrShuttingDown
	}
	if err != nil {
		return none, r.changeError(err, expect)
	}
	return r.current(), nil
}

func enqueueTimeout(ctx context.Context) time.Duration {
	if deadline, ok := ctx.Deadline(); ok {
		return max(time.Until(deadline), time.Millisecond)
	}
	return changeTimeout
}

// plan checks the change against the current configuration, which the library
// does again with prevIndex, and returns the library's call for it.
func (r *roster) plan(current configuration, expect uint64, changes []consensus.Change) (func(time.Duration) raft.IndexFuture, error) {
	if len(changes) == 0 {
		return nil, fmt.Errorf("%w: no change", consensus.ErrInvalidArgument)
	}
	if expect != current.index {
		return nil, fmt.Errorf("%w: the configuration index is %d, not %d", consensus.ErrStaleConfig, current.index, expect)
	}
	if r.pending(current) {
		return nil, consensus.ErrConfigPending
	}
	op, member := changes[0].Op, changes[0].Member
	server, _ := serverOf(current.Configuration, member.ReplicaID)
	if err := checkChange(current, changes[0]); err != nil {
		return nil, err
	}
	address := raft.ServerAddress(member.Address)
	return func(timeout time.Duration) raft.IndexFuture {
		switch op {
		case consensus.AddLearner:
			return r.raft.AddNonvoter(serverID(member.ReplicaID, member.BrokerID), address, expect, timeout)
		case consensus.Promote:
			return r.raft.AddVoter(server.ID, server.Address, expect, timeout)
		case consensus.Demote:
			return r.raft.DemoteVoter(server.ID, expect, timeout)
		case consensus.Remove:
			return r.raft.RemoveServer(server.ID, expect, timeout)
		default:
			return r.move(server, address, expect, timeout)
		}
	}, nil
}

// move asks the library to change a member's address.
func (r *roster) move(server raft.Server, to raft.ServerAddress, expect uint64, timeout time.Duration) (f raft.IndexFuture) {
	add := r.raft.AddNonvoter
	if server.Suffrage == raft.Voter {
		add = r.raft.AddVoter
	}
	deadline := time.Now().Add(timeout)
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	expiry := time.AfterFunc(min(timeout, rpcTimeout(r.timing)), cancel)
	r.gate.hold(ctx, server.ID, func() {
		f = add(server.ID, to, expect, max(time.Until(deadline), time.Millisecond))
		expiry.Stop() // the main loop has the change, and now waits only for the disk
		r.probeLoop()
	})
	return f
}

// checkChange refuses an invalid change, which the library would ignore or reinterpret.
func checkChange(current configuration, c consensus.Change) error {
	switch c.Op {
	case consensus.AddLearner:
		if len(current.Servers) >= maxMembers {
			return fmt.Errorf("%w: replica %d would exceed the limit of %d members", consensus.ErrInvalidArgument, c.Member.ReplicaID, maxMembers)
		}
	case consensus.Promote, consensus.Demote, consensus.Remove, consensus.SetAddress:
	default:
		return fmt.Errorf("%w: unknown change %d", consensus.ErrInvalidArgument, c.Op)
	}
	return membership.CheckChange(current.members(), c)
}

// changeError maps the library's errors, which have no sentinel for a stale or invalid
// configuration.
func (r *roster) changeError(err error, expect uint64) error {
	switch {
	case errors.Is(err, consensus.ErrTimeout), errors.Is(err, consensus.ErrShuttingDown), errors.Is(err, consensus.ErrStorageFailed):
		return err
	case errors.Is(err, raft.ErrNotLeader):
		return consensus.ErrNotLeader
	case errors.Is(err, raft.ErrLeadershipTransferInProgress):
		return consensus.ErrTransferPending
	case errors.Is(err, raft.ErrEnqueueTimeout): // nothing was done: the leader is not ready, or a change is pending
		return fmt.Errorf("%w: %w", consensus.ErrConfigPending, err)
	case errors.Is(err, raft.ErrLeadershipLost):
		return fmt.Errorf("%w: %w", consensus.ErrLeadershipLost, err)
	case errors.Is(err, raft.ErrRaftShutdown):
		return consensus.ErrShuttingDown
	}
	if now := r.store.configuration().index; now != expect {
		return fmt.Errorf("%w: the configuration index is %d, not %d", consensus.ErrStaleConfig, now, expect)
	}
	return fmt.Errorf("%w: %w", consensus.ErrInvalidArgument, err) // such as the last voter's demotion
}
