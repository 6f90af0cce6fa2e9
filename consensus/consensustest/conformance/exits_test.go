package conformance

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/consensus"
)

// stubProcess is a process that has exited, or else answers Status.
type stubProcess struct {
	Process
	exited chan struct{}
	code   int
	words  []string
	status consensus.Status
	err    error
}

func exitedWith(code int, words ...string) *stubProcess {
	p := &stubProcess{exited: make(chan struct{}), code: code, words: words}
	close(p.exited)
	return p
}

func (p *stubProcess) PID() int                { return 1 }
func (p *stubProcess) Exited() <-chan struct{} { return p.exited }
func (p *stubProcess) ExitCode() int           { return p.code }
func (p *stubProcess) LastWords() []string     { return p.words }
func (p *stubProcess) Broken() error           { return nil }
func (p *stubProcess) Kill()                   {}
func (p *stubProcess) Stop() error             { return errors.New("connection refused") }

func (p *stubProcess) Status(context.Context, consensus.GroupID) (consensus.Status, error) {
	return p.status, p.err
}

func (p *stubProcess) Snapshot(context.Context, consensus.GroupID) (consensus.SnapshotMeta, io.ReadCloser, error) {
	return consensus.SnapshotMeta{}, nil, io.ErrUnexpectedEOF
}

func TestExitsComeFirst(t *testing.T) {
	waits := func(l *lab) { l.cluster.eventually("P3", "progress", func() bool { return false }) }
	kills := func(l *lab) { l.cluster.nodes[0].kill() }
	const crash = "L8: replica 1 exited with code 70: "
	for _, tt := range []struct {
		name string
		p    *stubProcess
		then func(*lab)
		want []string
	}{
		{"a wait ends early", exitedWith(70, "ERROR it broke D1\nthe stack", "WARN no peer"), waits, []string{crash + "it broke D1"}},
		{"a dead process is not stopped", exitedWith(74, "INFO hello"), func(*lab) {}, []string{"L8: replica 1 exited with code 74: it logged no error"}},
		{"a panic", exitedWith(2, "panic: oh", "main.go:3"), waits, []string{"L8: replica 1 exited with code 2: panic: oh"}},
		{"a signal", exitedWith(-1), waits, []string{"L8: replica 1 was killed by a signal: it logged no error"}},
		{"a broken subscription is not blamed", exitedWith(70), func(l *lab) {
			n := l.cluster.nodes[0]
			n.follow(l.ctx, n.replica, lifeOf(n), n.ending)
			kills(l)
		}, []string{crash + "it logged no error"}},
		{"a crash fails a case that would have killed it", exitedWith(70), kills, []string{crash + "it logged no error"}},
		{"a panic has its first lines", exitedWith(70, "thread 'main' panicked at a.rs:\noh", "ERROR late"), kills, []string{crash + "thread 'main' panicked at a.rs:\noh"}},
		{"a crash in place of an expected exit", exitedWith(70, "panic: EIO"), func(l *lab) {
			storageExit(l, l.cluster.nodes[0], "syncs fail")
		}, []string{crash + "panic: EIO", "L8: syncs fail, and the process exits with 70, want 74"}},
		{"another finding follows", exitedWith(70, "KeyError: 3"), func(l *lab) {
			l.checks.breaks("D3", "entries differ")
			kills(l)
		}, []string{crash + "KeyError: 3", "D3: entries differ"}},
		{"an expected exit is no finding", exitedWith(74), func(l *lab) {
			kills(l)
			l.checks.breaks("D3", "entries differ")
		}, []string{"D3: entries differ"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := Case{run: func(l *lab) {
					l.cluster.nodes = []*node{{t: l.trial, cluster: l.cluster, id: 1, replica: tt.p, stop: func() {}, ending: &atomic.Bool{}, state: newMachine()}}
					tt.then(l)
				}}
				r := RunCase(t.Context(), InProcess{}, Options{Dir: t.TempDir(), Patience: time.Minute}, c, consensus.Description{})
				var got []string
				for _, f := range r.Findings {
					got = append(got, f.Rule+": "+f.What)
				}
				if !slices.Equal(got, tt.want) || r.Duration >= time.Minute || slices.Contains(r.LastWords, "replica 1: INFO hello") {
					t.Errorf("got %q and %q after %s, want %q without a timeout or routine lines", got, r.LastWords, r.Duration, tt.want)
				}
			})
		})
	}
}

func TestStatusText(t *testing.T) {
	in := func(role consensus.Role, leader uint64) *stubProcess {
		return &stubProcess{status: consensus.Status{Leadership: consensus.Leadership{Role: role, Term: 6, Leader: leader}, FirstIndex: 1, LastIndex: 9, CommitIndex: 8}}
	}
	for want, p := range map[string]*stubProcess{
		"applied 7, candidate in term 6, no leader, log 1 to 9, commit 8, snapshot 0": in(consensus.Candidate, 0),
		"applied 7, follower in term 6, leader 2, log 1 to 9, commit 8, snapshot 0":   in(consensus.Follower, 2),
		"applied 7, no status: too slow":                                              {err: errors.New("too slow")},
		"exited with code 70":                                                         exitedWith(70),
	} {
		if got := statusText(p, consensus.Metadata, 7); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestFixedMembersAreNoDefect(t *testing.T) {
	d := consensus.Description{Limits: consensus.Limits{MaxMembers: 9}}
	for _, c := range membershipCases {
		if got := skip(InProcess{}, Options{}, c, d); got != "the backend's members are fixed" {
			t.Errorf("%s is not run because %q", c, got)
		}
	}
	d.Capabilities = []consensus.Capability{consensus.CapLearners}
	if got := skip(InProcess{}, Options{}, Case{Needs: consensus.CapJointConsensus}, d); got != "the backend does not claim the capability joint-consensus" {
		t.Errorf("with learners, joint consensus is not run because %q", got)
	}
}
