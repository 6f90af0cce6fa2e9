package restoreplan

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/consensus/consensustest/ports"
	"github.com/quorate/quorate/test/must"
)

// meetingConfigs returns the configs of three nodes whose logs know each other.
func meetingConfigs(t *testing.T) []MeetingConfig {
	t.Helper()
	reserved, err := ports.Reserve(3)
	must.NoError(t, err)
	t.Cleanup(func() { must.NoError(t, reserved.Release()) })
	nodes := map[int32]string{}
	for i, port := range reserved.Numbers {
		nodes[int32(i+1)] = fmt.Sprint("127.0.0.1:", port)
	}
	var all []MeetingConfig
	for id := int32(1); id <= 3; id++ {
		self := Hello{Cluster: "c", Node: id, Address: nodes[id], Log: &Position{Index: 1}, Nodes: maps.Clone(nodes)}
		all = append(all, MeetingConfig{Self: self, Bind: nodes[id], Timeout: time.Minute, Linger: time.Minute})
	}
	return all
}

func TestMeeting(t *testing.T) {
	tests := []struct {
		name   string
		change func([]MeetingConfig) []MeetingConfig
		fails  int32 // the node that gives up after gathering
		want   string
	}{
		{name: "all", want: "[1 2 3]"},
		{name: "an outdated log lacks a node", want: "[1 2 3]", change: func(all []MeetingConfig) []MeetingConfig {
			delete(all[0].Self.Nodes, 3)
			all[0].Self.Log = &Position{}
			return all
		}},
		{name: "another file", want: "was given another file", change: func(all []MeetingConfig) []MeetingConfig {
			all[2].Self.Options = "other"
			return all
		}},
		{name: "a node is left out", want: "node 3 at 127.0.0.1:", change: func(all []MeetingConfig) []MeetingConfig {
			all[0].Timeout, all[1].Timeout = 200*time.Millisecond, 200*time.Millisecond
			return all[:2]
		}},
		{name: "a node is lost", want: "[1 2]", change: func(all []MeetingConfig) []MeetingConfig {
			all[0].Without, all[1].Without = []int32{3}, []int32{3}
			return all[:2]
		}},
		{name: "a node fails", fails: 2, want: "disk full"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			configs := meetingConfigs(t)
			if tt.change != nil {
				configs = tt.change(configs)
			}
			var nodes sync.WaitGroup
			for _, cfg := range configs {
				m, err := NewMeeting(cfg)
				must.NoError(t, err)
				nodes.Go(func() {
					defer m.Close()
					var values []int32
					_, err := m.Gather(t.Context())
					if err == nil && cfg.Self.Node == tt.fails {
						err = errors.New("disk full")
						m.Fail(t.Context(), err)
					}
					if err == nil {
						values, err = Exchange(t.Context(), m, Surveyed, cfg.Self.Node)
					}
					if got := fmt.Sprint(values, err); !strings.Contains(got, tt.want) {
						t.Errorf("node %d got %s, want %s", cfg.Self.Node, got, tt.want)
					}
				})
			}
			nodes.Wait()
		})
	}
}

func TestMeetingRefusesAnotherRelease(t *testing.T) {
	configs := meetingConfigs(t)
	configs[0].Linger = 0
	m, err := NewMeeting(configs[0])
	must.NoError(t, err)
	defer m.Close()
	must.NoError(t, m.recordHello(configs[1].Self)) // it names no protocol
	if _, err := m.Gather(t.Context()); !errors.Is(err, ErrDisagree) || !strings.Contains(err.Error(), "nodes 2 and 1 run different releases") {
		t.Errorf("got %v, want a refusal that names both nodes", err)
	}
}
