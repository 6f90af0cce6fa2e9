package commithealth

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/consensus"
)

// Each letter of a history is one second, and has the resulting state below it: committing (.), no leader (L) or no commits (C).
func TestTracker(t *testing.T) {
	steps := map[rune]func(*Sample){
		'.': func(*Sample) {},
		'c': func(s *Sample) { s.Applied.Sequence++; s.Proposing = false },
		'b': func(s *Sample) { s.Applied.Sequence++; s.Proposing = true }, // busy
		'p': func(s *Sample) { s.Proposing = true },
		'o': func(s *Sample) { s.Outdated = true },
		'x': func(s *Sample) { s.Lead = consensus.Leadership{Term: s.Lead.Term + 1, Role: consensus.Candidate} },
		'e': func(s *Sample) { // another node is elected
			s.Lead = consensus.Leadership{Term: s.Lead.Term + 1, Leader: 2}
			s.Applied, s.Proposing = consensus.Gate{Term: s.Lead.Term}, false
		},
		'f': func(s *Sample) { s.Lead = consensus.Leadership{Term: s.Lead.Term + 1, Leader: 2} }, // and this one falls behind
		'u': func(s *Sample) {
			s.Lead = consensus.Leadership{Term: s.Lead.Term + 1, Leader: 1, Role: consensus.Leader}
		},
	}
	letters := map[State]string{Committing: ".", NoLeader: "L", NoCommits: "C"}
	for name, tt := range map[string][2]string{
		"idle": {
			"c.............",
			"..............",
		},
		"busy": {
			"bbbbbbbbbbbb",
			"............",
		},
		"a failover with several elections": {
			"cxexexe.c",
			".L.L.L...",
		},
		"campaigns that fail": {
			"cxxxxxxxxxxxxe",
			".LLLLLLLLLLLL.",
		},
		"a follower that lags": {
			"cf............",
			".LLLLLLLLLLLLL",
		},
		"a proposal that hangs": {
			"cp.................c",
			"......CCCCCCCCCCCCC.",
		},
		"a leader that never gets ready": {
			"cu.......",
			".LLLLLCCC",
		},
		"terms that end before they commit": {
			"cexexexexexexec",
			"..L.L.LCCCCCCC.",
		},
		"a failure outlasts the election of a successor": {
			"cp.....e......e..........",
			"......CCCCCCCCCCCCCCCCCC.",
		},
		"a leader that has been replaced": {
			"cp......o..",
			"......CCLLL",
		},
		"a former leader that is cut off": {
			"cp.....x..........",
			"......CCCCCCCCCCCL",
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := Sample{Applied: consensus.Gate{Term: 1}, Lead: consensus.Leadership{Term: 1, Leader: 1, Role: consensus.LeaderReady}}
			var tracker Tracker
			var got strings.Builder
			for _, step := range tt[0] {
				steps[step](&s)
				got.WriteString(letters[tracker.Observe(func() Sample { return s })])
				time.Sleep(time.Second)
			}
			if got.String() != tt[1] {
				t.Errorf("%s:\n     %s\ngot  %s\nwant %s", name, tt[0], &got, tt[1])
			}
		})
	}
}

func TestLogsOfSeveralNodes(t *testing.T) {
	for want, states := range map[State][]State{
		"":         {"", ""},
		NoLeader:   {NoLeader, "", NoLeader},
		Committing: {NoLeader, Committing, NoLeader},
		NoCommits:  {Committing, NoCommits, Committing, NoLeader},
	} {
		var all Logs
		for _, state := range states {
			all.Add(Logs{Metadata: state, Loglets: map[uint64]State{2: state}})
		}
		if all.Metadata != want || len(all.LogletsIn(want)) != 1 {
			t.Errorf("%q: got %+v, want %q", states, all, want)
		}
	}
}
