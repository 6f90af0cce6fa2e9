package compare

import (
	"fmt"
	"strings"
	"time"

	"github.com/quorate/quorate/core/humanize"
)

// progress tells the user what is being measured and how long the run will take. It warns as soon as it is clear that
// the run has too few rounds.
type progress struct {
	cfg    Config
	began  time.Time
	turns  int // those that have ended
	warned bool
	drawn  bool // the terminal's cursor is at the end of a bar
}

func newProgress(cfg Config, began time.Time) *progress {
	p := &progress{cfg: cfg, began: began}
	if limit := cfg.limit(); limit > 0 {
		p.check(limit, "this run has")
	}
	return p
}

func (p *progress) turnsPerRound() int { return len(p.cfg.Arguments) + 1 }

// check warns, once, if a number of rounds is too small.
func (p *progress) check(rounds int, subject string) {
	if rounds >= usefulRounds || p.warned {
		return
	}
	p.warned = true
	p.end()
	fmt.Fprintf(p.cfg.Progress, "warning: %s %s, too few for useful intervals; use --rounds %d or more\n", subject, humanize.Plural(rounds, "round"), usefulRounds)
}

// turnEnded counts a turn. The quick run's number of rounds is known only once a whole round has been timed.
func (p *progress) turnEnded(now time.Time) {
	p.turns++
	if !p.cfg.Focused && p.cfg.limit() == 0 && p.turns%p.turnsPerRound() == 0 {
		rounds, _ := p.forecast(now)
		p.check(rounds, "on this machine the quick run has time for")
	}
}

// forecast returns the number of rounds that the run will have, and the time left. At least one turn must have ended.
func (p *progress) forecast(now time.Time) (rounds int, left time.Duration) {
	used := now.Sub(p.began)
	round := max(time.Millisecond, used*time.Duration(p.turnsPerRound())/time.Duration(p.turns))
	if rounds = p.cfg.limit(); rounds == 0 {
		begun := (p.turns + p.turnsPerRound() - 1) / p.turnsPerRound()
		rounds = max(begun, min(fullRounds, int(p.cfg.quick()/round)))
	}
	return rounds, max(0, round*time.Duration(rounds)-used)
}

// step shows what is measured next.
func (p *progress) step(now time.Time, what string) {
	const width = 20
	round, filled := p.turns/p.turnsPerRound()+1, 0
	text := fmt.Sprintf("round %d: %s", round, what)
	if p.cfg.Focused && p.cfg.limit() == 0 {
		used, left := min(now.Sub(p.began), p.cfg.quick()), "finishing"
		if used < p.cfg.quick() {
			left = fmt.Sprint((p.cfg.quick() - used).Round(time.Second), " left")
		}
		text, filled = fmt.Sprintf("round %d, %s: %s", round, left, what), int(width*used/p.cfg.quick())
	} else if p.turns > 0 {
		rounds, left := p.forecast(now)
		rounds = max(rounds, round)
		text = fmt.Sprintf("round %d of %d, about %v left: %s", round, rounds, left.Round(time.Second), what)
		filled = width * p.turns / (rounds * p.turnsPerRound())
	}
	if !p.cfg.Terminal {
		fmt.Fprintln(p.cfg.Progress, text)
		return
	}
	// A line that wraps cannot be redrawn, so it is cut to fit 80 columns.
	fmt.Fprintf(p.cfg.Progress, "\r%s%s %-58.58s", strings.Repeat("█", filled), strings.Repeat("·", width-filled), text)
	p.drawn = true
}

// end leaves the line of the bar.
func (p *progress) end() {
	if p.drawn {
		fmt.Fprintln(p.cfg.Progress)
		p.drawn = false
	}
}
