package simulation

import (
	"bytes"
	"slices"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/replicated/internal/replicaio"
	"github.com/quorate/quorate/consensus/sdk/seglog"
)

// checker holds the group's history, and compares each turn with it.
type checker struct {
	world     *world
	committed []commit // committed[i] has the index i+1
	leaders   map[uint64]leadership
	replicas  [maxID + 1]watch
}

// commit is an entry as it was first committed.
type commit struct {
	seglog.Entry
	by, inTerm uint64
	voters     [2]set // before and after that turn, which may have changed them
}

func (c *commit) hasQuorum(holders set) bool {
	return holders.isMajorityOf(c.voters[0]) || holders.isMajorityOf(c.voters[1])
}

type leadership struct {
	id   uint64
	life uint32
}

// watch is what the checker remembers of a replica.
type watch struct {
	reportedTerm, delivered uint64
	silence                 [maxID + 1]int // a leader's ticks since each peer's last message
}

func sameEntry(a, b seglog.Entry) bool {
	return a.Term == b.Term && a.Type == b.Type && bytes.Equal(a.Data, b.Data)
}

func (c *checker) commitIndex() uint64 { return uint64(len(c.committed)) }

func (c *checker) holders(e seglog.Entry) set {
	return c.world.where(func(r *replica) bool { return r.store.disk.holds(e) })
}

func (c *checker) turned(r *replica, before *replicaio.State, ticked bool) {
	if r.state.Reported != before.Reported {
		c.reported(r)
	}
	if isElected(before, &r.state) {
		c.elected(r, before)
	}
	for index := before.Committed + 1; index <= r.state.Committed && c.world.failure == nil; index++ {
		c.commits(r, before, index)
	}
	c.delivers(r)
	if r.state.Role == consensus.Leader {
		c.leads(r, before, ticked)
	}
}

func isElected(before, now *replicaio.State) bool {
	return now.Role == consensus.Leader && (before.Role != consensus.Leader || before.Term != now.Term)
}

// reported checks what the host is told.
func (c *checker) reported(r *replica) {
	w, now, seen := c.world, r.state.Reported, &c.replicas[r.id]
	if now.Term < seen.reportedTerm && now.Term != 0 { // 0 until a restarted process has a durable term to report
		w.fail(ruleTermGrows, 0, "Replica %d reports term %d after term %d.", r.id, now.Term, seen.reportedTerm)
	}
	seen.reportedTerm = max(seen.reportedTerm, now.Term)
	if now.Role != consensus.Leader && now.Role != consensus.LeaderReady {
		return
	}
	switch first, led := c.leaders[now.Term]; {
	case c.leaders == nil:
		c.leaders = map[uint64]leadership{now.Term: {r.id, r.life}}
	case !led:
		c.leaders[now.Term] = leadership{r.id, r.life}
	case first.id != r.id:
		w.fail(ruleOneLeader, r.state.Last, "Replica %d becomes the leader of term %d, in which replica %d has led.", r.id, now.Term, first.id)
	case first.life != r.life:
		w.fail(ruleLeadOnce, 0, "Replica %d leads term %d again after a restart.", r.id, now.Term)
	}
}

func (c *checker) elected(r *replica, before *replicaio.State) {
	w, term := c.world, r.state.Term
	// Whatever a vote is, its term is on the voter's disk. The first leader may be a matter of convention.
	entered := setOf(r.id) | w.where(func(o *replica) bool { return o.store.disk.state.Term >= term })
	voters := setOf(r.state.Voters...)
	if w.director.leader != 0 && !entered.isMajorityOf(voters) && !entered.isMajorityOf(setOf(before.Voters...)) {
		w.fail(ruleElected, 0, "Replica %d becomes the leader of term %d. Its voters are %s, but only %s can have voted in that term.", r.id, term, voters, entered&voters)
	}
	for _, e := range c.committed[min(r.state.Committed, c.commitIndex()):] {
		// Late votes may elect a leader of a term before that of the commit.
		if has, _ := r.process.Entry(e.Index); e.inTerm <= term && !sameEntry(has, e.Entry) {
			w.fail(ruleComplete, e.Index, "Replica %d becomes the leader of term %d without entry %d of term %d, which replica %d committed in term %d.",
				r.id, term, e.Index, e.Term, e.by, e.inTerm)
		}
	}
}

