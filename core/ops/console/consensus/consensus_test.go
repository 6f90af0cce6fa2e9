package consensus

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/core/adminclient/logletstatus"
	"github.com/quorate/quorate/core/adminclient/switchstatus"
	"github.com/quorate/quorate/core/cluster/commithealth"
	"github.com/quorate/quorate/core/ops/console/frame"
	"github.com/quorate/quorate/core/ops/httpserver"
	"github.com/quorate/quorate/core/ops/impersonation"
)

// healthy returns three voters, of which node 2 leads term 4 and node 3 is five entries behind.
func healthy() (all nodes) {
	members := []httpserver.Member{{Replica: 1, Broker: 1, Role: "voter"}, {Replica: 2, Broker: 2, Role: "voter"}, {Replica: 3, Broker: 3, Role: "voter"}}
	for id := int32(1); id <= 3; id++ {
		all = append(all, impersonation.Reply[Node]{Broker: id, Value: Node{Log: httpserver.ConsensusStatus{
			Node: id, Name: "etcd-raft", Config: httpserver.Configuration{Members: members},
			Replica: httpserver.ReplicaStatus{Role: "follower", Term: 4, CommitIndex: 100, AppliedIndex: 100},
		}}})
	}
	all[1].Value.Log.Replica.Role = "leader-ready"
	all[1].Value.Log.Peers = []httpserver.PeerProgress{{Replica: 1, Match: 100}, {Replica: 3, Match: 97}}
	all[2].Value.Log.Replica.AppliedIndex = 95
	return all
}

func TestDescribeLog(t *testing.T) {
	down := errors.New("down")
	for _, tt := range []struct {
		name              string
		change            func(nodes) nodes
		replicas, problem string
	}{
		{"healthy", func(n nodes) nodes { return n }, "follower 0, leader 0, follower 5", ""},
		{"a follower is down", func(n nodes) nodes {
			n[2].Err = down
			return n
		}, "follower 0, leader 0, down 3", "works without node 3, but would stop"},
		{"a voter has never registered", func(n nodes) nodes { return n[:2] }, "follower 0, leader 0, not registered 3", "without node 3"},
		{"the leader is down", func(n nodes) nodes {
			n[1].Err = down
			return n
		}, "follower 0, down -1, follower 5", "has no leader"},
		{"no majority", func(n nodes) nodes {
			n[1].Err, n[2].Value.Log.Error, n[2].Value.Log.Plugin.State = down, "unavailable", "backoff"
			return n
		}, "follower 0, down -1, plugin backoff 5", "no majority without nodes 2,3"},
		{"a deposed leader does not know it", func(n nodes) nodes {
			n[0].Value.Log.Replica.Role, n[0].Value.Log.Replica.Term = "leader-ready", 3
			return n
		}, "former leader 0, leader 0, follower 5", ""},
		{"a fixed member has lost its disk", func(n nodes) nodes {
			n[2].Value.Log.Replica.Role = "observer"
			return n
		}, "follower 0, leader 0, observer 5", "works without node 3"},
		{"no plugin answers", func(n nodes) nodes {
			n[0].Value.Log = httpserver.ConsensusStatus{Error: "unavailable", Plugin: httpserver.PluginStatus{State: "backoff"}}
			return n[:1]
		}, "plugin backoff -1", "No replica"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			all, silent := tt.change(healthy()), absences{}
			for _, id := range all.silent() {
				silent[id] = frame.BrokerState{Tone: "bad", Text: "down"}
			}
			v := describeLog(all, silent, nil)
			var rows []string
			for _, r := range v.Replicas {
				rows = append(rows, fmt.Sprint(r.Role.Text, " ", r.Lag))
			}
			if got := strings.Join(rows, ", "); got != tt.replicas {
				t.Errorf("got %s, want %s", got, tt.replicas)
			}
			if !strings.Contains(v.Problem.Text, tt.problem) || (v.Problem.Text == "") != (tt.problem == "") {
				t.Errorf("got the problem %q, want %q", v.Problem.Text, tt.problem)
			}
		})
	}
}

func TestDescribeSwitch(t *testing.T) {
	all := healthy()
	if got := describeSwitch(all); got != nil {
		t.Errorf("while all is quiet: got %+v", got)
	}
	all[1].Value.Log.Switch = switchstatus.Status{From: "a", To: "b", Step: "copy", WaitingFor: []int32{3}}
	if got := describeSwitch(all); got.Waiting != "node 3" || !got.Steps[1].Done || got.Steps[2].Done || !got.Steps[2].Current {
		t.Errorf("got %+v", got)
	}
	all[1].Value.Log.Replica.Role, all[2].Value.Log.Switch.Step = "follower", "begin"
	if got := describeSwitch(all); got.Step != "begin" {
		t.Errorf("without a leader: got %+v, want the furthest step", got)
	}
}

func TestLogletsAreShownAsTheirLeaderSeesThem(t *testing.T) {
	all := healthy()
	view := func(node int, id uint64, term, leader int32, lag int64) logletstatus.Loglet {
		l := logletstatus.Loglet{ID: id, Leader: leader, Members: []logletstatus.Member{{Broker: 3, LagBytes: lag}, {Broker: 1, InSync: true}, {Broker: 2, InSync: true}}}
		own := &all[node-1].Value.Topics
		own.Loglets, own.Local = append(own.Loglets, l), append(own.Local, httpserver.LogletReplica{Loglet: id, Terms: term})
		return l
	}
	stale := view(1, 7, 1, 1, 0)
	view(2, 7, 2, 2, 2048)
	view(3, 7, 2, 2, 1)
	view(2, 8, 1, 2, 0) // carries only hidden topics
	rows := describeLoglets(all, nil, logletstatus.Report{Loglets: []logletstatus.Loglet{stale}})
	if want := "[{1 {in sync } } {2 {leader ok} } {3 {out of sync warn} 2 KiB}]"; len(rows) != 1 || rows[0].Term != 2 || fmt.Sprint(rows[0].Replicas) != want {
		t.Errorf("got %+v, want one with %s", rows, want)
	}
	rows = describeLoglets(all, absences{1: {Tone: "bad", Text: "cut off"}}, logletstatus.Report{Loglets: []logletstatus.Loglet{stale}})
	if got := rows[0].Replicas[0].State; got != (badge{"cut off", "bad"}) {
		t.Errorf("a member on a silent node: got %+v", got)
	}
}

func TestALogThatCommitsNothingIsAProblem(t *testing.T) {
	all := healthy()
	all[0].Value.Log.Logs = commithealth.Logs{Metadata: commithealth.NoCommits, Loglets: map[uint64]commithealth.State{2: commithealth.NoCommits}}
	if got := describeLog(all, nil, nil).Problem; got.Tone != "bad" || !strings.Contains(got.Text, "commits nothing") {
		t.Errorf("the metadata log: got %+v", got)
	}
	if got := describeLoglets(all, nil, logletstatus.Report{Loglets: []logletstatus.Loglet{{ID: 2}}})[0]; !got.troubled || got.Problem == "" {
		t.Errorf("the loglet: got %+v", got)
	}
}
