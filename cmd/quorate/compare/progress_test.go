package compare

import (
	"strings"
	"testing"
	"time"
)

func TestProgress(t *testing.T) {
	for _, tt := range []struct {
		name   string
		rounds int
		turn   time.Duration
		want   []string
	}{
		{"enough rounds", 8, 10 * time.Second, []string{
			"round 1: work", "round 1 of 8, about 3m50s left: work", "round 1 of 8, about 3m40s left: work", "round 2 of 8, about 3m30s left: work",
		}},
		{"too few rounds", 2, 10 * time.Second, []string{
			"warning: this run has 2 rounds, too few for useful intervals; use --rounds 5 or more",
			"round 1: work", "round 1 of 2, about 50s left: work", "round 1 of 2, about 40s left: work", "round 2 of 2, about 30s left: work",
		}},
		{"a slow machine", 0, time.Minute, []string{
			"round 1: work", "round 1 of 3, about 8m0s left: work", "round 1 of 3, about 7m0s left: work",
			"warning: on this machine the quick run has time for 3 rounds, too few for useful intervals; use --rounds 5 or more",
			"round 2 of 3, about 6m0s left: work",
		}},
	} {
		var out strings.Builder
		now := time.Now()
		p := newProgress(Config{Arguments: []string{"one", "two"}, Rounds: tt.rounds, Progress: &out}, now)
		for range 4 {
			p.step(now, "work")
			now = now.Add(tt.turn)
			p.turnEnded(now)
		}
		if want := strings.Join(tt.want, "\n") + "\n"; out.String() != want {
			t.Errorf("%s: got\n%swant\n%s", tt.name, &out, want)
		}
	}
}
