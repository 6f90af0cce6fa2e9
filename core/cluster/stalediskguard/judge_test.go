package stalediskguard

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/test/must"
)

var threeVoters = members{{Node: 1, Replica: 1, Voter: true}, {Node: 2, Replica: 2, Voter: true}, {Node: 3, Replica: 3, Voter: true}}

func helloOf(node int32) hello {
	return hello{
		Cluster: "test", origin: origin{"f-1", "f-1"}, Members: threeVoters, Position: position{Term: 2, Index: 20},
		Node: node, Directory: uuid.UUID{byte(node)}, Replica: uint64(node),
	}
}

func TestJudge(t *testing.T) {
	copied := history{}.started("a", 0).advanced(true)
	seen := copied.advanced(true).started("b", 10).advanced(true)
	overtaken := func(from uint64, led bool) history {
		return copied.started("c", from).advanced(led).advanced(false).advanced(false).advanced(false)
	}
	restarted := seen
	for n := range 2 * maxRuns {
		restarted = restarted.started(fmt.Sprint(n), 20).advanced(true)
	}
	tests := []struct {
		name    string
		change  func(self, peer *hello)
		want    peerState
		retires bool
	}{
		{"as seen", func(_, _ *hello) {}, current, false},
		{"never seen", func(s, _ *hello) { s.Seen = dirState{} }, current, false},
		{"restarted often", func(_, p *hello) { p.History = restarted }, current, false},
		{"rejoined", func(_, p *hello) { p.Replica, p.History = 4, copied }, current, false},
		{"emptied", func(_, p *hello) { p.dirState = dirState{Node: 3} }, empty, false},
		{"a copy", func(_, p *hello) { p.History = copied }, outdated, true},
		{"a copy from the same run", func(_, p *hello) { p.History.Count-- }, outdated, true},
		{"a copy from long ago", func(s, p *hello) { s.Seen.History, p.History = restarted, copied }, outdated, true},
		{"a copy whose count has caught up", func(_, p *hello) { p.History = overtaken(5, false) }, outdated, true},
		{"a copy that has had a majority", func(_, p *hello) { p.History = overtaken(5, true) }, diverged, false},
		{"such a copy that lacked nothing", func(_, p *hello) { p.History = overtaken(20, true) }, current, false},
		{"such a copy in this node's majority", func(s, p *hello) { s.Led, p.History = true, overtaken(5, true) }, outdated, true},
		{"a copy from when it was alone", func(_, p *hello) { p.History, p.Members = overtaken(5, true), threeVoters[2:] }, outdated, true},
		{"a copy that has just found a leader", func(_, p *hello) { p.Led, p.History, p.Members = true, overtaken(5, false), threeVoters[2:] }, outdated, false},
		{"a led copy that has noted no members", func(_, p *hello) { p.Led, p.History, p.Members = true, overtaken(5, true), nil }, outdated, false},
		{"a copy that has noted that it leads alone", func(_, p *hello) { p.Led, p.History, p.Members = true, overtaken(5, true), threeVoters[2:] }, outdated, true},
		{"a replaced replica", func(s, _ *hello) { s.Seen.Replica = 4 }, outdated, true},
		{"replaced by one that never ran", func(s, _ *hello) { s.Members = members{{Node: 3, Replica: 4}} }, outdated, true},
		{"another directory", func(_, p *hello) { p.Directory = uuid.UUID{9} }, outdated, true},
		{"another incarnation", func(_, p *hello) { p.Incarnation = "f-2" }, foreign, false},
		{"another upgraded cluster", func(s, p *hello) { s.origin, p.origin = origin{"", "f-1"}, origin{"", "f-2"} }, foreign, false},
		{"has yet to learn the founding", func(s, p *hello) { s.origin, p.origin = origin{"", "f-1"}, origin{} }, current, false},
		{"another cluster without a founding", func(s, p *hello) {
			s.origin, p.origin, p.Directory, p.Seen.Directory = origin{}, origin{}, uuid.UUID{9}, uuid.UUID{8}
		}, foreign, false},
		{"leads a shorter log", func(_, p *hello) { p.Lead = position{Term: 3, Index: 20} }, diverged, false},
		{"leads a longer log", func(_, p *hello) { p.Lead = position{Term: 3, Index: 21} }, current, false},
		{"leads an imported log", func(_, p *hello) { p.Lead = position{Term: 3, Index: 5, Epoch: metadata.EpochJump} }, current, false},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			self, peer := helloOf(1), helloOf(3)
			peer.History = seen
			self.Seen, peer.Seen = peer.dirState, self.dirState
			tt.change(&self, &peer)
			if got := judge(self, peer); got != tt.want {
				t.Errorf("got state %d, want %d", got, tt.want)
			}
			if reason := accusation(peer, self); (reason != "") != tt.retires {
				t.Errorf("the peer gives up its replica because of %q, want %v", reason, tt.retires)
			}
			if reason := accusation(self, peer); reason != "" {
				t.Errorf("the accuser gives up its own replica: %s", reason)
			}
		})
	}
}

func outcome(err error) string {
	p, lapses := errors.AsType[timedWaitError](err)
	switch {
	case err == nil || lapses && p.limit == 0:
		return "now"
	case errors.Is(err, ErrRefused):
		return "refused"
	case lapses:
		return fmt.Sprint("after ", p.limit.Seconds())
	}
	return "waits"
}

// among returns node 1's situation. change alters the hello of node 2.
func among(two, three peerState, change func(*hello)) situation {
	s := situation{helloOf(1), []reply{{node: 2, state: two, hello: helloOf(2)}, {node: 3, state: three, hello: helloOf(3)}}, Config{Patience: time.Second}.waits()}
	if change != nil {
		change(&s.replies[0].hello)
	}
	return s
}