func (c *checker) commits(r *replica, before *replicaio.State, index uint64) {
	w := c.world
	e, found := r.process.Entry(index)
	if index <= c.commitIndex() {
		if first := c.committed[index-1]; found && !sameEntry(e, first.Entry) { // otherwise a snapshot covers it
			w.fail(ruleAgreement, index, "Replica %d commits entry %d of term %d, but replica %d has committed another entry there, of term %d.",
				r.id, index, e.Term, first.by, first.Term)
		}
		return
	}
	now := commit{Entry: e, by: r.id, inTerm: r.state.Term, voters: [2]set{setOf(before.Voters...), setOf(r.state.Voters...)}}
	if holders := c.holders(e); !now.hasQuorum(holders) {
		w.fail(ruleDurable, index, "Replica %d commits entry %d of term %d. Its voters are %s, and the entry is on the disk of %s.",
			r.id, index, e.Term, now.voters[1], holders)
	}
	if index > 1 && e.Term < c.committed[index-2].Term {
		w.fail(ruleDense, index, "Replica %d commits entry %d of term %d after an entry of term %d.", r.id, index, e.Term, c.committed[index-2].Term)
	}
	switch p := w.host.find(e.Data); {
	case p == nil:
	case p.index != 0:
		w.fail(ruleOnce, index, "Replica %d commits the proposal of entry %d again, as entry %d.", r.id, p.index, index)
	case p.term != e.Term:
		w.fail(ruleAgreement, index, "Replica %d commits entry %d with term %d, but it was proposed in term %d.", r.id, index, e.Term, p.term)
	default:
		p.index = index
	}
	c.committed = append(c.committed, now)
}

func (c *checker) delivers(r *replica) {
	seen := &c.replicas[r.id]
	for index := seen.delivered + 1; index <= r.store.delivered; index++ {
		if index > c.commitIndex() || !r.store.disk.holds(c.committed[index-1].Entry) {
			c.world.fail(ruleDelivered, index, "Replica %d delivers index %d, but its disk does not have a committed entry there.", r.id, index)
		}
	}
	seen.delivered = r.store.delivered
}

// replaced checks a disk whose entries from an index on were overwritten. One that was not part of the quorum may lose a
// committed entry to an older leader's late message.
func (c *checker) replaced(r *replica, from uint64) {
	for _, e := range c.committed[min(from-1, c.commitIndex()):] {
		if holders := c.holders(e.Entry); !e.hasQuorum(holders) {
			c.world.fail(ruleDurable, e.Index, "Replica %d overwrites entry %d of term %d, which replica %d has committed. It remains only on %s.",
				r.id, e.Index, e.Term, e.by, holders)
		}
	}
}

func (c *checker) heard(id, from uint64) { c.replicas[id].silence[from] = 0 }

// leads counts in the leader's own ticks, because a paused process cannot resign.
func (c *checker) leads(r *replica, before *replicaio.State, ticked bool) {
	w, silence := c.world, &c.replicas[r.id].silence
	if isElected(before, &r.state) || !slices.Equal(before.Voters, r.state.Voters) {
		clear(silence[:])
	}
	if !ticked {
		return
	}
	limit := 2*w.settings.get(electionTicks) + 1 // the first tick may follow the last message at once
	for id := range silence {
		silence[id]++
	}
	heard := w.where(func(o *replica) bool { return o == r || silence[o.id] <= limit })
	if voters := setOf(r.state.Voters...); !heard.isMajorityOf(voters) {
		w.fail(ruleResign, 0, "Replica %d still leads term %d, but has not heard from %s for more than two election timeouts.", r.id, r.state.Term, voters&^heard)
	}
}
