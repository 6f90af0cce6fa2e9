package simulation

import (
	"fmt"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/replicated/internal/replicaio"
)

// cue is what a step waits for.
type cue uint8

const (
	atOnce cue = iota
	inMoments
	inTicks
	inTimeout
	onSettled // the newest leader is ready, now or later
	onCampaign
	onVote
	onElected
	onReady
	onAppend
	onReplace
	onCommit
	onReconfigure
	onSnapshot
	onResign
	cueCount
)

var cueWords = [cueCount]string{
	onCampaign: "has just begun a new term", onVote: "has just written its term and vote", onElected: "has just been elected",
	onReady: "has just become a ready leader", onAppend: "has just received entries", onReplace: "has just dropped entries",
	onCommit: "has just committed", onReconfigure: "has just changed the members", onSnapshot: "is being sent a snapshot",
	onResign: "has just stopped leading",
}

// target selects the replicas that a step acts on.
type target uint8

const (
	theActor target = iota // the replica that gave the last cue
	theLeader
	theFormerLeader
	aFollower
	theLaggard  // the voter with the oldest log
	theElectors // those that joined the newest term after its first replica
	aMinority   // the leader and as many others as make no quorum, learners included
	theOthers   // all but the leader
	allReplicas
	targetCount
)

// cueTimeouts is for how many election timeouts a step waits for its cue at most. It then acts anyway.
const cueTimeouts = 3

// director performs a schedule's steps. It sees terms, votes, roles and logs, but no messages.
type director struct {
	world *world

	awaited cue
	cued    bool
	actor   uint64

	leader, former, leaderTerm uint64 // of the highest term that has had one
	newestTerm                 uint64
	electors                   set

	favored      set // only these may start an election
	favoredUntil time.Duration
	rival        uint64 // could win an election without the last committed entry
	ambushed     bool

	derailed  bool // the last event did not come
	performed int  // how many steps have been reached
}

func (d *director) perform(steps []step) {
	w := d.world
	for _, s := range steps {
		d.performed++
		when := d.await(s)
		if w.failure != nil {
			return
		}
		if d.rival != 0 {
			d.ambush()
		} else if what := d.act(s, d.resolve(s.target, s.choice)); what != "" {
			w.trace.step(w.now, when+what)
		}
	}
	// The last step needs time to take effect.
	if w.await(w.electionTimeout(), func() bool { return d.rival != 0 }) {
		d.ambush()
	}
}

// await waits for a step's cue, and returns it in words if it was an event.
func (d *director) await(s step) string {
	w, limit := d.world, cueTimeouts*d.world.electionTimeout()
	part := func(of time.Duration) time.Duration { return time.Duration(int64(of) * (int64(s.choice) + 1) / 256) }
	switch s.cue {
	case atOnce:
		return ""
	case inMoments:
		limit = part(heartbeat / 2)
	case inTicks:
		limit = heartbeat + part(2*heartbeat)
	case inTimeout:
		limit = w.electionTimeout() + part(w.electionTimeout())
	case onSettled:
	default:
		// Waiting is most of the work, so it is cut short where the cue is unlikely to come later.
		if d.derailed || s.cue >= onAppend && s.cue <= onSnapshot && d.isSettled() && s.choice%4 != 0 {
			limit = w.electionTimeout()
		}
	}
	d.awaited, d.cued = s.cue, false
	came := w.await(limit, func() bool { return d.cued || d.rival != 0 || s.cue == onSettled && d.isSettled() })
	d.awaited = atOnce
	if s.cue >= onSettled {
		d.derailed = !came
	}
	if !d.cued {
		return ""
	}
	return fmt.Sprintf("replica %d %s: ", d.actor, cueWords[s.cue])
}

func (d *director) isSettled() bool {
	return d.leader != 0 && d.world.replicas[d.leader].isReady()
}

func (d *director) show(c cue, actor uint64) {
	// One turn may send several snapshots, in the order of a map.
	if c == d.awaited && (!d.cued || c == onSnapshot && actor < d.actor) {
		d.cued, d.actor = true, actor
	}
}

