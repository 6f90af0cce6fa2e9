package conformance

import (
	"fmt"
	"maps"
	"sync"

	"github.com/quorate/quorate/consensus"
)

// maxFindings is how many findings a case keeps per rule; more would add nothing.
const maxFindings = 5

// Finding is one violation of a rule.
type Finding struct {
	Rule string `json:"rule"`
	What string `json:"what"`
}

// checks verifies the invariants of one case across all replicas and restarts. Every mini-host reports all its
// observations to it.
type checks struct {
	report   func(Finding)
	timeline *timeline // may be nil

	mu        sync.Mutex
	found     map[string]int              // rule to number of violations
	chains    map[uint64]link             // index to the log's digest at that index
	leaders   map[uint64]life             // term to its leader
	terms     map[uint64]uint64           // replica to its highest term
	begun     map[uint64]bool             // the terms that any replica has reported
	firsts    map[uint64]uint64           // term to the first index seen in it
	ready     map[uint64]uint64           // term to the ReadyIndex that was reported
	committed map[string]uint64           // command to the index that it was committed at
	highest   uint64                      // highest index in committed
	largest   int                         // size of the largest COMMITTED command, in bytes
	reached   map[uint64]uint64           // term to the highest index that was COMMITTED by its leader
	rejected  map[string]consensus.Result // commands that must never be delivered
	delivered map[string]uint64           // command to index
	through   map[string]ask              // command to the replica it was proposed to
	diverged  map[life]bool               // replicas that have delivered uncommitted entries
	order     map[uint64]uint64           // term to the last admitted sequence, in the longest log
	orderedTo uint64
	logs      deliveredTerms
	leaving   map[uint64]bool // the replicas that were removed, or are about to be
	torn      uint64          // if not 0, the log lost its tail, so entries of higher terms may replace earlier ones
}

type life struct {
	replica uint64
	number  int
}

// link is an entry, the digest of the whole log up to it, and the replica that delivered it.
type link struct {
	term  uint64
	chain [32]byte
	by    life
}

// ask is a replica that was asked to append a command, and the expected term.
type ask struct {
	replica, term uint64
	size          int // command size in bytes
}

func newChecks(report func(Finding)) *checks {
	return &checks{
		report: report, found: map[string]int{}, chains: map[uint64]link{}, leaders: map[uint64]life{}, terms: map[uint64]uint64{},
		firsts: map[uint64]uint64{}, ready: map[uint64]uint64{}, committed: map[string]uint64{},
		rejected: map[string]consensus.Result{}, delivered: map[string]uint64{}, order: map[uint64]uint64{}, leaving: map[uint64]bool{}, through: map[string]ask{},
		reached: map[uint64]uint64{}, diverged: map[life]bool{}, begun: map[uint64]bool{}, logs: deliveredTerms{},
	}
}

// breaks reports a violation of a rule.
func (c *checks) breaks(rule, format string, args ...any) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.breaksLocked(rule, format, args...)
}

func (c *checks) breaksLocked(rule, format string, args ...any) {
	c.found[rule]++
	if c.found[rule] <= maxFindings {
		c.report(Finding{Rule: rule, What: fmt.Sprintf(format, args...)})
	}
}

func (c *checks) anyBroken() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.found) > 0
}

// hasDiverged reports whether a process has delivered an uncommitted entry in place of a committed one.
func (c *checks) hasDiverged(who life) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.diverged[who]
}

// term records a replica's term. Calls must be in the order of observation.
func (c *checks) term(who life, term uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if term < c.terms[who.replica] {
		c.breaksLocked("T1", "replica %d is in term %d after term %d", who.replica, term, c.terms[who.replica])
	}
	c.terms[who.replica] = max(c.terms[who.replica], term)
	c.begun[term] = true
}

// sawTerm records that an election for term has begun.
func (c *checks) sawTerm(term uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.begun[term] = true
}

// termOf returns the latest term observed on n.
func (c *checks) termOf(n *node) uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.terms[n.id]
}

// leaves marks a replica as removed.
func (c *checks) leaves(replica uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.leaving[replica] = true
}

