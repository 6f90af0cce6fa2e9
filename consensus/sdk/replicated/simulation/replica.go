package simulation

import (
	"math/rand/v2"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/logstore"
	"github.com/quorate/quorate/consensus/sdk/replicated/internal/replicaio"
)

const group consensus.GroupID = 1

// replica is a simulated machine, which decides when its process takes a turn.
type replica struct {
	world     *world
	id        uint64
	dice      dice
	store     store
	transport transport

	process replicaio.Replica // nil while it is down
	life    uint32            // counts the crashes
	state   replicaio.State   // after the last turn

	busyUntil time.Duration
	wakeIsDue bool
	tickIsDue bool
}

func (r *replica) after(d time.Duration, kind eventKind) {
	r.world.add(event{at: r.world.now + d, kind: kind, subject: uint8(r.id), life: r.life})
}

func (r *replica) isUp() bool { return r.process != nil }

func (r *replica) isReady() bool { return r.isUp() && r.state.Reported.Role == consensus.LeaderReady }

func (r *replica) boot() {
	if r.isUp() {
		return
	}
	w := r.world
	batchBytes := 1 << 20
	if n := w.settings.get(messageEntries); n > 0 { // as if the proposals were large
		batchBytes = n * (proposalBytes + entryOverhead)
	}
	r.transport, w.running = transport{owner: r}, r.id
	process, err := w.subject.backend.StartStepped(replicaio.Machine{
		ID: r.id, Group: group, ElectionTicks: w.settings.get(electionTicks), BatchBytes: batchBytes,
		Options: w.subject.options, Rand: rand.New(&r.dice.source), Logger: w.logger(r.id),
		Log: &r.store.disk, Store: &r.store, Link: &r.transport, SendSnapshot: r.transport.sendSnapshot,
	})
	if err != nil {
		w.fail(ruleCrash, 0, "Replica %d cannot start: %v.", r.id, err)
		return
	}
	r.process = process
	r.state = replicaio.State{Term: r.store.disk.state.Term, Vote: r.store.disk.state.Vote, Last: r.store.disk.last(), Committed: r.store.disk.mark.Index}
	w.trace.status(w.now, r)
	r.after(r.dice.upTo(heartbeat), eventTick)
	r.turn()
}

// crash ends the process, and starts another after some time.
func (r *replica) crash(downtime time.Duration) {
	if !r.isUp() {
		return
	}
	r.process.Close()
	r.store.crash()
	r.process, r.busyUntil, r.wakeIsDue, r.tickIsDue = nil, 0, false, false
	r.life++
	r.world.trace.status(r.world.now, r)
	r.after(downtime, eventBoot)
}

func (r *replica) handle(e event) {
	if e.life != r.life {
		return
	}
	switch e.kind {
	case eventBoot:
		r.boot()
	case eventWritten:
		r.store.written()
		r.run()
	case eventWake:
		r.wakeIsDue = false
		r.run()
	case eventTick:
		r.after(heartbeat, eventTick)
		if !r.world.director.restrains(r) || r.state.Leader != consensus.NoLeader {
			r.tickIsDue = true
			r.run()
		}
	}
}

func (r *replica) receive(p packet) {
	w := r.world
	w.trace.arrived(w.now, p, r.isUp())
	if !r.isUp() {
		return
	}
	var err error
	switch p.kind {
	case packetMessage:
		r.transport.accept(p.from)
		w.checker.heard(r.id, p.from)
		err = r.process.Receive(p.from, p.data)
	case packetSnapshot:
		in := &logstore.Received{Index: p.mark.Index, Term: p.mark.Term}
		if in.Meta, err = logstore.ParseMeta(*p.mark); err == nil && in.Index > r.store.delivered {
			err = r.process.ReceiveSnapshot(p.number, in)
		}
	case packetGone:
		r.process.Gone(p.from)
	case packetRemoved:
		r.process.Removed(p.from, p.number)
	}
	if err != nil {
		w.fail(ruleCrash, 0, "Replica %d cannot decode what replica %d has sent: %v.", r.id, p.from, err)
		return
	}
	r.run()
}

// wake schedules a turn. Unlike run, it may be called during one.
func (r *replica) wake() {
	if !r.wakeIsDue {
		r.wakeIsDue = true
		r.after(max(r.busyUntil-r.world.now, 0), eventWake)
	}
}

// run takes a turn now, unless the process is busy or paused. Its inputs then gather into one batch.
func (r *replica) run() {
	if r.world.now < r.busyUntil {
		r.wake()
	} else {
		r.turn()
	}
}

func (r *replica) turn() {
	w, before, ticked := r.world, r.state, r.tickIsDue
	w.running, r.tickIsDue = r.id, false
	r.transport.sends, r.transport.muted = 0, ticked && w.director.restrains(r)
	again := r.process.Turn(ticked)
	r.state = r.process.State()
	if now := &r.state; before.Term != now.Term || before.Vote != now.Vote || before.Role != now.Role || before.Last != now.Last || before.Committed != now.Committed {
		w.trace.status(w.now, r)
	}

	known := w.checker.commitIndex()
	w.checker.turned(r, &before, ticked)
	w.director.turned(r, &before, known)
	w.host.turned(r, &before)
	if r.dice.chance(w.settings.get(busyPercent)) {
		r.busyUntil = w.now + r.dice.upTo(heartbeat/2)
	}
	if again {
		r.wake()
	}
}