// turned derives the cues from a turn. known was the group's commit index before it.
func (d *director) turned(r *replica, before *replicaio.State, known uint64) {
	now := &r.state
	switch {
	case now.Term > d.newestTerm:
		d.newestTerm, d.electors = now.Term, 0
		if now.Term > 1 {
			d.show(onCampaign, r.id)
		}
	case now.Term == before.Term && now.Vote == before.Vote:
	case now.Role != consensus.Follower:
		d.show(onCampaign, r.id)
	case now.Term == d.newestTerm:
		d.electors |= setOf(r.id)
	}
	if d.electors.has(r.id) && now.Reported.Term > before.Reported.Term {
		d.show(onVote, r.id)
	}
	if isElected(before, now) {
		if now.Term > d.leaderTerm && r.id != d.leader {
			d.former, d.leader = d.leader, r.id
		}
		d.leaderTerm, d.favored = max(d.leaderTerm, now.Term), 0
		d.show(onElected, r.id)
	}
	leads := now.Role == consensus.Leader
	for c, shown := range [...]bool{
		onReady:       r.isReady() && before.Reported != now.Reported,
		onAppend:      !leads && now.Last > before.Last,
		onReplace:     now.Durable < before.Durable,
		onCommit:      d.world.checker.commitIndex() > known,
		onReconfigure: leads && now.ConfigIndex > before.ConfigIndex,
		onResign:      !leads && before.Role == consensus.Leader,
	} {
		if shown {
			d.show(cue(c), r.id)
		}
	}
	if d.world.checker.commitIndex() > known && d.world.settings.get(ambushes) > 0 && !d.ambushed {
		d.rival = d.findRival()
	}
}

// findRival returns a voter that lacks the last committed entry, although no log of some quorum is newer than its own.
// That is harmless if the algorithm elects by other criteria, so it is a reason to attack and not a failure.
func (d *director) findRival() uint64 {
	w := d.world
	e := w.checker.committed[len(w.checker.committed)-1]
	for id := range (e.voters[1] &^ w.checker.holders(e.Entry)).all() {
		end := w.replicas[id].store.disk.end()
		if w.where(func(r *replica) bool { return !end.before(r.store.disk.end()) }).isMajorityOf(e.voters[1]) {
			return id
		}
	}
	return 0
}

// ambush interrupts the schedule, once per run, and tries to have the rival elected.
func (d *director) ambush() {
	w, rival := d.world, setOf(d.rival)
	d.rival, d.ambushed, d.derailed = 0, true, false
	w.network.heal()
	w.network.delay(0)
	w.trace.step(w.now, fmt.Sprintf("entry %d has just been committed: heal the network, %s, and %s", w.checker.commitIndex(),
		d.act(step{action: restart}, w.everyone), d.act(step{action: favor}, rival)))
	d.await(step{cue: onElected})
}

// restrains reports whether a replica is kept from starting an election: it loses what it sends in a tick, and misses
// its ticks while it has no leader.
func (d *director) restrains(r *replica) bool {
	return d.favored != 0 && !d.favored.has(r.id) && d.world.now < d.favoredUntil && r.state.Role != consensus.Leader
}

// members returns the voters and all members, as the newest leader knows them.
func (d *director) members() (voters, all set) {
	state := &d.world.replicas[max(d.leader, 1)].state
	for _, m := range state.Members {
		all |= setOf(m.ReplicaID)
	}
	return setOf(state.Voters...), all
}

func (d *director) resolve(t target, choice uint8) set {
	w, leader := d.world, setOf(d.leader)
	voters, all := d.members()
	var found set
	switch t {
	case theActor:
		found = setOf(d.actor)
	case theLeader:
		found = leader
	case theFormerLeader:
		found = setOf(d.former)
	case theLaggard:
		for id := range (voters &^ leader).all() {
			if found == 0 || w.replicas[id].store.disk.end().before(w.replicas[found.first()].store.disk.end()) {
				found = setOf(id)
			}
		}
	case theElectors:
		found = d.electors &^ leader
	case aMinority:
		for found = leader | all&^voters; (found & voters).len() < voters.len()/2; {
			found |= (voters &^ found).pick(choice)
		}
	case theOthers:
		found = w.everyone &^ leader
	case allReplicas:
		found = w.everyone
	}
	if found == 0 {
		return (voters &^ leader).pick(choice)
	}
	return found
}
