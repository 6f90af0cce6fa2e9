package simulation

import (
	"fmt"

	"github.com/quorate/quorate/consensus"
)

// progressTimeouts is how many election timeouts a group gets to recover. It is generous, because split votes can recur.
const progressTimeouts = 60

// calm ends all faults and demands progress. Some runs then try the disturbances that a leader must survive.
func (w *world) calm() {
	if w.failure != nil {
		return
	}
	w.trace.step(w.now, "end all faults")
	for _, which := range []setting{networkMillis, diskMillis, lossPercent, latePercent, busyPercent, loadPercent, ambushes} {
		w.settings[which] = 0
	}
	w.network.heal()
	w.network.delay(0)
	w.director.favored = 0
	for id := range w.everyone.all() {
		r := w.replicas[id]
		r.busyUntil, r.store.stalledUntil = 0, 0
		r.after(0, eventBoot)
	}
	w.demandProgress()
	if w.settings.get(trials) == 0 {
		return
	}
	w.pass(cueTimeouts * w.electionTimeout()) // for late messages, and a transfer that is still pending
	w.demandProgress()
	for _, trial := range []func(leader, follower *replica){w.tryCutFollower, w.trySlowDisks, w.tryTransfer} {
		if voters, _ := w.director.members(); w.failure == nil && voters.len() >= 3 {
			follower := (voters &^ setOf(w.director.leader)).pick(uint8(w.schedule.seed))
			trial(w.replicas[w.director.leader], w.replicas[follower.first()])
		}
	}
}

func (w *world) demandProgress() {
	var missing string
	for deadline := w.now + progressTimeouts*w.electionTimeout(); w.now < deadline && w.failure == nil; {
		if missing = w.tryProgress(); missing == "" {
			return
		}
		w.pass(heartbeat)
	}
	w.fail(ruleProgress, 0, "After %d election timeouts without a fault, %s. (Simulated time passes only in calls of Tick, not on the clock.)", progressTimeouts, missing)
}

// tryProgress writes and reads once, and returns what did not happen.
func (w *world) tryProgress() (missing string) {
	d, limit := &w.director, cueTimeouts*w.electionTimeout()
	if !w.await(limit, d.isSettled) {
		return "no leader is ready"
	}
	leader := w.replicas[d.leader]
	term, acknowledged, reads := leader.state.Term, w.host.acknowledged, w.host.reads
	w.host.propose(leader)
	if !w.await(limit, func() bool { return w.host.acknowledged > acknowledged }) {
		return fmt.Sprintf("replica %d does not commit a proposal", leader.id)
	}
	w.host.read(leader)
	if !w.await(limit, func() bool { return w.host.reads > reads }) {
		return fmt.Sprintf("replica %d does not answer a read", leader.id)
	}
	var behind set
	if !w.await(limit, func() bool {
		_, members := d.members()
		behind = members & w.where(func(r *replica) bool {
			return r.store.delivered < w.host.acknowledged || r.state.Reported.Leader != leader.id || r.state.Reported.Term != term
		})
		return behind == 0
	}) {
		return fmt.Sprintf("the leader of term %d and its entry %d are not reported by %s", term, w.host.acknowledged, behind)
	}
	return ""
}

// keepsLeading lets time pass, and fails unless a leader is still ready in its term.
func (w *world) keepsLeading(leader *replica, timeouts int, otherwise rule) {
	before := leader.state.Reported
	for range timeouts {
		if w.await(w.electionTimeout(), func() bool { return leader.state.Reported != before }) {
			w.fail(otherwise, 0, "Replica %d no longer leads term %d.", leader.id, before.Term)
		}
	}
}

func (w *world) tryCutFollower(leader, follower *replica) {
	if w.subject.offers(consensus.CapPreVote) {
		w.trace.step(w.now, w.director.act(step{action: cut}, setOf(follower.id)))
		w.keepsLeading(leader, 3, ruleUndisturbed)
		if w.failure == nil {
			w.trace.step(w.now, w.director.act(step{action: heal}, w.everyone))
			w.keepsLeading(leader, 2, ruleUndisturbed)
		}
	}
}

func (w *world) trySlowDisks(leader, _ *replica) {
	w.trace.step(w.now, "make proposals while each write takes more than half an election timeout")
	for range 3 {
		for id := range w.everyone.all() {
			w.replicas[id].store.stalledUntil = w.now + w.electionTimeout()*3/4
		}
		w.host.propose(leader)
		w.keepsLeading(leader, 1, ruleSlowDisk)
	}
}

func (w *world) tryTransfer(leader, follower *replica) {
	if !w.subject.offers(consensus.CapLeaderTransfer) {
		return
	}
	w.demandProgress()
	w.trace.step(w.now, w.director.act(step{action: transfer}, setOf(follower.id)))
	if !w.await(2*w.electionTimeout(), follower.isReady) {
		w.fail(ruleTransfer, 0, "Two election timeouts after replica %d was asked to hand over, replica %d is not a ready leader.", leader.id, follower.id)
	}
}
