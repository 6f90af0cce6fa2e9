package conformance

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/quorate/quorate/consensus"
)

// attackNumber is the number of the cases that attack the algorithm. They never read a replica's messages, and expect no
// particular leader: they set up a situation, and leave the verdict to the invariants.
const attackNumber = 36

var attackCases = notOnStore(noVotes, []Case{
	attackCase("a long stale tail", 2, attack(1, staleTail), "D3", "P3"),
	attackCase("a candidate lacks one entry", 2, attack(1, lacksOneEntry), "D3", "P3"),
	attackCase("two candidates share a voter", 2, attack(2, func(s *scene) { shareVoter(s, false) }), "T2", "D3"),
	attackCase("a voter restarts within an election", 3, attack(3, func(s *scene) { shareVoter(s, true) }), "T1", "T2", "D3"),
	attackCase("an old entry on a majority", 3, attack(2, oldEntryOnMajority), "D3", "P3"),
	attackCase("a deposed leader is asked to read", 3, attack(1, deposedReads), "R1"),
	{
		Number: attackNumber, Name: "overlapping membership changes", Level: 3, Nodes: 3, Members: 4, Rules: []string{"M1", "D3"},
		Process: true, Links: true, Needs: consensus.CapLearners, run: fourVoters(attack(2, overlappingChanges)),
	},
}...)

func attackCase(name string, level int, run func(*lab), rules ...string) Case {
	return Case{Number: attackNumber, Name: name, Level: level, Nodes: 3, Rules: rules, Process: true, Links: true, run: run}
}

var withheld = traffic{held: true}

// commands returns new commands of at least size bytes.
func commands(s *scene, count, size int) (all []string) {
	for range count {
		command := s.load.command()
		all = append(all, command+strings.Repeat(" ", max(size-len(command), 0)))
	}
	return all
}

// staleTail leaves a former leader, whose log is the longest but lacks committed entries, alone with one replica that has
// them.
func staleTail(s *scene) {
	old, term, last := s.calm()
	s.links.isolate(old, withheld)
	s.strand(old, term, last, commands(s, int(min(30, s.described.Limits.MaxInflightProposals)), 0))
	next := s.commitAmong(s.cluster.others(old), 3)
	voter := s.cluster.others(old, next)[0]
	s.need(s.status(old).LastIndex > s.status(voter).LastIndex, "the stale log was not the longest", needsWindow, needsIdleLog)
	next.kill()
	s.favour(old, voter)
}

// lacksOneEntry does the same with a follower that has missed only the last commit, of the same term.
func lacksOneEntry(s *scene) {
	leader, term, last := s.calm()
	rest := s.cluster.others(leader)
	behind, voter := rest[0], rest[1]
	s.links.isolate(behind, withheld)
	r := s.load.await(s.load.propose(leader, term, s.load.command()))
	leader.kill()
	s.need(r.Outcome == consensus.Committed, fmt.Sprintf("the leader did not commit with one follower: %v", r.Err), needsTimeout)
	s.need(s.status(behind).LastIndex == last, "the entry reached a follower that was cut off", needsIdleLog, needsAddresses)
	s.note("index %d is committed, and replica %d lacks it", r.Index, behind.id)
	s.links.discard(leader, behind)
	s.favour(behind, voter)
}

// dialPatience is how long a request is trusted to wait for its connection. Transports give up after about two seconds.
const dialPatience = 1800 * time.Millisecond

// shareVoter lets two replicas begin an election, and then shows them to the third, one after the other. The first one's
// entries stay held, so that the voter's log is no reason to refuse the second.
func shareVoter(s *scene, restarts bool) {
	voter, term, last := s.calm()
	rivals := s.cluster.others(voter)
	s.links.isolate(voter, withheld)
	s.links.split(rivals[0], rivals[1], withheld)
	s.links.discard(rivals[0], rivals[1]) // neither may be a handshake ahead
	s.await("no replica has a leader", func() bool {
		return !slices.ContainsFunc(s.cluster.nodes, func(n *node) bool { return n.leadership().Leader != consensus.NoLeader })
	}, needsNoLeader)
	// The requests now wait for new connections, which the proxies make only on release: to the voter's next process.
	s.links.discard(voter, rivals...)
	dialled := time.Now()
	s.note("traffic between %s passes in steps until both are in a new term", named(rivals...))
	// The steps are slow, so that each replica has answered the other before it gets its own answer.
	_, campaigned := s.step("both replicas are in a new term", rivals, 2, 4*s.pulse(), needsTerms, func(l consensus.Leadership) bool { return l.Term > term })
	// Where no two replicas share a term, as with ballots, the danger is a vote for the lower one after the higher.
	first, second := rivals[0], rivals[1]
	a, b := s.status(first).Leadership, s.status(second).Leadership
	if a.Term < b.Term {
		first, second, a, b = second, first, b, a
	}
	s.note("replica %d is in term %d, and replica %d in term %d", first.id, a.Term, second.id, b.Term)
	s.need(s.elect(first, voter) == first, "the voter won the election", needsTimeout, needsRedial)
	s.need(s.status(voter).LastIndex == last, "the first leader's entry reached the voter", needsLeader)
	if restarts {
		voter.kill()
		voter.start(consensus.OpenRecover)
	}
	s.need(s.status(second).Leadership.Term == b.Term, "the second candidate had begun another election", needsTimeout, needsRedial)
	s.introduce(second, voter)
	s.need(time.Since(campaigned) < s.timeout && time.Since(dialled) < dialPatience, "the second candidate reached the voter too late", needsRedial)
	s.observe(s.timeout/2, func() bool { return leads(second.leadership()) })
}