// leadership records the leadership that a replica reports.
func (c *checks) leadership(who life, l consensus.Leadership) {
	c.sawTerm(l.Term)
	if l.Role == consensus.Removed {
		c.mu.Lock()
		defer c.mu.Unlock()
		if !c.leaving[who.replica] {
			c.breaksLocked("M3", "replica %d reports its removal, but was not removed", who.replica)
		}
		return
	}
	if l.Role != consensus.Leader && l.Role != consensus.LeaderReady {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if l.Leader != who.replica {
		c.breaksLocked("T2", "replica %d reports the role %s, but names %d as the leader", who.replica, l.Role, l.Leader)
	}
	switch before, ok := c.leaders[l.Term]; {
	case !ok:
		c.leaders[l.Term] = who
		c.timeline.note("replica %d leads in term %d", who.replica, l.Term)
	case before.replica != who.replica:
		c.breaksLocked("T2", "replicas %d and %d both lead in term %d", before.replica, who.replica, l.Term)
	case before.number != who.number:
		c.breaksLocked("T3", "replica %d leads in term %d again after a restart", who.replica, l.Term)
	}
	if l.Role == consensus.LeaderReady {
		c.ready[l.Term] = l.ReadyIndex
	}
}

// entry records an entry that a replica delivered, with the digest of its log.
func (c *checks) entry(who life, e consensus.Entry, chain [32]byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.torn != 0 && e.Term > c.torn || c.diverged[who] {
		return
	}
	c.logs.add(who, e.Index, e.Term)
	this := link{term: e.Term, chain: chain, by: who}
	if before, ok := c.chains[e.Index]; ok && (before.term != this.term || before.chain != this.chain) {
		c.differsLocked(e.Index, before, this)
		if c.diverged[who] {
			return
		}
	}
	c.chains[e.Index] = this
	if first, ok := c.firsts[e.Term]; !ok || e.Index < first {
		c.firsts[e.Term] = e.Index
	}
	if e.Internal {
		if len(e.Data) > 0 {
			c.breaksLocked("D2", "internal entry %d has data", e.Index)
		}
		return
	}
	env, err := consensus.ParseEnvelope(e.Data)
	if err != nil {
		c.breaksLocked("D3", "entry %d differs from the proposal: %v", e.Index, err)
		return
	}
	c.commandLocked(e, env)
}

// differsLocked reports two different entries at one index. If the older term COMMITTED nothing at or beyond that index,
// its entry should never have been delivered. If that happened even before the index was decided, it breaks D1 too.
func (c *checks) differsLocked(index uint64, before, this link) {
	table := ""
	if c.found["D3"] == 0 {
		table = "; the terms of the delivered entries are:\n" + c.logs.around(index, before.by)
	}
	if before.term == this.term {
		c.breaksLocked("D3", "the log of replica %d up to index %d differs from the one that replica %d had delivered%s", this.by.replica, index, before.by.replica, table)
		return
	}
	c.breaksLocked("D3", "replica %d delivered an entry of term %d at index %d, where replica %d had delivered one of term %d%s",
		this.by.replica, this.term, index, before.by.replica, before.term, table)
	stale := before
	if this.term < before.term {
		stale = this
	}
	if max(c.reached[stale.term], c.ready[stale.term]) >= index {
		return
	}
	c.diverged[stale.by] = true
	if stale == before {
		c.breaksLocked("D1", "replica %d delivered an entry of term %d at index %d before that index was committed", stale.by.replica, stale.term, index)
	}
}

func (c *checks) commandLocked(e consensus.Entry, env consensus.Envelope) {
	name := nameOf(string(env.Payload))
	if at, ok := c.delivered[name]; ok && at != e.Index {
		c.breaksLocked("P4", "%q was delivered twice, at indexes %d and %d", name, at, e.Index)
	}
	c.delivered[name] = e.Index
	if e.Index <= c.orderedTo {
		return
	}
	c.orderedTo = e.Index
	if env.ExpectedTerm != e.Term {
		// A backend that checks its term before it appends may lose that race; the gate voids the entry. But no other
		// replica may have appended it.
		if leader, known := c.leaders[e.Term]; known && leader.replica != c.through[name].replica {
			c.breaksLocked("P4", "%q was proposed to replica %d in term %d, and replica %d appended it in term %d",
				name, c.through[name].replica, env.ExpectedTerm, leader.replica, e.Term)
		}
		return
	}
	if last := c.order[e.Term]; env.Sequence <= last {
		c.breaksLocked("P2", "index %d of term %d holds sequence %d after %d", e.Index, e.Term, env.Sequence, last)
	}
	c.order[e.Term] = env.Sequence
}

// proposed records the replica that a command is about to be proposed to, and the term.
func (c *checks) proposed(command string, replica, term uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.through[nameOf(command)] = ask{replica, term, len(command)}
}

// result records the outcome of a proposal.
func (c *checks) result(command string, r consensus.Result) {
	c.mu.Lock()
	defer c.mu.Unlock()
	name := nameOf(command)
	switch r.Outcome {
	case consensus.Committed:
		c.committed[name] = r.Index
		c.highest = max(c.highest, r.Index)
		asked := c.through[name]
		c.reached[asked.term] = max(c.reached[asked.term], r.Index)
		c.largest = max(c.largest, asked.size)
	case consensus.Rejected:
		c.rejected[name] = r
		fallthrough
	default:
		if r.Err == nil {
			c.breaksLocked("P3", "a %s result has no error", r.Outcome)
		}
	}
}

// chain returns the digest of the log up to index, if a replica delivered it.
func (c *checks) chain(index uint64) ([32]byte, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	l, ok := c.chains[index]
	return l.chain, ok
}

// wasDelivered reports whether some replica delivered the command.
func (c *checks) wasDelivered(command string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	_, ok := c.delivered[nameOf(command)]
	return ok
}

// highestCommitted returns the highest index that a command was COMMITTED at.
func (c *checks) highestCommitted() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.highest
}

