package conformance

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/consensus"
)

// An attack that never reaches its situation neither passes nor fails, and has tried longer timeouts.
func TestAnAttackThatIsNotSetUpIsNotRun(t *testing.T) {
	var timeouts []time.Duration
	c := Case{Links: true, Rules: []string{"D3"}, run: attack(1, func(s *scene) {
		timeouts = append(timeouts, s.timeout)
		s.need(false, "nothing happened", needsTerms)
	})}
	r := RunCase(t.Context(), InProcess{}, Options{Dir: t.TempDir()}, c, consensus.Description{})
	if r.Failed() || !strings.HasPrefix(r.Skipped, notSetUp) || !strings.Contains(r.Skipped, "nothing happened. It needs the plugin to "+string(needsTerms)) {
		t.Errorf("got %+v, want a case that was not run", r)
	}
	if len(timeouts) < 2 || timeouts[len(timeouts)-1] <= timeouts[0] {
		t.Errorf("the election timeouts were %v, want them to grow", timeouts)
	}
}

func TestTimelineKeepsTheLastEventsBeforeItsEnd(t *testing.T) {
	tl := newTimeline(slog.New(slog.DiscardHandler))
	for i := range maxEvents + 2 {
		tl.note("%d", i)
	}
	tl.end()
	tl.note("late")
	events := tl.list()
	if len(events) != maxEvents+1 || !strings.HasPrefix(events[0].What, "(2 earlier") || events[1].What != "2" || events[maxEvents].What == "late" {
		t.Errorf("got %v", events)
	}
}
