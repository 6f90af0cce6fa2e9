package controller

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/grayfailure"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/sleep"
)

const (
	// freeAttempts is how often a controller steps down on a suspicion before it begins to rest in between.
	freeAttempts = 2
	// maxRestDoublings bounds that rest: by default to about six minutes.
	maxRestDoublings = 8
	// forgetAfter is how many sessions beyond its rest a controller remembers its attempts: by default a minute.
	forgetAfter = 40
	// settlingSessions is how long a new leader and its voters may take to connect, in sessions: by default 15 s. That
	// outlasts two timeouts of a name server.
	settlingSessions = 10
)

// Seat is the part of a consensus.Client with which a leader steps down. During a switch, it may belong to a backend that
// the controller does not use yet.
type Seat interface {
	LeaderFor(consensus.GroupID) (consensus.Leadership, <-chan struct{})
	TransferLeadership(ctx context.Context, g consensus.GroupID, to uint64) error
}

// stepDownInput holds the facts that decide whether the leader of the metadata log steps down.
type stepDownInput struct {
	// ill is the cause, if witnesses show that this broker is at fault.
	ill string
	// replaceable reports that a successor can win without this broker, whose vote may come too late.
	replaceable bool
	// suspicious allows stepping down without witnesses. If every broker is cut off, one of them must stay in the end.
	suspicious bool
	others     []voter
}

// voter is another voter of the metadata log.
type voter struct {
	consensus.Member
	well   bool // it is shown to work, and is not sidelined
	silent bool // it sends no heartbeats or its link is down, although its process is not known to be gone
}

// A stepDown is a decision to hand over the leadership of the metadata log.
type stepDown struct {
	why        string
	successors []consensus.Member
	// force allows a restart of the plugin, because the other voters can elect a leader without this one.
	force bool
	// unwitnessed reports that the only evidence is the silence of other voters.
	unwitnessed bool
}

// decide returns a stepDown if another voter would do better, and can win.
// A backend that still leads has a quorum, so if a majority of the voters seems silent, the fault is more likely here.
func (s stepDownInput) decide() (d stepDown, leave bool) {
	var well []consensus.Member
	for _, v := range s.others {
		if v.well {
			well = append(well, v.Member)
		}
	}
	silent, most := s.silent()
	switch {
	case s.ill != "" && len(well) > 0 && s.replaceable:
		return stepDown{why: s.ill, successors: well, force: true}, true
	case s.suspicious && most:
		return stepDown{why: "most voters are out of its reach", successors: silent, force: true, unwitnessed: true}, true
	}
	return stepDown{}, false
}

// silent returns the silent voters, and whether they are a majority.
func (s stepDownInput) silent() (silent []consensus.Member, most bool) {
	for _, v := range s.others {
		if v.silent {
			silent = append(silent, v.Member)
		}
	}
	return silent, len(silent) >= metadata.Majority(len(s.others)+1)
}

// A tenure is one leadership of this replica. A majority has just voted for a new leader, so silent voters may only be
// slow to connect. A restart of the plugin would then remove the only leader that they can have.
type tenure struct {
	term    uint64
	elected time.Time
	settled bool // most voters have been in reach, or have had the time to connect
	offers  int  // of the leadership, before it was settled
}

func (t *tenure) observe(s stepDownInput, session time.Duration, now time.Time) {
	_, mostAreSilent := s.silent()
	age := now.Sub(t.elected)
	reached := age >= 2*session && !mostAreSilent // silence takes a session to show
	t.settled = t.settled || reached || age >= settlingSessions*session
}

// stepDownHistory remembers this controller's attempts to step down.
type stepDownHistory struct {
	mu       sync.Mutex
	attempts int
	last     time.Time // when the last one ended
	failedIn uint64    // the term in which the last one failed
}

// rest returns the pause that follows the attempts so far. The caller holds mu.
func (h *stepDownHistory) rest(session time.Duration) time.Duration {
	if h.attempts < freeAttempts {
		return 0
	}
	return session << min(h.attempts-freeAttempts+1, maxRestDoublings)
}

