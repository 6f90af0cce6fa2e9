package grayfailure

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"
)

// scene is a cluster of settled members with good links. Member 1 is the controller.
type scene []Member

func newScene(n int32) (s scene) {
	for id := int32(1); id <= n; id++ {
		r := &Report{Broker: id}
		for peer := int32(1); peer <= n; peer++ {
			if peer != id {
				r.Links = append(r.Links, Link{Peer: peer, State: Up})
			}
		}
		s = append(s, Member{ID: id, Address: fmt.Sprintf("h%d:7001", id), Controller: id == 1, UpFor: time.Hour, Report: r})
	}
	return s
}

// set changes the links from each of from to each of to.
func (s scene) set(to Link, from []int32, peers ...int32) {
	for _, id := range from {
		for n, l := range s[id-1].Report.Links {
			if to.Peer = l.Peer; slices.Contains(peers, l.Peer) {
				s[id-1].Report.Links[n] = to
			}
		}
	}
}

func (s scene) job(id int32, behind, longest time.Duration) {
	s[id-1].Report.Jobs = []Job{{Name: JobCommitLog, Behind: behind, Longest: longest, Stalled: behind >= 5*time.Second}}
}

func ids(all ...int32) []int32 { return all }

func TestOwnStall(t *testing.T) {
	s := newScene(3)
	judge := func() string {
		cause, idle := ownStall(DefaultConfig(), *s[0].Report, []Report{*s[1].Report, *s[2].Report})
		return fmt.Sprint(cause != "", idle[2], idle[3])
	}
	for _, step := range []struct {
		slow int32
		age  time.Duration
		want string
	}{{1, 2 * time.Second, "false false false"}, {1, 6 * time.Second, "true true true"}, {2, 6 * time.Second, "false false false"}, {2, time.Second, "true false true"}} {
		s.job(step.slow, step.age, step.age)
		if judge() != step.want {
			t.Errorf("after %v on broker %d: got %s, want %s", step.age, step.slow, judge(), step.want)
		}
	}
	for _, m := range s[:2] {
		m.Report.Jobs = []Job{{Name: JobMetadata, Behind: time.Minute, Longest: time.Minute, Stalled: true}}
	}
	if want := "true false true"; judge() != want {
		t.Errorf("beside a peer that waits for metadata: got %s, want %s", judge(), want)
	}
}