// largestCommitted returns the size of the largest command that was COMMITTED.
func (c *checks) largestCommitted() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.largest
}

// undelivered returns a command that was COMMITTED at an index up to last and is not
// in applied, or "".
func (c *checks) undelivered(applied map[string]uint64, last uint64) (name string, index uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for name, index := range c.committed {
		if _, ok := applied[name]; !ok && index <= last {
			return name, index
		}
	}
	return "", 0
}

// acknowledged returns a copy of the COMMITTED commands and their indexes.
func (c *checks) acknowledged() map[string]uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.committed)
}

// count returns how many commands were COMMITTED.
func (c *checks) count() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.committed)
}

// tear allows for a log that may have lost its tail, so that new terms may overwrite entries from earlier terms. The
// earlier terms are read from the entries. A term sampled from a replica's status may be seen late or never, and the
// next term's entries would then be reported as altering the log.
func (c *checks) tear() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.torn = 0
	for _, l := range c.chains {
		c.torn = max(c.torn, l.term)
	}
}

// elections returns how many terms had a leader, and how many were seen at all. Terms are counted and never subtracted,
// because a backend may number them in any steps.
func (c *checks) elections() (won, begun int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.leaders), len(c.begun)
}

// finish compares outcomes with what was delivered, once all replicas are down.
func (c *checks) finish() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for name, index := range c.committed {
		if at, ok := c.delivered[name]; ok && at != index {
			c.breaksLocked("P3", "%q was committed at index %d, but delivered at index %d", name, index, at)
		} else if _, seen := c.chains[index]; !ok && seen {
			c.breaksLocked("P3", "%q was committed at index %d, but a different entry was delivered there", name, index)
		}
	}
	for name, r := range c.rejected {
		if at, ok := c.delivered[name]; ok {
			c.breaksLocked("P3", "%q was rejected (%v), but is at index %d", name, r.Err, at)
		}
	}
	for term, index := range c.ready {
		first, begun := c.firsts[term]
		if at, seen := c.chains[index]; begun && (index < first || seen && at.term != term) {
			c.breaksLocked("T4", "term %d begins at index %d, but its ready index %d is not an entry of that term", term, first, index)
		}
	}
}

// forget discards everything written after the copy began, which the copied replica never saw.
func (c *checks) forget(acknowledged map[string]uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	last := uint64(0)
	for _, index := range acknowledged {
		last = max(last, index)
	}
	for index := range c.chains {
		if index > last {
			delete(c.chains, index)
		}
	}
	for name, index := range c.delivered {
		if index > last {
			delete(c.delivered, name)
		}
	}
	c.committed, c.highest = acknowledged, last
	for term, index := range c.reached {
		c.reached[term] = min(index, last)
	}
	c.orderedTo = min(c.orderedTo, last)
	clear(c.terms)
	clear(c.begun)
	clear(c.leaders)
	clear(c.ready)
	clear(c.firsts)
	clear(c.order)
}
