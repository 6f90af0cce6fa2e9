package demo

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"charm.land/bubbles/v2/textinput"
	tea "charm.land/bubbletea/v2"

	"github.com/quorate/quorate/cmd/internal/plugincatalog"
)

func TestCommandsWaitForTheRunningOne(t *testing.T) {
	s := screen{ctx: t.Context(), cluster: &cluster{}, input: textinput.New(), width: 80, busy: "restart 2"}
	update := func(msg tea.Msg) tea.Cmd {
		model, cmd := s.Update(msg)
		s = model.(screen)
		return cmd
	}
	enter := func(line string) {
		s.input.SetValue(line)
		if update(tea.KeyPressMsg{Code: tea.KeyEnter}) != nil || s.input.Value() != "" {
			t.Fatalf("%s was started, or is still in the prompt", line)
		}
	}
	enter("HELP")
	for range maxQueued {
		enter("heal")
	}
	if view := s.View().Content; !strings.Contains(view, "next: HELP, heal") || !strings.Contains(view, `"heal" was dropped`) {
		t.Errorf("the screen does not show what waits and what was dropped:\n%s", view)
	}
	help := update(outcome{message: "node 2 restarted"})
	if s.busy != "HELP" {
		t.Fatalf("%q runs, want the first queued command", s.busy)
	}
	update(help())
	if !strings.Contains(s.View().Content, "freeze node N") || s.busy != "heal" {
		t.Errorf("want the manual, and heal running:\n%s", s.View().Content)
	}
}

func TestInSyncNamesOnlyTheReplicasThatAre(t *testing.T) {
	for first, want := range map[condition]string{
		up: "all replicas", killed: "all running replicas", paused: "all running replicas", cutOff: "all reachable replicas",
	} {
		c := &cluster{conditions: map[int]condition{1: first, 2: up, 3: up}}
		if got := c.inSync(); got != want {
			t.Errorf("node 1 is %s: got %q, want %q", first, got, want)
		}
	}
}

// Every switch here is refused before it touches a node.
func TestSwitchTakesAPathAsTyped(t *testing.T) {
	t.Setenv("HOME", "/home/me")
	var described []string
	c := &cluster{backend: backend{name: "etcd-raft"}}
	c.cfg.Describe = func(_ context.Context, l plugincatalog.Launch) (Plugin, error) {
		described = append(described, l.Backend)
		return Plugin{Name: "mine", Path: l.Backend, MaxMembers: 1}, nil
	}
	for _, tt := range []struct{ line, want string }{
		{"switch", "or the path of a plugin"},
		{"switch Etcd-Raft", "already on etcd-raft"},
		{"switch ./single", "supports only 1"},
		{"  Switch  ./My Raft ", "supports only 1"},
		{`switch "~/Raft"`, "supports only 1"},
	} {
		if _, err := c.do(t.Context(), tt.line); err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: got %v, want %q", tt.line, err, tt.want)
		}
	}
	if want := []string{"./single", "./My Raft", "/home/me/Raft"}; !slices.Equal(described, want) {
		t.Errorf("described %q, want %q", described, want)
	}
}

// Every move here is refused before it touches a node.
func TestReplicateRefuses(t *testing.T) {
	c := &cluster{carrier: backend{name: "isr"}}
	c.cfg.Describe = func(_ context.Context, l plugincatalog.Launch) (Plugin, error) {
		return Plugin{Name: "mine", Path: l.Backend, UnfitForTopics: "it has one group"}, nil
	}
	for line, want := range map[string]string{
		"replicate":        "isr, etcd-raft, hashicorp-raft, or the path of a plugin",
		"Replicate ISR":    "orders is already on isr",
		"replicate ./mine": "mine cannot carry topics: it has one group",
	} {
		if _, err := c.do(t.Context(), line); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", line, err, want)
		}
	}
}

func TestNodesRunACopyIfItStarts(t *testing.T) {
	original := filepath.Join(t.TempDir(), "mine")
	if err := os.WriteFile(original, []byte("first build"), 0o700); err != nil {
		t.Fatal(err)
	}
	for _, failure := range []error{nil, os.ErrNotExist} {
		cfg := Config{Describe: func(context.Context, plugincatalog.Launch) (Plugin, error) { return Plugin{}, failure }}
		b, err := pluginBackend(Plugin{Name: "mine", Path: original, SHA256: "1"}).copiedTo(t.Context(), cfg, t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		if content, err := os.ReadFile(b.path); (b.path == original) != (failure != nil) || string(content) != "first build" {
			t.Errorf("the copy starts with %v: the nodes run %s, which holds %q (%v)", failure, b.path, content, err)
		}
		if !b.sameAs(pluginBackend(b.plugin)) || b.sameAs(pluginBackend(Plugin{Name: "mine", Path: original, SHA256: "2"})) {
			t.Error("want the same backend for the same build, and another for a new build at the same path")
		}
	}
}

func TestUntilReportsTheObstacle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		err := until(t.Context(), time.Second, func(ctx context.Context) error {
			select {
			case <-time.After(2 * time.Second):
				return os.ErrPermission
			case <-ctx.Done():
				return ctx.Err()
			}
		})
		if !errors.Is(err, os.ErrPermission) {
			t.Errorf("got %v, want the error of the try that outlasted the timeout", err)
		}
	})
}
