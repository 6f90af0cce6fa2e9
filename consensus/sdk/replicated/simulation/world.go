package simulation

import (
	"fmt"
	"log/slog"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/logstore"
)

// maxEvents ends a run whose replicas flood each other. An ordinary run has a few thousand.
const maxEvents = 300_000

// world is one run of a schedule.
type world struct {
	clock
	subject  *subject
	schedule schedule
	settings settings // those of the schedule, until the faults end

	replicas [maxID + 1]*replica // by id
	everyone set
	running  uint64 // the replica that took the last turn
	network  network
	host     host
	director director
	checker  checker
	trace    *trace

	events  int
	failure *failure
}

// run returns the world at the end of a schedule, or at its first failure. The trace is emptied and filled.
func (s *subject) run(plan schedule, t *trace) *world {
	t.reset()
	w := &world{subject: s, schedule: plan, settings: plan.settings, trace: t}
	w.network.world, w.director.world, w.checker.world = w, w, w
	w.host = host{world: w, dice: newDice(plan.seed, eventHost, 0)}
	for n := range w.network.links {
		w.network.links[n].dice = newDice(plan.seed, eventArrival, uint8(n))
	}
	w.play()
	for id := range w.where((*replica).isUp).all() {
		w.replicas[id].process.Close()
	}
	return w
}

func (w *world) play() {
	defer func() {
		if p := recover(); p != nil {
			w.panicked(p)
		}
	}()
	if !w.subject.offers(consensus.CapLearners) {
		w.settings[learners] = 0
	}
	spec := consensus.GroupSpec{ID: group, Mode: consensus.OpenBootstrap}
	for id := range uint64(w.settings.get(voters) + w.settings.get(learners)) {
		m := member(id + 1)
		if id >= uint64(w.settings.get(voters)) {
			m.Role = consensus.LearnerMember
		}
		spec.Members = append(spec.Members, m)
	}
	for _, m := range spec.Members {
		w.create(m.ReplicaID, spec)
	}
	w.add(event{at: heartbeat, kind: eventHost})
	w.director.perform(w.schedule.steps)
	w.calm()
}

func member(id uint64) consensus.Member {
	return consensus.Member{ReplicaID: id, Address: "simulated", Role: consensus.Voter}
}

// create adds a replica, which boots with the next events.
func (w *world) create(id uint64, spec consensus.GroupSpec) {
	r := &replica{world: w, id: id, dice: newDice(w.schedule.seed, eventBoot, uint8(id))}
	r.store = store{owner: r, dice: newDice(w.schedule.seed, eventWritten, uint8(id))}
	first, err := w.subject.backend.FirstWrite(id, spec)
	if err != nil {
		panic(err) // spec is ours
	}
	w.replicas[id], w.everyone = r, w.everyone|setOf(id)
	r.store.write(logstore.Task{Entries: first.Entries, State: first.State, Sync: true})
	r.after(0, eventBoot)
}

func (w *world) electionTimeout() time.Duration {
	return time.Duration(w.settings.get(electionTicks)) * heartbeat
}

// await handles events until done reports true, for at most limit. It returns false after a failure.
func (w *world) await(limit time.Duration, done func() bool) bool {
	for deadline := w.now + limit; w.failure == nil; {
		if done() {
			return true
		}
		e, ok := w.next(deadline)
		if !ok {
			break
		}
		w.events++
		switch {
		case w.events > maxEvents:
			w.fail(ruleBounded, 0, "The replicas have caused %d events in %s. They probably answer each other's messages endlessly.", maxEvents, seconds(w.now))
		case e.kind == eventArrival:
			w.network.arrive(e.subject)
		case e.kind == eventRelease:
			w.network.release(e.subject)
		case e.kind == eventHost:
			w.host.tick()
		default:
			w.replicas[e.subject].handle(e)
		}
	}
	return false
}

func (w *world) pass(d time.Duration) { w.await(d, func() bool { return false }) }

// where returns the replicas for which a condition holds.
func (w *world) where(holds func(*replica) bool) (s set) {
	for id := range w.everyone.all() {
		if holds(w.replicas[id]) {
			s |= setOf(id)
		}
	}
	return s
}

// fail ends the run. Only its first failure counts. index is the entry that matters, or 0.
func (w *world) fail(broken rule, index uint64, format string, args ...any) {
	if w.failure == nil {
		w.failure = &failure{rule: broken, at: w.now, index: index, what: fmt.Sprintf(format, args...)}
	}
}

// logger returns the algorithm's logger, which shows simulated time.
func (w *world) logger(id uint64) *slog.Logger {
	if w.subject.log == nil {
		return slog.New(slog.DiscardHandler)
	}
	return slog.New(slog.NewTextHandler(w.subject.log, &slog.HandlerOptions{
		Level: slog.LevelDebug,
		ReplaceAttr: func(groups []string, a slog.Attr) slog.Attr {
			if a.Key == slog.TimeKey && len(groups) == 0 {
				a.Value = slog.StringValue(seconds(w.now))
			}
			return a
		},
	})).With("replica", id)
}

func seconds(d time.Duration) string { return fmt.Sprintf("%.3fs", d.Seconds()) }
