package replicated

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/replicated/internal/replicaio"
)

// loop owns a group's algorithm, log and members. Other goroutines reach it through its inbox, and read its view.
type loop struct {
	algorithm     events
	electionTicks int
	log           *Log
	members       *Members
	role          role
	spentTerm     uint64 // this replica cannot lead in this term or an earlier one
	appended      appended
	reads         reads

	inbox        *inbox
	outbox       outbox
	sendSnapshot func(to, term uint64)
	store        replicaio.Store
	view         *view
	logger       *slog.Logger
}

// farewellTimeouts is for how many election timeouts a leader keeps sending to a removed member.
const farewellTimeouts = 20

// run takes turns until ctx ends. It returns an exit code and its cause if the process cannot continue.
func (l *loop) run(ctx context.Context, heartbeat time.Duration) (code int, why error) {
	defer func() {
		p := recover()
		if err, ok := p.(error); ok && errors.Is(err, consensus.ErrStorageFailed) {
			code, why = consensus.ExitStorage, err
		} else if failure, ok := p.(*Failure); ok {
			code, why = consensus.ExitBug, failure
		} else if p != nil {
			code, why = consensus.ExitBug, fmt.Errorf("%v\n%s", p, debug.Stack())
		}
	}()
	ticker := time.NewTicker(heartbeat)
	defer ticker.Stop()
	for ticked := false; ; {
		l.turn(ticked)
		select {
		case <-ticker.C:
			ticked = true
		case <-l.inbox.wake:
			ticked = false
		case <-ctx.Done():
			l.stop()
			return consensus.ExitOK, nil
		}
	}
}

// turn handles messages before the tick, so that a process that was suspended hears from its leader before it times out.
func (l *loop) turn(ticked bool) {
	calls, proposals := l.inbox.take(false)
	for _, call := range calls {
		call(l)
	}
	for _, p := range proposals {
		l.propose(p)
	}
	if ticked {
		l.reads.round++
		l.role.tick()
		l.members.tick()
		l.algorithm.Tick()
	}
	l.connect()
	l.algorithm.Advance()
	reconfigured := l.deliver()
	l.write(reconfigured) // a restarted replica should know that it was removed
	if l.log.termIsDurable() {
		l.outbox.release()
	}
	l.publish(ticked)
}

// connect passes changed members on to the transport and the host.
func (l *loop) connect() {
	if l.members.changed {
		l.members.changed = false
		l.outbox.link.SetMembers(l.members.addresses())
		info, _ := l.log.stored.Info(l.log.group)
		l.members.compacted(min(info.Mark.Index, l.log.deliverable()))
		l.view.members.Store(&memberView{l.members.membership(), l.members.history})
	}
}

// deliver releases what is committed and durable, and reports whether that includes a new configuration.
func (l *loop) deliver() (reconfigured bool) {
	index := l.log.deliverable()
	if reconfigured = l.members.settle(index, farewellTimeouts*l.electionTicks); reconfigured {
		l.inbox.poke() // the algorithm may have to step down
	}
	l.connect() // the host may save a snapshot as soon as it can read
	l.store.Deliver(index)
	l.appended.commit(index)
	return reconfigured
}

func (l *loop) write(withCommit bool) {
	if t, ok := l.log.task(withCommit); ok {
		t.Done = func() { l.inbox.call(func(l *loop) { l.log.written() }) }
		l.store.Submit(t)
	}
}

// stop answers all open requests. It still runs the last calls, because each has to release something.
func (l *loop) stop() {
	l.abandon(consensus.ErrShuttingDown)
	l.role = role{}
	l.view.setLeadership(consensus.Leadership{Term: l.view.term()}, l.logger)
	calls, proposals := l.inbox.take(true)
	l.closeAlgorithm()
	l.algorithm = nil
	for _, call := range calls {
		call(l)
	}
	for _, p := range proposals {
		p.done(consensus.Result{Outcome: consensus.Rejected, Err: consensus.ErrShuttingDown})
	}
}

func (l *loop) closeAlgorithm() {
	if a, ok := l.algorithm.(interface{ Close() }); ok {
		a.Close()
	}
}

func (l *loop) stopped() bool { return l.algorithm == nil }