func TestMayResume(t *testing.T) {
	for name, tt := range map[string]struct {
		situation
		want string
	}{
		"all answer":                  {among(current, current, nil), "now"},
		"a working cluster":           {among(current, silent, func(h *hello) { h.Led = true }), "now"},
		"an answer is on its way":     {among(current, unasked, func(h *hello) { h.Led = true }), "after 1"},
		"a bare majority":             {among(current, down, nil), "after 1"},
		"the first to start":          {among(down, down, nil), "now"},
		"cut off":                     {among(silent, down, nil), "after 40"},
		"an old copy runs":            {among(outdated, current, func(h *hello) { h.Running = true }), "waits"},
		"a reported peer runs":        {among(current, down, func(h *hello) { h.Running, h.ReportedBy = true, 4 }), "waits"},
		"no voter confirms a report":  {among(current, current, func(h *hello) { h.Running, h.ReportedBy = true, 4 }), "now"},
		"an old copy has stopped":     {among(outdated, current, nil), "now"},
		"a foreigner that may merge":  {among(foreign, down, nil), "waits"},
		"a foreigner that cannot":     {among(foreign, down, func(h *hello) { h.Incarnation, h.Running = "f-2", true }), "now"},
		"recovered without this node": {among(foreign, down, func(h *hello) { h.Incarnation, h.Led = "ab", true }), "refused"},
	} {
		if got := outcome(tt.mayResume()); got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}

func TestRunningNodeStopsOnceMostVotersWereRestoredWithoutIt(t *testing.T) {
	restored := func(h *hello) { h.Incarnation, h.Led = "ab", true }
	for name, tt := range map[string]struct {
		three  peerState
		change func(*hello)
		want   string
	}{
		"both others":           {foreign, restored, "refused"},
		"one of three":          {down, restored, "now"},
		"without a leader":      {foreign, func(h *hello) { h.Incarnation = "ab" }, "now"},
		"of another founding":   {foreign, func(h *hello) { h.Incarnation, h.Led = "f-2", true }, "now"},
		"of another cluster id": {foreign, func(h *hello) { h.Cluster, h.Incarnation, h.Led = "prod", "ab", true }, "now"},
	} {
		s := among(foreign, tt.three, tt.change)
		tt.change(&s.replies[1].hello)
		if got := outcome(s.checkNotLeftOut()); got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}

func TestNoStartBesideAReleaseWithoutIdentities(t *testing.T) {
	if err := among(empty, tooOld, nil).checkReleases(); !errors.Is(err, ErrRefused) || !errors.Is(err, metadata.ErrOlderCluster) {
		t.Errorf("got %v, want a refusal with the ways to upgrade", err)
	}
	must.NoError(t, among(empty, down, nil).checkReleases())
}

func TestFindBootstrapRecord(t *testing.T) {
	for name, tt := range map[string]struct {
		situation
		want string
	}{
		"its own":             {among(empty, down, func(h *hello) { h.FounderDirs = founderDirs{1: {1}} }), "now"},
		"an open one":         {among(empty, down, func(h *hello) { h.FounderDirs = founderDirs{1: {}} }), "now"},
		"since taken":         {among(empty, down, func(h *hello) { h.FounderDirs, h.Seen.Replica = founderDirs{1: {}}, 1 }), "refused"},
		"another directory's": {among(empty, down, func(h *hello) { h.FounderDirs = founderDirs{1: {9}} }), "refused"},
		"not a founder":       {among(empty, down, func(h *hello) { h.FounderDirs = founderDirs{2: {2}} }), "refused"},
		"an upgraded cluster": {among(empty, down, nil), "refused"},
		"another name":        {among(empty, down, func(h *hello) { h.FounderDirs, h.Cluster = founderDirs{1: {}}, "prod" }), "refused"},
	} {
		if _, err := tt.findBootstrapRecord(); outcome(err) != tt.want {
			t.Errorf("%s: got %v, want %q", name, err, tt.want)
		}
	}
}

func TestMayFound(t *testing.T) {
	for name, tt := range map[string]struct {
		two, three peerState
		beside     bool
		want       string
	}{
		"all":                           {empty, empty, false, "now"},
		"two of three":                  {empty, down, false, "after 1"},
		"no sign of the third":          {empty, unasked, false, "after 10"},
		"alone":                         {down, down, false, "waits"},
		"the third had a cluster":       {empty, down, true, "waits"},
		"the third was emptied as well": {empty, empty, true, "now"},
	} {
		s, founders := among(tt.two, tt.three, nil), []int32{1, 2, 3}
		s.self.Founders, s.replies[0].hello.Founders, s.replies[1].hello.Founders = founders, founders, founders
		if _, err := s.mayFound(tt.beside); outcome(err) != tt.want {
			t.Errorf("%s: got %q, want %q", name, outcome(err), tt.want)
		}
	}
}

// Each node remembers the other with a different directory. Unless they count as foreign, both discard their replicas.
func TestForeignNodesWithoutAnIncarnation(t *testing.T) {
	for name, tt := range map[string]struct {
		founding    string
		seenReplica uint64 // of node 2
		want        bool
	}{
		"no founding":              {"", 2, true},
		"one of them has rejoined": {"", 4, true},
		"the same founding":        {"f-1", 2, false},
	} {
		a, b := helloOf(1), helloOf(2)
		a.origin, b.origin = origin{Founding: tt.founding}, origin{Founding: tt.founding}
		a.Seen, b.Seen = dirState{Node: 2, Replica: tt.seenReplica}, dirState{Node: 1, Replica: 1}
		if ab, ba := areForeign(a, b), areForeign(b, a); ab != tt.want || ba != tt.want {
			t.Errorf("%s: got %t and %t, want %t", name, ab, ba, tt.want)
		}
	}
}