func TestAssess(t *testing.T) {
	const second = time.Second
	cut, longCut := Link{State: Unreachable, For: 2 * second}, Link{State: Unreachable, For: 4 * second}
	losing := Link{State: Lossy, Late: lossyLate}
	for _, c := range []struct {
		name    string
		members int32
		fault   func(scene)
		ill     string
		well    []int32
	}{
		{"no fault", 3, func(scene) {}, "", ids(1, 2, 3)},
		{"a blocked port", 3, func(s scene) { s.set(cut, ids(1, 3), 2) }, "2 unreachable", ids(1, 3)},
		{"the controller's blocked port", 3, func(s scene) { s.set(cut, ids(2, 3), 1) }, "1 unreachable", ids(2, 3)},
		{"a broker that cannot dial", 3, func(s scene) { s.set(cut, ids(2), 1, 3) }, "2 unreachable", ids(1, 3)},
		{"a broker whose reports do not arrive", 3, func(s scene) { s.set(cut, ids(1, 3), 2); s[1].Report = nil }, "2 unreachable", ids(1, 3)},
		{"a broker that has only just returned", 3, func(s scene) { s.set(longCut, ids(1, 3), 2); s[1].UpFor = second }, "", ids(1, 3)},
		{"peers that have only just returned", 3, func(s scene) { s.set(longCut, ids(2), 1, 3); s[0].UpFor, s[2].UpFor = second, second }, "", ids(1, 3)},
		{"every link is cut", 3, func(s scene) { s.set(longCut, ids(1, 2, 3), 1, 2, 3) }, "", nil},
		{"old reports vouch for nothing", 3, func(s scene) { s.set(cut, ids(1), 2, 3); s[1].Age, s[2].Age = 2*second, 2*second }, "", nil},
		{"two brokers cannot tell", 2, func(s scene) { s.set(longCut, ids(1), 2) }, "", nil},
		{"an even split", 4, func(s scene) { s.set(longCut, ids(1, 2), 3, 4) }, "", nil},
		{"an uneven split", 5, func(s scene) { s.set(cut, ids(1, 2, 3), 4, 5) }, "4 unreachable, 5 unreachable", ids(1, 2, 3)},

		{"one link, briefly", 3, func(s scene) { s.set(cut, ids(2), 3) }, "", ids(1, 2, 3)},
		{"one link, for longer", 3, func(s scene) { s.set(longCut, ids(2), 3); s.set(longCut, ids(3), 2) }, "3 link", ids(1, 2)},
		{"one link of the controller", 3, func(s scene) { s.set(longCut, ids(3), 2); s[0].Controller, s[2].Controller = false, true }, "2 link", ids(1, 3)},
		{"one link of a sidelined broker", 3, func(s scene) { s.set(longCut, ids(3), 2); s[1].Sidelined = true }, "2 link", ids(1, 3)},

		{"lost packets", 3, func(s scene) { s.set(losing, ids(1, 3), 2) }, "2 lossy", ids(1, 3)},
		{"a sidelined broker still loses some", 3, func(s scene) { s.set(losing, ids(1), 2); s[1].Sidelined = true }, "", ids(1, 3)},
		{"a sidelined broker beside one that loses them", 3, func(s scene) { s.set(losing, ids(1), 2, 3); s[1].Sidelined = true }, "1 lossy", ids(2, 3)},
		{"a busy CPU", 3, func(s scene) { s.set(losing, ids(1, 3), 2); s[1].Report.Starved = true }, "", ids(1, 3)},
		{"lost packets on every link", 3, func(s scene) { s.set(losing, ids(1, 3), 2); s.set(Link{State: Up, Late: 2}, ids(1), 3) }, "", ids(1, 3)},

		{"a hanging disk", 3, func(s scene) { s.job(2, 5*second, 5*second) }, "2 stalled", ids(1, 3)},
		{"one slow sync", 3, func(s scene) { s.job(2, 2*second, 2*second) }, "", ids(1, 3)},
		{"a hang that is over", 3, func(s scene) { s.job(2, 0, time.Minute) }, "", ids(1, 2, 3)},
		{"a very slow disk", 3, func(s scene) { s.job(2, 6*second, 2*second) }, "2 stalled", ids(1, 3)},
		{"a hang among busy disks", 3, func(s scene) { s.job(1, 0, 2*second); s.job(2, 8*second, 8*second); s.job(3, 0, 2*second) }, "2 stalled", ids(1, 3)},
		{"a hang beside a job that has been slow for longer", 3, func(s scene) {
			s.job(1, 0, second)
			s.job(2, time.Minute, second)
			s.job(3, 0, second)
			s[1].Report.Jobs = append(s[1].Report.Jobs, Job{Behind: 9 * second, Longest: 9 * second, Stalled: true})
		}, "2 stalled", ids(1, 3)},
		{"the slowest of busy disks", 3, func(s scene) { s.job(1, 0, second); s.job(2, time.Minute, 2*second); s.job(3, 0, second) }, "", ids(1, 2, 3)},
		{"every disk is very slow", 3, func(s scene) { s.job(1, 0, 3*second); s.job(2, time.Minute, time.Minute); s.job(3, 0, 3*second) }, "", ids(1, 2, 3)},
		{"most disks hang", 3, func(s scene) { s.job(1, 9*second, 9*second); s.job(2, 9*second, 9*second) }, "", ids(3)},
		{"the first of two slow disks", 3, func(s scene) { s.job(1, 6*second, 3*second); s.job(2, 3*second, 3*second) }, "", ids(3)},
		{"a single node", 1, func(s scene) { s.job(1, time.Minute, time.Minute) }, "", ids(1)},
		{"peers without a report", 3, func(s scene) { s.job(1, time.Minute, time.Minute); s[1].Report, s[2].Report = nil, nil }, "", ids(1, 2, 3)},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newScene(c.members)
			c.fault(s)
			v := Assess(DefaultConfig(), s)
			if got := summary(v.Findings); got != c.ill {
				t.Errorf("ill: got %q, want %q", got, c.ill)
			}
			if got := slices.Sorted(maps.Keys(v.Well)); !slices.Equal(got, c.well) {
				t.Errorf("well: got %v, want %v", got, c.well)
			}
		})
	}
}