// The entries of oldEntryOnMajority are too large for one message, and arrive slowly enough to be stopped halfway.
const (
	oldEntries    = 5
	oldEntryBytes = 1<<20 - 64 // with its envelope, the most that every backend accepts
	bytesPerStep  = 256 << 10
)

// oldEntryOnMajority is figure 8 of the Raft paper. An entry reaches a majority two terms after it was proposed, without
// any entry of the current term. The leader of the term in between can still replace it, so it must not be delivered.
// A backend that moves all entries at once is put through the same steps, and commits them.
func oldEntryOnMajority(s *scene) {
	count := oldEntries
	if window := s.described.Limits.MaxInflightBytes; window > 0 {
		count = int(min(max(window>>20, 1), oldEntries))
	}
	large := commands(s, count, oldEntryBytes)
	old, term, last := s.calm()
	rest := s.cluster.others(old)
	s.links.isolate(old, withheld)
	s.links.split(rest[0], rest[1], withheld)
	s.strand(old, term, last, large)

	rival := s.elect(rest...)
	voter, between := s.cluster.others(old, rival)[0], s.status(rival).Leadership.Term
	s.need(s.status(voter).LastIndex == last, "the second leader's first entry reached its voter", needsLeader)

	s.links.discard(old, rest...)
	s.links.set(voter, old, traffic{})
	s.note("traffic from replica %d to %d passes in steps until one entry has arrived", old.id, voter.id)
	var has consensus.Status
	s.await("an old entry has reached a second replica", func() bool {
		s.links.release(old, voter, time.Now(), bytesPerStep)
		s.pause(s.pulse())
		has = s.status(voter)
		return has.LastIndex > last
	}, needsLastIndex, needsRedial)
	s.links.set(old, voter, withheld)
	s.need(has.Leadership.Term > between, "the entry arrived before a third term began", needsTerms)
	s.note("the log of replica %d ends at %d, in term %d", voter.id, has.LastIndex, has.Leadership.Term)
	s.observe(s.timeout, func() bool { return old.applied() > last })

	old.kill()
	s.links.discard(old, rest...)
	s.links.discard(rival, voter)
	s.links.split(rival, voter, traffic{})
	s.commitAmong(rest, 3)
}

// deposedReads suspends a leader until its successor has committed, and then asks it to read. Its timers have not
// advanced, and it hears only what its followers said while it still led.
func deposedReads(s *scene) {
	old, term, _ := s.calm()
	rest, client, heartbeat := s.cluster.others(old), old.client(), s.cluster.timing.Heartbeat
	for _, n := range rest {
		s.links.set(n, old, withheld)
	}
	s.pause(2 * heartbeat) // answers pile up
	now := s.status(old).Leadership
	s.need(now.Role == consensus.LeaderReady && now.Term == term, "the leader stepped down before it was suspended", needsTimeout)
	old.signal(syscall.SIGSTOP)
	suspended := time.Now()
	defer func() { _ = old.process().Signal(syscall.SIGCONT) }() // a suspended process could not be stopped
	for _, n := range rest {
		s.links.set(old, n, withheld)
	}
	s.commitAmong(rest, 3)

	highest := s.checks.highestCommitted()
	ctx, cancel := context.WithCancel(s.ctx)
	defer cancel()
	read := func() {
		if index, _, err := client.ReadIndex(ctx, consensus.Metadata); err == nil && index < highest {
			s.checks.breaks("R1", "replica %d, a deposed leader, returned read index %d after its successor had committed index %d", old.id, index, highest)
		}
	}
	s.note("replica %d is asked for a read index", old.id)
	s.load.background.Go(read)
	s.pause(heartbeat) // the first read waits in the socket, and may be handled before any timer
	old.signal(syscall.SIGCONT)
	s.status(old)
	s.load.background.Go(read)
	s.pause(heartbeat)
	s.note("replica %d receives the answers from before it was suspended", old.id)
	for _, n := range rest {
		s.links.release(n, old, suspended, math.MaxInt)
	}
	s.observe(2*s.timeout, func() bool { return !leads(old.leadership()) })
}
