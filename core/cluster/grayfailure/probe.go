package grayfailure

import (
	"log/slog"
	"slices"
	"sync/atomic"
	"time"
)

// A probe measures an idle disk while a peer is behind. An idle broker has no slow steps, so it would otherwise seem to do
// better than a busy one whose disk is just as slow.
type probe struct {
	step    Step
	running atomic.Bool

	// These belong to the caller of due.
	work uint64
	used time.Time // when the broker last stored something, or began a probe
}

// due reports whether the caller has to call run.
func (p *probe) due(cfg Config, heard []Report, work uint64, now time.Time) bool {
	if work != p.work {
		p.work, p.used = work, now
	}
	behind := func(j Job) bool { return j.Behind > 0 }
	wanted := slices.ContainsFunc(heard, func(r Report) bool { return slices.ContainsFunc(r.Jobs, behind) })
	if !wanted || now.Sub(p.used) < 2*cfg.slow() || p.running.Swap(true) {
		return false
	}
	p.used = now
	return true
}

func (p *probe) run(sync func() error, log *slog.Logger) {
	defer p.running.Store(false)
	p.step.Begin()
	defer p.step.End()
	if err := sync(); err != nil { // only the time counts; a full or failed disk is reported by what needs it
		log.Debug("cannot probe the disk", "error", err)
	}
}