func summary(findings []Finding) string {
	var all []string
	for _, f := range findings {
		all = append(all, fmt.Sprint(f.Broker, " ", f.Kind))
	}
	return strings.Join(all, ", ")
}

func TestCauseNamesWitnessesAndAddress(t *testing.T) {
	s := newScene(4)
	s.set(Link{State: Unreachable}, ids(1, 3, 4), 2)
	f, _ := Assess(DefaultConfig(), s).Ill(2)
	if want := "nodes 1, 3 and 4 cannot exchange requests with node 2 at h2:7001"; f.Cause != want {
		t.Errorf("got %q, want %q", f.Cause, want)
	}
}

func TestLost(t *testing.T) {
	links := func(a, b LinkState) Report {
		return Report{Broker: 1, Index: 7, Links: []Link{{Peer: 2, State: a}, {Peer: 3, State: b}}}
	}
	among := func(silent ...int32) Report {
		s := newScene(9)
		s.set(Link{State: Unreachable}, ids(1), silent...)
		return *s[0].Report
	}
	stalled := func(job string) Report {
		return Report{Broker: 1, Jobs: []Job{{Name: job, Stalled: true, Stuck: true}}}
	}
	replaced, all := []Report{{Broker: 2, Index: 9, Out: ids(1)}}, ids(1, 2, 3)
	for _, c := range []struct {
		name string
		in   connectivity
		want bool
	}{
		{"cut off", connectivity{own: links(Unreachable, Unanswered), voters: all, unanswered: time.Hour}, true},
		{"an observer that is cut off", connectivity{own: links(Unreachable, Unreachable), voters: ids(2), unanswered: time.Hour}, true},
		{"its zone is cut off", connectivity{own: among(2, 3, 9), voters: all, unanswered: time.Hour}, true},
		{"another zone is cut off", connectivity{own: among(3, 8, 9), voters: all, unanswered: time.Hour}, false},
		{"only voters are silent", connectivity{own: among(2, 3), voters: all, unanswered: time.Hour}, false},
		{"the controller still answers", connectivity{own: links(Unreachable, Unreachable), voters: all}, false},
		{"no controller anywhere", connectivity{own: links(Up, Up), voters: all, unanswered: time.Hour}, false},
		{"one peer is dead, so the other has no quorum", connectivity{own: links(Refused, Unreachable), voters: all, unanswered: time.Hour}, false},
		{"the others need this voter", connectivity{own: links(Unreachable, Unreachable), voters: ids(1, 2), unanswered: time.Hour}, false},
		{"a single node", connectivity{own: Report{Broker: 1}, voters: ids(1), unanswered: time.Hour}, false},
		{"replaced in newer metadata", connectivity{own: links(Up, Up), heard: replaced, voters: all, lagging: time.Second}, true},
		{"only heartbeats pass", connectivity{own: links(Unanswered, Unanswered), voters: all, sidelinedAt: 9, lagging: time.Second}, true},
		{"sidelined, and it knows", connectivity{own: links(Unanswered, Unanswered), voters: all, sidelinedAt: 7, lagging: time.Second}, false},
		{"sidelined, and slow to apply more", connectivity{own: links(Up, Up), heard: replaced, knowsSidelined: true, lagging: 2 * time.Second}, false},
		{"sidelined, and applies no more", connectivity{own: links(Up, Up), heard: replaced, knowsSidelined: true, lagging: time.Minute}, true},
		{"sidelined, with a stuck append", connectivity{own: stalled(JobLeader), replaced: true}, true},
		{"sidelined, with slow appends", connectivity{own: Report{Broker: 1, Jobs: []Job{{Name: JobLeader, Stalled: true}}}, replaced: true}, false},
		{"sidelined, with a slow disk", connectivity{own: stalled(JobCommitLog), replaced: true}, false},
		{"a stuck append, but no successor", connectivity{own: stalled(JobLeader)}, false},
		{"one voter is dead, and an observer has no vote", connectivity{own: Report{Broker: 1, Links: []Link{
			{Peer: 2, State: Refused}, {Peer: 3, State: Unreachable}, {Peer: 4, State: Unreachable},
		}}, voters: all, unanswered: time.Hour}, false},
		{"that metadata is on its way", connectivity{own: links(Up, Up), heard: replaced, voters: all, lagging: time.Millisecond}, false},
		{"replaced in older metadata", connectivity{own: links(Up, Up), heard: []Report{{Broker: 2, Index: 6, Out: ids(1)}}, lagging: time.Second}, false},
	} {
		if why := c.in.lost(DefaultConfig()); (why != "") != c.want {
			t.Errorf("%s: got %q, want lost = %v", c.name, why, c.want)
		}
	}
}