func (h *stepDownHistory) state(term uint64, session time.Duration, now time.Time) (attempts int, rested, failed bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.attempts, now.Sub(h.last) >= h.rest(session), h.failedIn == term
}

func (h *stepDownHistory) note(term uint64, failed bool, session time.Duration, now time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if now.Sub(h.last) > h.rest(session)+forgetAfter*session {
		h.attempts = 0
	}
	h.attempts, h.last = h.attempts+1, now
	if failed {
		h.failedIn = term
	}
}

// stepDownInput gathers the facts. A voter is silent after patience without a heartbeat.
func (c *Controller) stepDownInput(rested bool, patience time.Duration, now time.Time) stepDownInput {
	img, verdict, t := c.images.Current(), c.cfg.Oversight.Verdict(), c.active.Load()
	s := stepDownInput{suspicious: rested || t != nil && t.beganOut && !c.failedIn(t.number)}
	if f, ill := verdict.Ill(c.cfg.BrokerID); ill {
		s.ill = f.Cause
	} else if self, ok := img.Broker(c.cfg.BrokerID); ok && !verdict.Well[self.ID] {
		s.ill = self.Sidelined
	}
	s.ill = cmp.Or(s.ill, verdict.Stall)
	voters := c.cfg.Oversight.Voters()
	// Heartbeats show a loss of power a little sooner than the links do.
	missing := func(id int32) bool {
		return isUnfenced(img, id) && !verdict.Gone[id] && t != nil && t.live.unexplained(id, now) >= patience
	}
	for _, m := range voters {
		id := m.BrokerID
		if id == c.cfg.BrokerID {
			continue
		}
		v := voter{Member: m, well: verdict.Well[id] && !isOut(img, id), silent: verdict.Cut[id] || missing(id)}
		b, registered := img.Broker(id)
		awaitsEntry := !registered || (b.Fenced && b.Sidelined == "")
		if awaitsEntry && verdict.Idle[id] { // it may be waiting for this very controller
			v.well = true
		}
		s.others = append(s.others, v)
	}
	s.replaceable = verdict.SuccessorCanWin(grayfailure.Election{
		Leader: c.cfg.BrokerID, Voters: brokerIDs(voters), Unfit: true,
		Up: func(id int32) bool { return isUnfenced(img, id) && (verdict.Well[id] || !missing(id)) },
	})
	return s
}

func brokerIDs(members []consensus.Member) (ids []int32) {
	for _, m := range members {
		ids = append(ids, m.BrokerID)
	}
	return ids
}

func isUnfenced(img *metadata.Image, id int32) bool {
	b, ok := img.Broker(id)
	return ok && !b.Fenced
}

func (c *Controller) failedIn(term uint64) bool {
	_, _, failed := c.stepDownHistory.state(term, c.cfg.SessionTimeout, time.Now())
	return failed
}

// isOut reports whether a broker is registered, but fenced or sidelined.
func isOut(img *metadata.Image, id int32) bool {
	b, ok := img.Broker(id)
	return ok && (b.Fenced || b.Sidelined != "")
}

// steppingDown reports whether the controller is about to step down. Sessions do not expire at the same instant, so it
// counts a voter as silent early. A controller that has failed to step down carries on as best it can.
func (c *Controller) steppingDown(term uint64, now time.Time) bool {
	if c.cfg.Oversight == nil {
		return false
	}
	_, rested, failed := c.stepDownHistory.state(term, c.cfg.SessionTimeout, now)
	_, leave := c.stepDownInput(rested, c.cfg.SessionTimeout/2, now).decide()
	return leave && !failed
}

