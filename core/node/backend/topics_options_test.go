package backend

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/core/node/backend/backendtest"
	"github.com/quorate/quorate/core/replication/loglet"
)

// raftSite launches hashicorp-raft for topics. It has one log, which was created with the default log_store.
type raftSite struct {
	*site
	topics *Topics
}

const (
	unsuitable = "log_store: raft-wal"
	mistyped   = "max_append_entries: many"
	harmless   = "max_append_entries: 40"
)

func raftFile(options string) string {
	return "consensus: {backends: {hashicorp-raft: {options: {" + options + "}}}}"
}

func newRaftSite(t *testing.T) *raftSite {
	s := &raftSite{site: newSite(t)}
	s.startNode("")
	t.Cleanup(func() { s.stop() })
	b, stop := s.launchTopics(s.topics, "hashicorp-raft")
	s.Must(b.OpenGroup(t.Context(), consensus.GroupSpec{
		ID: 2, Name: "loglet", Mode: consensus.OpenBootstrap, Members: []consensus.Member{{ReplicaID: 7, BrokerID: 1, Address: "127.0.0.1:0", Role: consensus.Voter}},
	}))
	stop()
	return s
}

func (s *raftSite) startNode(options string) {
	s.topics = s.topicsOf(raftFile(options))
	s.topics.Embed = func(name string) (consensus.Backend, error) { return backendtest.BuiltIn[name](), nil }
}

// open launches the backend as a loglet would, until the log opens. It returns the number of launches, and the node's refusal then.
func (s *raftSite) open() (launches int, refusal string) {
	s.T.Helper()
	for launches = 1; launches < 3; launches++ {
		b, err := s.topics.Launch(s.T.Context(), "hashicorp-raft")
		s.Must(err)
		err = b.OpenGroup(s.T.Context(), loglet.GroupSpec(2))
		if err == nil {
			refusal = s.topics.Config.Refusal()
			s.background(b.Run)()
			return launches, refusal
		}
		if !errors.Is(err, loglet.ErrRelaunch) || errors.Is(err, consensus.ErrDataIncompatible) {
			s.background(b.Run)()
			s.T.Fatalf("the member got the error %v", err)
		}
		if err := b.Run(s.T.Context()); !errors.Is(err, loglet.ErrRelaunch) {
			s.T.Fatalf("the backend ended with %v", err)
		}
	}
	s.T.Fatal("the backend is launched again and again")
	return 0, ""
}

func (s *raftSite) want(when string, launches int, refusal, recorded string) {
	s.T.Helper()
	gotLaunches, gotRefusal := s.open()
	remembered, err := survey{cfg: s.topics.Config.Current()}.remembered("hashicorp-raft")
	s.Must(err)
	var gotRecorded string
	for _, d := range remembered {
		for name, value := range d.Options {
			gotRecorded += fmt.Sprint(name, ": ", value)
		}
	}
	if gotLaunches != launches || !strings.Contains(gotRefusal, refusal) || (gotRefusal == "") != (refusal == "") || gotRecorded != recorded {
		s.T.Fatalf("%s: got %d launches, the refusal %q and the recorded options %q; want %d, %q and %q",
			when, gotLaunches, gotRefusal, gotRecorded, launches, refusal, recorded)
	}
}

func TestLaunchReturnsToTheOptionsThatOpenedTheLogs(t *testing.T) {
	for name, tt := range map[string]struct {
		options  string
		restart  bool
		launches int
		refusal  string
	}{
		"a reload that does not suit the log":  {unsuitable, false, 2, "created with log_store seglog"},
		"a restart that does not suit the log": {unsuitable, true, 2, "created with log_store seglog"},
		"a reload with a typing error":         {mistyped, false, 1, "max_append_entries"},
		"a restart with a typing error":        {mistyped, true, 1, "max_append_entries"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newRaftSite(t)
			if tt.restart {
				s.stop()
				s.startNode(tt.options)
			} else {
				s.reloadTopics(s.topics, raftFile(tt.options))
			}
			s.want("at first", tt.launches, tt.refusal, "")
			s.want("at the next launch", 1, tt.refusal, "")
			s.reloadTopics(s.topics, raftFile(harmless))
			s.want("once the file is corrected", 1, "", harmless)
			s.reloadTopics(s.topics, raftFile(mistyped))
			s.want("after another typing error", 1, "max_append_entries", harmless)
		})
	}
}

// The host may take new options before any log is open, and the backend may be stopped before one is.
func TestOptionsAreUnprovenUntilALogOpens(t *testing.T) {
	s := newRaftSite(t)
	b, stop := s.launchTopics(s.topics, "hashicorp-raft")
	s.reloadTopics(s.topics, raftFile(unsuitable))
	restarts := b.(*topicsProcess).restarts
	spec, err := restarts.spec(t.Context())
	s.Must(err)
	restarts.restarted(spec, b.Describe())
	stop()
	_, stop = s.launchTopics(s.topics, "hashicorp-raft")
	stop()
	s.want("in the end", 2, "created with log_store seglog", "")
}

func TestLaunchHeedsTheRefusalOfTheLastHost(t *testing.T) {
	s := newRaftSite(t)
	b, stop := s.launchTopics(s.topics, "hashicorp-raft")
	s.reloadTopics(s.topics, raftFile(harmless))
	restarts := b.(*topicsProcess).restarts
	spec, err := restarts.spec(t.Context())
	s.Must(err)
	restarts.failed(spec, errors.New("the wrong store"))
	stop()
	s.want("after the refusal", 1, "the wrong store", "")
	s.reloadTopics(s.topics, raftFile(harmless))
	s.want("after another reload", 1, "", harmless)
}

func TestInterruptedCheckRefusesNothing(t *testing.T) {
	s := newRaftSite(t)
	b, stop := s.launchTopics(s.topics, "hashicorp-raft")
	defer stop()
	s.reloadTopics(s.topics, raftFile(harmless))
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if renews := b.(*topicsProcess).restarts.renews(ended, host.Running{}); renews || s.topics.Config.Refusal() != "" {
		t.Errorf("got a renewal: %t, and the refusal %q", renews, s.topics.Config.Refusal())
	}
}

// picky is a backend that starts only without options.
type picky struct {
	consensus.Backend
	refusal error
}

func (p picky) Start(ctx context.Context, cfg consensus.StartConfig) error {
	if strings.Contains(string(cfg.Options), "max_append_entries") {
		return p.refusal
	}
	return p.Backend.Start(ctx, cfg)
}

// The recorded options may lead to a store that the operator has abandoned.
func TestRestartedNodeFallsBackOnlyForItsData(t *testing.T) {
	for refusal, fallsBack := range map[error]bool{consensus.ErrInvalidArgument: false, consensus.ErrDataIncompatible: true} {
		t.Run(refusal.Error(), func(t *testing.T) {
			s := newRaftSite(t)
			s.stop()
			s.startNode(harmless)
			s.topics.Embed = func(name string) (consensus.Backend, error) { return picky{backendtest.BuiltIn[name](), refusal}, nil }
			b, err := s.topics.Launch(t.Context(), "hashicorp-raft")
			if err == nil {
				s.background(b.Run)()
			}
			if fallsBack && err != nil || !fallsBack && !errors.Is(err, refusal) {
				t.Errorf("got %v, want a launch with the old options: %t", err, fallsBack)
			}
		})
	}
}