func TestABrokerWithoutMetadataIsNotCalledReplaced(t *testing.T) {
	c := connectivity{own: Report{Broker: 1}, heard: []Report{{Broker: 2, Index: 6, Out: ids(1)}}, lagging: time.Minute}
	const want = "node 2 has the metadata, but this broker has not been able to read it from its backend"
	if got := c.lost(DefaultConfig()); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestJobStalls(t *testing.T) {
	cfg := DefaultConfig()
	for _, c := range []struct {
		name       string
		step, idle time.Duration
		want       bool
	}{
		{"fast steps without a pause", 900 * time.Millisecond, 0, false},
		{"slow steps without a pause", 2 * time.Second, 0, true},
		{"a slow step now and then", 4 * time.Second, 3 * time.Second, false},
		{"one endless step", time.Hour, 0, true},
	} {
		var j job
		stalled, start := false, time.Now()
		for at := time.Duration(0); at < time.Minute; at += cfg.tick() {
			age := at % (c.step + c.idle)
			if age > c.step {
				age = 0
			}
			found := j.observe(cfg, age, start.Add(at))
			if stalled = stalled || found.Stalled; stalled && at < cfg.StallTimeout {
				t.Fatalf("%s: stalled after only %v", c.name, at)
			}
		}
		if stalled != c.want {
			t.Errorf("%s: got stalled = %v, want %v", c.name, stalled, c.want)
		}
		if found := j.observe(cfg, 0, start.Add(time.Minute+cfg.memory())); found != (Job{}) {
			t.Errorf("%s: got %+v long after the last step", c.name, found)
		}
	}
}

func TestNeighbours(t *testing.T) {
	many := ids(1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12)
	if got, want := neighbours(many[:7], 2, 2), ids(1, 3, 4, 5, 6, 7); !slices.Equal(got, want) {
		t.Errorf("of 7: got %v, want %v", got, want)
	}
	if got, want := neighbours(many, 2, 8), ids(1, 3, 4, 5, 8, 11, 12); !slices.Equal(got, want) {
		t.Errorf("of 12: got %v, want %v", got, want)
	}
}

func TestBrokerWithHangingFetchersCanLead(t *testing.T) {
	cfg := Config{StallTimeout: time.Second}
	fetcher, commits := Job{Name: JobFetcher, Longest: time.Hour, Stalled: true}, Job{Name: JobCommitLog, Longest: time.Hour, Stalled: true}
	if cannotLead(cfg, []Job{fetcher}) {
		t.Error("a broker is down because of its fetchers alone")
	}
	if !cannotLead(cfg, []Job{fetcher, commits}) {
		t.Error("a hanging fetcher hides a hanging commit log")
	}
}

func TestSlowStepsCountWithALongStallTimeout(t *testing.T) {
	var j job
	if found := j.observe(Config{SessionTimeout: time.Second, StallTimeout: time.Minute}, 2*time.Second, time.Now()); found.Longest != 2*time.Second {
		t.Errorf("got %+v, want the step as the longest", found)
	}
}
