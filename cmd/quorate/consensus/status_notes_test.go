package consensus

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/adminclient/diagnosis"
	"github.com/quorate/quorate/core/adminclient/switchstatus"
	"github.com/quorate/quorate/core/cluster/commithealth"
	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/core/ops/httpserver"
)

// inLargeCluster returns a node's status in a cluster of three voters and 47 observers, which node 2 leads.
func inLargeCluster(node int32, role string) httpserver.ConsensusStatus {
	s := httpserver.ConsensusStatus{Node: node, Replica: httpserver.ReplicaStatus{Role: role, Leader: 2}}
	for id := int32(1); id <= 50; id++ {
		if id <= 3 {
			s.Config.Members = append(s.Config.Members, httpserver.Member{Replica: uint64(id), Broker: id, Role: "voter"})
		} else {
			s.Observers = append(s.Observers, switchstatus.Observer{Broker: id})
		}
	}
	return s
}

func TestBelowTheTable(t *testing.T) {
	stale, leader := inLargeCluster(1, "follower"), inLargeCluster(2, "leader-ready")
	stale.Switch = switchstatus.Status{Wishes: map[int32]string{1: "mine"}}
	leader.Switch = switchstatus.Status{From: "etcd-raft", To: "mine", Step: "prepare", WaitingFor: []int32{3}, GivenUp: "it said \x1b[2J"}
	leader.Backends = []httpserver.BackendStatus{
		{Name: "etcd-raft", Use: "current"},
		{Name: "mine", Use: "next", Generation: 2, Role: "candidate", Plugin: httpserver.PluginStatus{PID: 77, State: "running"}},
	}
	for _, tt := range []struct {
		name     string
		statuses []httpserver.ConsensusStatus
		want     string
	}{
		{"nothing to note", []httpserver.ConsensusStatus{{Node: 1, Replica: httpserver.ReplicaStatus{Leader: 1}}}, ""},
		{"an observer", []httpserver.ConsensusStatus{inLargeCluster(9, "observer")}, "members: nodes 1,2,3; node 2 leads\nobservers: nodes 4-50\n"},
		{"the leader knows best", []httpserver.ConsensusStatus{stale, leader}, `NODE  ALSO RUNS  AS    GENERATION  ROLE       PID  RESTARTS  STATE
   2  mine       next           2  candidate   77         0  running

observers: nodes 4-50
switching from etcd-raft to mine: step 1 of 6, prepare (starting the new backend); waiting for node 3
the last attempt was given up: it said \x1b[2J
the backend has not changed; to cancel, change consensus/backend back and send SIGHUP
`},
	} {
		var out strings.Builder
		err := printStatus(&out, output.Table, tt.statuses, false)
		if _, got, _ := strings.Cut(out.String(), "\n\n"); err != nil || got != tt.want {
			t.Errorf("%s: got %v and\n%swant\n%s", tt.name, err, got, tt.want)
		}
	}
}

func TestTroublesAdviseWaitingOnlyWhereThatHelps(t *testing.T) {
	for name, tt := range map[string]struct {
		plugin              httpserver.PluginStatus
		state, text, advice string
	}{
		"one crash": {
			httpserver.PluginStatus{State: "backoff", LastExit: "killed"},
			"backoff", "is restarting its plugin: killed", diagnosis.PluginAdvice(false),
		},
		"a missing file": {
			httpserver.PluginStatus{State: "backoff", LastExit: "no file", KeepsFailing: true},
			"backoff (keeps failing)", "has a plugin that keeps failing: no file", diagnosis.PluginAdvice(true),
		},
		"a crash loop": {
			httpserver.PluginStatus{State: "running", LastExit: "a bug", CrashLoop: true, KeepsFailing: true},
			"running (crash loop)", "has a plugin that keeps failing: a bug", diagnosis.PluginAdvice(true),
		},
		"a store that is away": {
			httpserver.PluginStatus{State: "running", StoreProblem: "refused"},
			"running (store unreachable)", "cannot use its store: refused", diagnosis.StoreAdvice(""),
		},
		"a store that has gone back": {
			httpserver.PluginStatus{State: "running", StoreProblem: "it is empty", StoreProblemKind: consensus.StoreLost},
			"running (store lost entries)", "finds that its store has lost entries: it is empty", humanize.LostStoreAdvice,
		},
		"a slow store": {
			httpserver.PluginStatus{State: "running", StoreProblem: "late", StoreProblemKind: consensus.StoreSlow},
			"running (store slow)", "cannot use its store: late", diagnosis.StoreAdvice(consensus.StoreSlow),
		},
	} {
		got := troubles([]httpserver.ConsensusStatus{{Node: 1, Plugin: tt.plugin}, {Node: 2, Plugin: tt.plugin}})
		want := []string{"node 1 " + tt.text, "node 2 " + tt.text, "what to do: " + tt.advice}
		if state := pluginState(tt.plugin); !slices.Equal(got, want) || state != tt.state {
			t.Errorf("%s: got %q and %q, want %q and %q", name, state, got, tt.state, want)
		}
	}
	if got := troubles([]httpserver.ConsensusStatus{{Node: 1}}); len(got) != 1 || !strings.Contains(got[0], humanize.LostBackendPage) {
		t.Errorf("without a leader: got %q", got)
	}
}

func TestTroublesNameLogsThatCommitNothing(t *testing.T) {
	leader := httpserver.ConsensusStatus{Node: 1, Replica: httpserver.ReplicaStatus{Leader: 1}}
	leader.Logs = commithealth.Logs{Metadata: commithealth.NoCommits, Loglets: map[uint64]commithealth.State{2: commithealth.NoLeader, 3: commithealth.Committing}}
	want := []string{"the metadata log elects leaders, but commits nothing", "loglet 2 has no leader", "what to do: " + humanize.NoCommitsAdvice}
	if got := troubles([]httpserver.ConsensusStatus{leader}); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestRowsOfObservers(t *testing.T) {
	leader, asked := inLargeCluster(2, "leader-ready"), inLargeCluster(4, "observer")
	if rows := statusRows([]httpserver.ConsensusStatus{leader, asked}, false); len(rows) != 2 {
		t.Errorf("a large cluster: got %d rows, want those of the two nodes that were asked", len(rows))
	}
	leader.Observers = []switchstatus.Observer{{Broker: 4, Replica: 6}, {Broker: 5, Replica: 7, Applied: 8, Fenced: true}}
	leader.Replica.CommitIndex, asked.Replica.AppliedIndex, asked.Observers = 10, 9, leader.Observers
	got := fmt.Sprint(statusRows([]httpserver.ConsensusStatus{leader, asked}, false)[1:])
	if want := "[[4 6 observer - - - 9 1 - - - - - running - - - -] [5 7 observer - - - 8 2 - - - - - fenced - - - -]]"; got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}
