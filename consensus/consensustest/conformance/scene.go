package conformance

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/consensus"
)

// slowdowns holds a factor for the timeouts of each attempt at a situation. Longer timeouts give a slow machine time to
// act within an election or a leadership.
var slowdowns = []int{1, 1, 2, 2, 2, 4, 4, 8}

const (
	// setUpTimeouts is for how many election timeouts a step of the set-up is awaited.
	setUpTimeouts = 12
	// campaignTimeouts is how many election timeouts a replica needs for two campaigns: one to learn the term, one to win.
	campaignTimeouts = 5
	// patientTimeouts makes a voter's election timeout outlast any campaign.
	patientTimeouts = 200
)

// scene is one attempt to bring about a situation in which a mistake in the algorithm breaks a rule. A step of the set-up
// that does not succeed is never a finding: it ends the attempt. Only the case's goroutine uses a scene.
type scene struct {
	*lab
	links   *network
	timeout time.Duration // the election timeout
}

// missed is the panic that ends an attempt.
type missed struct {
	step  string // what did not succeed
	needs []requirement
}

// attack returns a case that repeats play until it has set up its situation. pace multiplies the timeouts.
func attack(pace int, play func(*scene)) func(*lab) {
	return func(l *lab) {
		l.endsAtFinding = true
		var played, misses int
		var why missed
		var needs []string // of the steps that failed, in any attempt
		for mode := consensus.OpenBootstrap; played < l.scale(1, 3, 10) && misses < len(slowdowns); mode = consensus.OpenRecover {
			t, factor := l.opts.Timing, pace*slowdowns[misses]
			s := &scene{lab: l, links: l.cluster.links, timeout: time.Duration(factor) * t.ElectionTimeout}
			// The longest lease leaves the most time to use a leader that is cut off.
			l.cluster.timing = consensus.Timing{Heartbeat: time.Duration(factor) * t.Heartbeat, ElectionTimeout: s.timeout, LeaderLease: s.timeout}
			if why = s.attempt(mode, play); why.step == "" {
				played++
			} else {
				misses++
				l.note("the attempt is abandoned: %s", why.step)
				for _, r := range why.needs {
					if !slices.Contains(needs, string(r)) {
						needs = append(needs, string(r))
					}
				}
			}
			l.cluster.killAll()
			s.links.hangUp()
			s.links.heal()
		}
		if played == 0 {
			l.notRun("%s in %d attempts; in the last, %s. It needs the plugin to %s. If the plugin does so, repeat the run on a quieter machine",
				notSetUp, misses, why.step, strings.Join(needs, "; and to "))
		}
	}
}

// attempt starts the replicas and plays. They must then agree and commit again.
func (s *scene) attempt(mode consensus.OpenMode, play func(*scene)) (why missed) {
	defer func() {
		switch p := recover().(type) {
		case nil:
		case missed:
			why = p
		default:
			panic(p)
		}
	}()
	s.cluster.startAll(mode)
	play(s)
	s.links.heal()
	for _, n := range s.cluster.nodes {
		if !n.up() {
			n.start(consensus.OpenRecover)
		}
	}
	s.load.commit(3, 1)
	s.load.converge()
	return missed{}
}

// need ends the attempt unless ok. otherwise says what happened instead, and needs what the step depends on.
func (s *scene) need(ok bool, otherwise string, needs ...requirement) {
	if ok {
		return
	}
	if s.cluster.crash(0) != nil {
		s.abandon() // the crash is the finding
	}
	panic(missed{otherwise, needs})
}

// observe waits for done, for up to d. Time in which the machine stalls does not count.
func (s *scene) observe(d time.Duration, done func() bool) bool {
	reached, _ := s.cluster.watchUntil(d, done)
	return reached
}

// await ends the attempt unless done becomes true.
func (s *scene) await(what string, done func() bool, needs ...requirement) {
	s.need(s.observe(setUpTimeouts*s.timeout, done), "the kit waited in vain until "+what, needs...)
}

func (s *scene) status(n *node) consensus.Status {
	status, err := statusOf(s.lab, n)
	s.need(err == nil, fmt.Sprintf("replica %d had no status: %v", n.id, err), needsStatus)
	return status
}

func leads(l consensus.Leadership) bool {
	return l.Role == consensus.Leader || l.Role == consensus.LeaderReady
}

// calm waits until all replicas follow one leader, and have applied the same log. It returns the end of that log.
func (s *scene) calm() (leader *node, term, last uint64) {
	s.load.commit(3, 1)
	s.load.converge()
	s.await("all replicas have the same leader and log", func() bool {
		var at consensus.Leadership
		if leader, at = s.cluster.ready(); leader == nil {
			return false
		}
		term, last = at.Term, s.status(leader).LastIndex
		return !slices.ContainsFunc(s.cluster.nodes, func(n *node) bool {
			l := n.leadership()
			return l.Term != term || l.Leader != leader.id || n.applied() != last
		})
	}, needsIdleLog)
	s.note("all replicas have applied index %d", last)
	return leader, term, last
}

