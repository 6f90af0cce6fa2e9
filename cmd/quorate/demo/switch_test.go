package demo

import (
	"testing"
	"time"

	"github.com/quorate/quorate/core/adminclient/switchstatus"
	"github.com/quorate/quorate/core/ops/httpserver"
)

func TestSwitchWatch(t *testing.T) {
	one, two := make([]httpserver.BackendStatus, 1), make([]httpserver.BackendStatus, 2)
	for _, tt := range []struct {
		name    string
		status  httpserver.ConsensusStatus
		after   time.Duration
		steps   int
		over    bool
		failure string
	}{
		{"wishes are arriving", httpserver.ConsensusStatus{Switch: switchstatus.Status{Blocked: "not all"}}, time.Second, 0, false, ""},
		{"blocked", httpserver.ConsensusStatus{Switch: switchstatus.Status{Blocked: "too small"}}, time.Minute, 0, true, "the switch cannot start: too small"},
		{"an earlier failure", httpserver.ConsensusStatus{Switch: switchstatus.Status{Step: "copy", GivenUp: "old", Failures: 1}}, 0, 3, false, ""},
		{"given up", httpserver.ConsensusStatus{Switch: switchstatus.Status{GivenUp: "it died", Failures: 2}}, 0, 0, true, "the switch was given up: it died"},
		{"the old backend still runs", httpserver.ConsensusStatus{Name: "new", Backends: two}, 0, 0, false, ""},
		{"done", httpserver.ConsensusStatus{Name: "new", Backends: one}, 0, 6, true, ""},
	} {
		steps := 0
		w := switchWatch{to: "new", failures: 1, show: func(string) { steps++ }}
		w.see(tt.status, w.begun) // a step is shown once
		if over, failure := w.see(tt.status, w.begun.Add(tt.after)); over != tt.over || failure != tt.failure || steps != tt.steps {
			t.Errorf("%s: got %v, %q and %d steps", tt.name, over, failure, steps)
		}
	}
}

func TestPluginsGetNamesOfTheirOwn(t *testing.T) {
	for _, tt := range []struct{ plugin, current, want string }{
		{"my-raft", "etcd-raft", "my-raft"},
		{"my-raft", "my-raft", "my-raft-2"},
		{"hashicorp-raft", "etcd-raft", "plugin-hashicorp-raft"},
		{"external", "etcd-raft", "plugin-external"},
		{"My Raft/2", "etcd-raft", "my-raft-2"},
	} {
		if got := pluginBackend(Plugin{Name: tt.plugin, Path: "/p"}).namedUnlike(backend{name: tt.current}); got.name != tt.want {
			t.Errorf("%s after %s: got %s, want %s", tt.plugin, tt.current, got.name, tt.want)
		}
	}
}
