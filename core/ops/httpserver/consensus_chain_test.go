package httpserver

import (
	"log/slog"
	"net/http"
	"testing"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensustest"
	"github.com/quorate/quorate/core/adminclient/switchstatus"
	"github.com/quorate/quorate/core/cluster/backendswitch"
	"github.com/quorate/quorate/core/cluster/commithealth"
)

// preparing is a node during the first step of a switch. It is an observer if no backend runs on it.
type preparing []backendswitch.Running

func (p preparing) Observer() bool                   { return len(p) == 0 }
func (p preparing) Running() []backendswitch.Running { return p }
func (preparing) Logs() commithealth.Logs            { return commithealth.Logs{} }

func (p preparing) Overview([]consensus.Member) switchstatus.Overview {
	return switchstatus.Overview{Backend: "old", Generation: 3, Switch: switchstatus.Status{Step: "prepare"}}
}

func TestStatusDuringASwitch(t *testing.T) {
	current, next := consensustest.NewFake(), consensustest.NewFake()
	current.Elect(1)
	next.SetDown(true)
	get := func(node preparing) ConsensusStatus {
		mux := http.NewServeMux()
		WithConsensus(1, current, func() uint64 { return 7 }, nil, node)(mux, slog.New(slog.DiscardHandler))
		return status(t, mux)
	}
	member := preparing{
		{Number: 3, Backend: "old", Role: "current", Client: current},
		{Number: 4, Backend: "new", Role: "next", Client: next},
	}
	s := get(member)
	if s.Name != "old" || s.Generation != 3 || s.Plugin.State != "running" || len(s.Backends) != 2 {
		t.Fatalf("a member: got %+v", s)
	}
	if b := s.Backends[1]; b.Name != "new" || b.Use != "next" || b.Generation != 4 || b.Plugin.State == "running" {
		t.Errorf("the next backend: got %+v", b)
	}
	if s := get(nil); !s.IsObserver() || s.Replica.AppliedIndex != 7 || len(s.Config.Members) != 1 || s.Switch.Step != "prepare" || s.Error != "" {
		t.Errorf("an observer: got %+v", s)
	}
	current.SetDown(true)
	if s := get(member); s.Error == "" || s.Switch.Step != "prepare" || len(s.Backends) != 2 {
		t.Errorf("the current backend is down: got %+v, want an error and the switch", s)
	}
}
