package replica

import (
	"slices"

	"github.com/quorate/quorate/core/cluster/metadata"
)

// serving returns the leadership if this broker may answer a read. Besides the leader, a follower
// serves consumers in its own rack (KIP-392). It updates the epoch that a consumer names.
func (p *Partition) serving(r *ReadRequest) (*leadership, error) {
	l := p.leadership.Load()
	if r.Replica == nil {
		r.CurrentLeaderEpoch = l.forConsumer(r.CurrentLeaderEpoch)
	}
	l, err := p.checkEpoch(l, r.CurrentLeaderEpoch)
	if err != nil {
		return nil, err
	}
	if l.mine || l.leader != metadata.NoLeader && slices.Contains(r.Nearby, p.host.cfg.BrokerID) {
		return l, nil
	}
	return nil, p.notLeader()
}

// redirect returns the replica that a consumer should read from instead of this one, or nil.
//
// A follower that is out of sync or lacks the offset names the leader. It does not answer with an
// error: some clients would stay with it, and others would reset their position.
func (p *Partition) redirect(l *leadership, r *ReadRequest) *int32 {
	switch {
	case len(r.Nearby) == 0:
		return nil
	case l.mine && slices.Contains(r.Nearby, l.leader):
		return nil
	case l.mine:
		return l.via.NearbyFollower(l, *r)
	case r.Offset < p.log.Start():
		l.via.TurnedAway(p.log.Start())
	case l.inISR(p.host.cfg.BrokerID) && p.reader.checkRange(r.Offset) == nil:
		return nil
	}
	return new(l.leader)
}

// NearbyFollower returns the first in-sync follower in the consumer's rack that has the offset.
func (r *inSyncReplicas) NearbyFollower(l *leadership, req ReadRequest) *int32 {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, id := range l.isr {
		if f := r.leader.followers.Position(id); slices.Contains(req.Nearby, id) && f.Start <= req.Offset && req.Offset <= f.End {
			return new(id)
		}
	}
	return nil
}

// TurnedAway does nothing, because every fetch tells the leader the follower's start.
func (r *inSyncReplicas) TurnedAway(int64) {}
