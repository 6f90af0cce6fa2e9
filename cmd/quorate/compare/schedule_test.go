package compare

import (
	"slices"
	"testing"
	"time"
)

func TestNumberOfRounds(t *testing.T) {
	two := []string{"one", "two"}
	for _, tt := range []struct {
		name  string
		cfg   Config
		round time.Duration
		want  int
	}{
		{"focused", Config{Focused: true, Arguments: two}, 10 * time.Second, 30},
		{"focused on a slow machine", Config{Focused: true, Arguments: two}, 4 * time.Minute, minRounds},
		{"quick", Config{Only: []string{"records"}, Arguments: two}, time.Minute, 5},
		{"quick on a fast machine", Config{Only: []string{"records"}, Arguments: two}, time.Second, fullRounds},
		{"quick on a slow machine", Config{All: true, Arguments: two}, time.Hour, 1},
		{"--rounds", Config{Rounds: 25, Arguments: two}, time.Hour, 25},
		{"--rounds in a focused run", Config{Focused: true, Rounds: 25, Arguments: two}, time.Hour, 25},
		{"--fail-if-worse", Config{Focused: true, FailIfWorse: new(0.05), Arguments: two}, time.Hour, fullRounds},
		{"--full", Config{Full: true, Arguments: two}, time.Hour, fullRounds},
	} {
		var took []time.Duration
		for tt.cfg.continues(took) {
			took = append(took, tt.round)
		}
		if tt.cfg.limit() > 0 && tt.cfg.mayEndAfter(len(took)-1) {
			t.Errorf("%s: the clock may end the last round", tt.name)
		}
		if len(took) != tt.want {
			t.Errorf("%s: got %d rounds, want %d", tt.name, len(took), tt.want)
		}
	}
}

func TestDefaultRunEndsInTime(t *testing.T) {
	const promised, cleanup = 330 * time.Second, 5 * time.Second
	if got := (Config{Focused: true, Arguments: []string{"one", "two"}}).quick() + overtime; got+cleanup > promised {
		t.Errorf("the last round may end after %v, but the manual promises %v", got, promised)
	}
}

func TestFlagsThatEndTheFocus(t *testing.T) {
	for _, cfg := range []Config{{All: true}, {Full: true}, {Only: []string{"records"}}} {
		if cfg.canFocus() {
			t.Errorf("%s is focused", command(cfg))
		}
	}
	if cfg := (Config{Workload: Workload{RecordBytes: 100}}); !cfg.canFocus() {
		t.Errorf("%s is not focused", command(cfg))
	}
}

func TestRoundsAndSkipAddNoTrials(t *testing.T) {
	plan := func(cfg Config) (steps []string, budget time.Duration) {
		cfg.Arguments, cfg.Focused = []string{"one", "two"}, cfg.canFocus()
		r := &run{cfg: cfg, result: steady(0, nil), agenda: agenda(0)}
		for _, question := range []string{partial, halfBroken, cost, bytes} {
			if cfg.asks(question) {
				steps = append(steps, question)
			}
		}
		for _, v := range turnsOf(r.result.Contenders[:1], 0) {
			for _, s := range r.steps(v) {
				steps = append(steps, s.what)
			}
		}
		return steps, cfg.quick()
	}
	usual, usualTime := plan(Config{})
	for _, tt := range []struct {
		cfg     Config
		without []string
	}{
		{Config{Rounds: 3}, nil},
		{Config{Skip: []string{"partial"}}, nil},
		{Config{Skip: []string{"outages"}}, []string{"brokers on one"}},
		{Config{Skip: []string{"records"}}, []string{"records on isr", "records on one"}},
	} {
		want := slices.DeleteFunc(slices.Clone(usual), func(step string) bool { return slices.Contains(tt.without, step) })
		got, budget := plan(tt.cfg)
		if !slices.Equal(got, want) || (budget < usualTime) != (len(tt.without) > 0) {
			t.Errorf("%s: got %q in %v; want %q, and less than %v if that is less", command(tt.cfg), got, budget, want, usualTime)
		}
	}
}