// strand proposes commands to a leader that is cut off, and waits until its log, which ended at last, has them.
func (s *scene) strand(leader *node, term, last uint64, commands []string) {
	s.load.background.Go(func() { // after a rejection, proposing waits for the earlier outcomes
		for _, command := range commands {
			s.load.propose(leader, term, command)
		}
	})
	end, isLong := last+uint64(len(commands)), false
	s.await("the leader has appended the proposals", func() bool {
		status := s.status(leader)
		isLong = status.LastIndex >= end
		return isLong || !leads(status.Leadership)
	}, needsLastIndex)
	s.need(isLong, "the leader's last_index never covered the proposals that it could not commit", needsLastIndex)
	s.note("replica %d has appended entries %d to %d, which reach no peer", leader.id, last+1, end)
}

// commitAmong commits count commands through a leader among nodes, and returns it.
func (s *scene) commitAmong(nodes []*node, count int) (leader *node) {
	want := s.checks.count() + count
	s.await(named(nodes...)+" have committed", func() bool {
		n, at := readyAmong(nodes)
		if n != nil {
			s.load.pipeline(n, at, want-s.checks.count(), 1)
			leader = n
		}
		return leader != nil && s.checks.count() >= want
	}, needsTimeout, needsRedial)
	s.note("replica %d has committed index %d", leader.id, s.checks.highestCommitted())
	return leader
}

// pulse returns the time between two releases of held traffic.
func (s *scene) pulse() time.Duration { return min(s.timeout/40, 25*time.Millisecond) }

// elect lets nodes elect a leader, and keeps everything held that it sends as such.
func (s *scene) elect(nodes ...*node) *node {
	s.note("traffic among %s passes in steps until one leads", named(nodes...))
	leaders, _ := s.step("one replica leads", nodes, 1, s.pulse(), needsLeader, leads)
	return leaders[0]
}

// step releases the held traffic among nodes once per interval, until count of them have reached a state within one
// election timeout. It returns those, and when none had yet. What a replica sends in that state stays held, because
// traffic is released only after its sender has been seen without it.
func (s *scene) step(what string, nodes []*node, count int, interval time.Duration, shown requirement, reached func(consensus.Leadership) bool) (arrived []*node, since time.Time) {
	since = time.Now()
	s.await(what, func() bool {
		s.pause(interval)
		asked := time.Now()
		var others []*node
		for _, n := range nodes {
			switch {
			case slices.Contains(arrived, n):
			case reached(s.status(n).Leadership):
				arrived = append(arrived, n)
			default:
				others = append(others, n)
			}
		}
		switch {
		case len(arrived) >= count:
			return true
		case len(arrived) == 0:
			since = asked
		default:
			s.need(time.Since(since) < s.timeout, "the kit waited in vain until "+what, shown, needsRedial)
		}
		sentBefore := asked.Add(-s.pulse() / 2) // a replica may send a moment before its status changes
		for _, from := range others {
			for _, to := range nodes {
				if to != from {
					s.links.release(from, to, sentBefore, math.MaxInt)
				}
			}
		}
		return false
	}, shown, needsRedial)
	return arrived, since
}

// introduce opens the link between two replicas, and waits until traffic has passed both ways.
func (s *scene) introduce(a, b *node) {
	there, back := s.links.forwarded(a, b), s.links.forwarded(b, a)
	s.links.split(a, b, traffic{})
	s.await(named(a, b)+" have heard each other", func() bool {
		return s.links.forwarded(a, b) > there && s.links.forwarded(b, a) > back
	}, needsRedial, needsAddresses)
}

// favour gives candidate the first chance to lead voter, the only other replica that runs. Either may lead afterwards,
// and they must commit. Only a lease depends on equal timeouts, so nothing is read meanwhile.
func (s *scene) favour(candidate, voter *node) {
	usual := s.cluster.timing
	voter.kill()
	s.cluster.timing.ElectionTimeout *= patientTimeouts
	voter.start(consensus.OpenRecover)
	s.cluster.timing = usual
	s.links.discard(candidate, voter)
	s.introduce(candidate, voter)
	s.observe(campaignTimeouts*s.timeout, func() bool {
		n, at := readyAmong([]*node{candidate})
		return n != nil && at.Term >= voter.leadership().Term
	})
	voter.kill()
	voter.start(consensus.OpenRecover)
	s.load.commit(3, 1)
	s.load.converge()
}
