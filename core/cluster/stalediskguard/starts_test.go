package stalediskguard

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/test/slow"
)

// The cluster of these tests has run twice, up to the positions firstRun and secondRun.
const firstRun, secondRun = 10, 20

type diskKind string

const (
	upToDate   diskKind = "up to date"
	behind     diskKind = "behind"      // its node was down during the second run
	rolledBack diskKind = "rolled back" // its node was up, but it is a copy from before
	emptied    diskKind = "empty"
	alien      diskKind = "foreign"
)

func (k diskKind) honest() bool { return k == upToDate || k == behind }

// modelNode is a real helloHandler, whose greetings and backend the test provides.
type modelNode struct {
	*helloHandler
	id   int32
	disk diskKind
	// absence is what peers conclude while its process does not answer.
	absence          peerState
	up, refused, led bool
	replies          []reply
}

// model is three voters and an observer.
type model struct {
	nodes []*modelNode
	// wentBack is set once a majority has elected a leader without the second run.
	wentBack bool
	problems []string
}

func dirStateAfter(node int32, bothRuns bool) dirState {
	m := helloOf(node).dirState
	m.History = history{}.started("first", 0).advanced(true)
	if bothRuns {
		m.History = m.History.started("second", firstRun).advanced(true)
	}
	return m
}

func newModel(disks []diskKind) *model {
	c := &model{}
	for i, kind := range disks {
		id := int32(i + 1)
		n := &modelNode{helloHandler: handlerOf(helloOf(id)), id: id, disk: kind, absence: down}
		n.cfg.BrokerID, n.cfg.Peers = id, map[int32]string{1: "a", 2: "b", 3: "c"}
		n.foreigners = &foreigners{log: n.log, heard: map[int32]time.Time{}}
		n.observer.Store(id == 4)
		s := n.file.get()
		s.History, s.Position = dirStateAfter(id, kind == upToDate).History, position{Term: 1, Index: firstRun}
		s.FounderDirs = founderDirs{1: {1}, 2: {2}, 3: {3}}
		for j, other := range disks {
			s.remember(dirStateAfter(int32(j+1), kind == upToDate && other != behind))
		}
		switch kind {
		case upToDate:
			s.Position = position{Term: 2, Index: secondRun}
		case emptied:
			*s = state{Node: id, Directory: uuid.UUID{9, byte(id)}}
		case alien:
			s.origin = origin{"f-2", "f-2"}
		}
		c.nodes = append(c.nodes, n)
	}
	return c
}

func (c *model) voters() []*modelNode { return c.nodes[:3] }

func (c *model) expect(ok bool, n *modelNode, problem string) {
	if !ok {
		c.problems = append(c.problems, fmt.Sprintf("node %d %s", n.id, problem))
	}
}

func (n *modelNode) record(change func(*state)) {
	n.file.update(change)
	n.file.saved.Store(n.file.get())
}

// greet has every node greet the voters, and then stops those that Keeper.Run would stop.
func (c *model) greet() {
	for _, n := range c.nodes {
		n.replies = nil
		for _, peer := range c.voters() {
			r := reply{node: peer.id, state: peer.absence}
			if peer == n || !n.up {
				continue
			}
			if peer.up {
				r.sent = n.helloFor(peer.id)
				peer.applyHello(r.sent)
				r.hello = peer.helloFor(n.id)
				r.state = n.handleAnswer(r.sent, r.hello)
			}
			n.replies = append(n.replies, r)
		}
	}
	for _, n := range c.nodes {
		if n.haltReason() != nil {
			n.up, n.refused = false, true
		}
		if n.refused || n.file.get().Retired != "" {
			n.running.Store(false)
			n.broker.Store(nil)
		}
	}
}

// decide lets a waiting node act, and reports whether it has.
func (c *model) decide(n *modelNode, lapsed bool) bool {
	s := situation{n.helloFor(0), n.replies, Config{Patience: time.Second}.waits()}
	var err error
	switch {
	case !n.up || s.self.Running || s.self.Retired:
		return false
	case s.self.Observer:
		_, err = s.mayObserve()
	case n.disk != emptied:
		err = s.mayResume()
	case s.any(hasCluster):
		_, err = s.findBootstrapRecord()
		c.expect(errors.Is(err, ErrRefused), n, "takes a founder's replica with an empty disk")
	default:
		present, _ := s.mayFound(false)
		c.expect(len(present) != 1, n, "founds a cluster alone")
		present, _ = s.mayFound(true)
		c.expect(len(present)%3 == 0, n, "founds a cluster without a founder that it needs")
		return false // the disks of a second founding are the foreign ones
	}
	switch _, lapses := errors.AsType[timedWaitError](err); {
	case errors.Is(err, ErrRefused):
		n.up, n.refused = false, true
	case err == nil || lapses && lapsed:
		n.running.Store(true)
		n.record(func(s *state) { s.History = s.History.started("third", s.Position.Index) })
	default:
		return false
	}
	return true
}