// stepDownIfUnfit ends each leadership of this replica that another would fill better, until ctx ends. It does not
// depend on the term's goroutine or on the loader, either of which may be what is stuck.
func (c *Controller) stepDownIfUnfit(ctx context.Context) {
	session := c.cfg.SessionTimeout
	var present tenure
	var began, last time.Time // since when it has led without a pause, and the last iteration
	for ctx.Err() == nil {
		lead, changed := c.cfg.Oversight.Seat.LeaderFor(consensus.Metadata)
		if !leads(lead) {
			select {
			case <-changed:
			case <-ctx.Done():
			}
			continue
		}
		now := time.Now()
		if lead.Term != present.term {
			present, began = tenure{term: lead.Term, elected: now}, now
		}
		if now.Sub(last) > c.cfg.HeartbeatInterval+session/2 {
			began = now
		}
		last = now
		attempts, rested, _ := c.stepDownHistory.state(lead.Term, session, now)
		s := c.stepDownInput(rested, session, now)
		present.observe(s, session, now)
		// Links may still show the outage that ended with this election, or a pause of this process.
		s.suspicious = s.suspicious && now.Sub(began) >= session
		// Two voters may each believe that the other is better. They must not pass the leadership to and fro without a pause.
		d, leave := s.decide()
		switch due := leave && (rested || now.Sub(began) >= session); {
		case !due:
		case present.settled || !d.unwitnessed:
			left := c.stepDown(ctx, lead.Term, d, d.successors[attempts%len(d.successors)])
			c.stepDownHistory.note(lead.Term, !left, session, time.Now())
			sleep.OrSignal(ctx, session, changed)
		case present.offers < len(d.successors):
			// A failure is not noted, because the controller would then carry on, and fence the silent voters.
			d.force = false
			if c.stepDown(ctx, lead.Term, d, d.successors[(attempts+present.offers)%len(d.successors)]) {
				c.stepDownHistory.note(lead.Term, false, session, time.Now())
			}
			present.offers++
			sleep.OrSignal(ctx, session, changed)
		}
		sleep.OrSignal(ctx, c.cfg.HeartbeatInterval, changed)
	}
}

// Vacate keeps this replica from leading the metadata log until ctx ends. It is for a broker whose controller has
// stopped, but whose plugin runs until the logs are closed. It does nothing if they close in time.
func (c *Controller) Vacate(ctx context.Context) {
	o := c.cfg.Oversight
	for sleep.For(ctx, o.Probation); ctx.Err() == nil; sleep.For(ctx, c.cfg.SessionTimeout) {
		if lead, _ := o.Seat.LeaderFor(consensus.Metadata); leads(lead) && len(o.Voters()) > 1 {
			d := stepDown{why: "its broker takes long to stop", force: len(o.Voters()) > 2}
			c.stepDown(ctx, lead.Term, d, consensus.Member{ReplicaID: consensus.NoLeader, BrokerID: metadata.NoLeader})
		}
	}
}

func leads(l consensus.Leadership) bool {
	return l.Role == consensus.Leader || l.Role == consensus.LeaderReady
}

// stepDown reports whether the leadership in term has ended.
func (c *Controller) stepDown(ctx context.Context, term uint64, d stepDown, to consensus.Member) bool {
	c.log.Warn("controller is stepping down", "term", term, "successor", to.BrokerID, "reason", d.why)
	transfer, cancel := context.WithTimeout(ctx, c.cfg.SessionTimeout*2/3)
	err := c.cfg.Oversight.Seat.TransferLeadership(transfer, consensus.Metadata, to.ReplicaID)
	cancel()
	if c.awaitEnd(ctx, term, 0) || err == nil && c.awaitEnd(ctx, term, c.cfg.SessionTimeout) {
		return true
	}
	restart := c.cfg.Oversight.Restart
	if d.force && restart != nil && restart(fmt.Errorf("it did not hand over the metadata log, although %s", d.why)) && c.awaitEnd(ctx, term, c.cfg.SessionTimeout) {
		return true
	}
	c.log.Warn("controller could not step down", "term", term, "error", err)
	return false
}

// awaitEnd waits at most d for the leadership in term, or ctx, to end, and reports whether it has.
func (c *Controller) awaitEnd(ctx context.Context, term uint64, d time.Duration) bool {
	for deadline := time.Now().Add(d); ; {
		lead, changed := c.cfg.Oversight.Seat.LeaderFor(consensus.Metadata)
		if ctx.Err() != nil || !leads(lead) || lead.Term != term {
			return true
		}
		if !time.Now().Before(deadline) {
			return false
		}
		sleep.OrSignal(ctx, time.Until(deadline), changed)
	}
}
