package compare

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"
)

func TestRoundEndsAtTheDeadline(t *testing.T) {
	r := &run{cfg: Config{Only: []string{"commits"}}, result: &Result{Contenders: make([]Contender, 1), Samples: make([]Sample, 3)}}
	turns := []visit{{round: 1}}
	if finished, err := r.round(t.Context(), turns, time.Now()); finished || err != nil || len(r.result.Samples) != 3 {
		t.Errorf("out of time: finished %t, %v, %d samples; want a clean end with the 3 earlier samples", finished, err, len(r.result.Samples))
	}
	ctx, interrupt := context.WithCancel(t.Context())
	interrupt()
	if _, err := r.round(ctx, turns, time.Now().Add(time.Hour)); !errors.Is(err, context.Canceled) {
		t.Errorf("interrupted: got %v, want context.Canceled", err)
	}
}

// Where usage cannot be measured, its zeros must not appear as results.
func TestUsageIsNotedOnlyWhereItIsMeasured(t *testing.T) {
	for _, m := range Measures {
		r := &run{cfg: Config{Full: true}}
		r.note(visit{}, m.Key, 1)
		isUsage := m.Unit == "MB" || m.Unit == "KB" || m.Unit == "B" || strings.HasPrefix(m.Label, "CPU")
		if got, want := len(r.samples) == 1, measuresUsage || !isUsage; got != want {
			t.Errorf("%s: noted %t, want %t", m.Key, got, want)
		}
	}
}

func TestSkip(t *testing.T) {
	cfg := Config{Arguments: []string{"one", "two"}, Skip: []string{"partial"}}
	if cfg.asks(partial) || !cfg.asks(commits) || cfg.asks(scale) || !strings.HasSuffix(command(cfg), " --skip partial") {
		t.Errorf("%s does not leave out just the partial network failures", command(cfg))
	}
	wantRefused(t, map[string]string{
		"one two --only partial --skip PARTIAL": "leaves no question", "one two --skip records,commits,outages": "leaves no question",
		"one two --skip parts": "partial", "one two --all --only cost": "use one", "one two --rtt 2s": "use a time",
	})
}

// wantRefused runs command lines, each of which must fail with a certain text before it starts or dials anything.
func wantRefused(t *testing.T, cases map[string]string) {
	t.Helper()
	for line, want := range cases {
		cmd := NewCommand()
		cmd.SilenceErrors, cmd.SilenceUsage = true, true
		cmd.SetArgs(strings.Fields(line))
		if err := cmd.Execute(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error with %q", line, err, want)
		}
	}
}