// elect gives the running voters a leader if they are a majority, and reports whether that is news.
func (c *model) elect() (news bool) {
	voting := slices.DeleteFunc(slices.Clone(c.voters()), func(n *modelNode) bool { return !n.running.Load() || n.disk == alien })
	if len(voting) < 2 {
		return false
	}
	complete := slices.ContainsFunc(voting, func(n *modelNode) bool { return n.disk == upToDate })
	c.wentBack = c.wentBack || !complete
	progress := func() Progress {
		return Progress{Image: &metadata.Image{}, Leadership: consensus.Leadership{Leader: uint64(voting[0].id)}, Backend: "raft"}
	}
	for _, n := range voting {
		c.expect(!complete || n.disk != rolledBack, n, "votes beside a node that has seen its later state")
		if !n.led {
			n.led, news = true, true
			n.broker.Store(&progress)
			n.record(func(s *state) { s.History = s.History.advanced(true) })
		}
	}
	return news
}

// settle runs until nothing changes. A second round of greetings shows who has stopped after the first.
func (c *model) settle(lapsed bool) {
	for quiet := 0; quiet < 2; quiet++ {
		c.greet()
		if c.elect() || slices.ContainsFunc(c.nodes, func(n *modelNode) bool { return c.decide(n, lapsed) }) {
			quiet = -1
		}
	}
}

func (c *model) checkOutcome(started []int) {
	healthy := 0
	for _, i := range started {
		if i < 3 && c.nodes[i].disk.honest() {
			healthy++
		}
	}
	for _, i := range started {
		n := c.nodes[i]
		switch {
		case !n.disk.honest():
		case c.wentBack:
			c.expect(n.disk != upToDate || !n.running.Load(), n, "takes part in a cluster that lacks its metadata")
		default:
			c.expect(!n.refused, n, "is refused with a good disk")
			c.expect(healthy < 2 || n.running.Load(), n, "does not start with a healthy majority")
		}
		c.expect(!n.disk.honest() || n.file.get().Retired == "", n, "gives up a good replica")
	}
}

// forEachOrder visits every ordered subset of the four nodes that begins with started.
func forEachOrder(started []int, visit func([]int)) {
	visit(started)
	for i := range 4 {
		if !slices.Contains(started, i) {
			forEachOrder(append(slices.Clone(started), i), visit)
		}
	}
}

// checkStarts tries every order, with each absent voter down or silent, and with the nodes starting together or after
// each other's waits have lapsed.
func checkStarts(t *testing.T, disks []diskKind) (count int) {
	forEachOrder(nil, func(order []int) {
		for silence := range 1 << 3 {
			if slices.ContainsFunc(order, func(i int) bool { return silence>>i&1 == 1 }) {
				continue
			}
			for _, together := range []bool{true, false} {
				c := newModel(disks)
				for i, n := range c.voters() {
					if silence>>i&1 == 1 {
						n.absence = silent
					}
				}
				for _, i := range order {
					c.nodes[i].up = true
					c.settle(!together)
				}
				c.settle(true)
				c.checkOutcome(order)
				for _, i := range order {
					c.expect(!together || i == 3 || disks[i] != upToDate || !c.wentBack, c.nodes[i], "is outvoted although it started with the others")
				}
				if len(c.problems) > 0 {
					t.Fatalf("disks %q, started by index %v, together %t, silent %03b: %q", disks, order, together, silence, c.problems)
				}
				count++
			}
		}
	})
	return count
}

//test:omit race portable mutate flakes
func TestEveryStart(t *testing.T) {
	slow.Test(t)
	synctest.Test(t, func(t *testing.T) { // no observer's report expires
		kinds, count := []diskKind{behind, upToDate, rolledBack, emptied, alien}, 0
		for i, first := range kinds { // the voters are interchangeable, and a run needs two
			for j := max(i, 1); j < len(kinds); j++ {
				for _, third := range kinds[j:] {
					for _, observer := range kinds[:3] {
						count += checkStarts(t, []diskKind{first, kinds[j], third, observer})
					}
				}
			}
		}
		t.Logf("%d starts", count)
	})
}
