package backend

import (
	"fmt"
	"testing"

	"github.com/quorate/quorate/core/cluster/backendswitch"
	"github.com/quorate/quorate/core/node/configs"
)

func TestPortOffset(t *testing.T) {
	current := func(number uint64, backend string) backendswitch.Generation {
		return backendswitch.Generation{Number: number, Backend: backend}
	}
	tests := []struct {
		name       string
		current    backendswitch.Generation
		remembered definitions
		of         backendswitch.Generation
		want       int
	}{
		{"the first backend, again", current(1, "hashicorp-raft"), nil, current(2, "etcd-raft"), 0},
		{"a built-in backend", current(0, "etcd-raft"), nil, current(1, "hashicorp-raft"), 200},
		{"a plugin", current(0, "etcd-raft"), nil, current(1, "a"), 300},
		{"the second plugin", current(1, "a"), definitions{{Generation: 1, Backend: "a", PortOffset: 300}}, current(2, "b"), 400},
		{"the second plugin after a restart", current(2, "b"), definitions{{Generation: 2, Backend: "b", PortOffset: 400}}, current(2, "b"), 400},
		{"the third plugin", current(2, "b"), definitions{{Generation: 2, Backend: "b", PortOffset: 400}}, current(3, "a"), 300},
	}
	for _, tt := range tests {
		r := resolver{remembered: tt.remembered}
		r.logs.First, r.logs.Current = "etcd-raft", tt.current
		if got := r.portOffset(tt.of); got != tt.want {
			t.Errorf("%s: got %d, want %d", tt.name, got, tt.want)
		}
	}
}

// The file wins, but what it omits of a backend that it no longer chooses is remembered.
func TestMerged(t *testing.T) {
	g := backendswitch.Generation{Number: 1, Backend: "hashicorp-raft"}
	r := resolver{cfg: configs.Dev(), remembered: definitions{{
		Generation: 1, Backend: g.Backend, Listen: "127.0.0.1:8000", Options: map[string]any{"log_store": "raft-wal", "max_append_entries": 1},
	}}}
	r.cfg.Consensus.Options = map[string]any{"max_append_entries": 2, "log_cache_bytes": 3}
	for chosen, want := range map[string]string{
		"etcd-raft":      "127.0.0.1:8000 map[log_store:raft-wal max_append_entries:2]",
		"hashicorp-raft": "127.0.0.1:8000 map[max_append_entries:2]",
	} {
		r.cfg.Consensus.Backend = chosen
		d, err := r.merged(g)
		if got := fmt.Sprint(d.Listen, " ", d.Options); err != nil || got != want {
			t.Errorf("with %s chosen: got %s, %v, want %s", chosen, got, err, want)
		}
	}
}
