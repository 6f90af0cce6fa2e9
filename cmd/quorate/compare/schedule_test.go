package compare

import (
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
		{"--full", Config{Full: true, Arguments: two}, time.Hour, fullRounds},
	} {
		var took []time.Duration
		for tt.cfg.continues(took) {
			took = append(took, tt.round)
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
	for _, cfg := range []Config{{All: true}, {Full: true}, {Rounds: 3}, {Only: []string{"records"}}, {Skip: []string{"records"}}} {
		if cfg.canFocus() {
			t.Errorf("%s is focused", command(cfg))
		}
	}
	if cfg := (Config{Workload: Workload{RecordBytes: 100}}); !cfg.canFocus() {
		t.Errorf("%s is not focused", command(cfg))
	}
}
