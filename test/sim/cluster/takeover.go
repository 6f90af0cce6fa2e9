package cluster

import (
	"context"
	"io"
	"slices"
	"time"

	"github.com/quorate/quorate/core/cluster/backendswitch"
)

// takeoverIllnesses can strike a node that has no role but to lead the next backend.
var takeoverIllnesses = slices.DeleteFunc(slices.Clone(illnesses), func(i illness) bool { return i.is(snags | ofLoglets) })

// TakeoverCases returns the number of cases in one round of the takeover series.
func TakeoverCases() int { return len(takeoverIllnesses) }

// takeoverOf returns a case; they count from 1. The seed decides whether the victim leads the next backend.
func takeoverOf(number uint64) ordeal {
	round, i := int(number-1)/len(takeoverIllnesses), int(number-1)%len(takeoverIllnesses)
	return ordeal{
		illness: takeoverIllnesses[i],
		victim:  []role{anyFollower, theController}[round%2],
		beside:  feature{text: "as the next backend takes over", delay: longestFreeze, elects: true, cue: switchUntilBegin},
		lasts:   shortOrdeal,
	}
}

// Takeovers is like Run, for a case of the takeover series.
func Takeovers(ctx context.Context, number uint64, w io.Writer, verbose bool) error {
	return takeoverOf(number).play(ctx, number, w, verbose)
}

// switchUntilBegin begins a switch, and returns when the next backend's leader has proposed begin.
func switchUntilBegin(ctx context.Context, p *patient) {
	reached := make(chan struct{})
	notice := faultKind{"the illness is due", anyMachine, func(*machine, time.Duration) { close(reached) }}
	p.ambushes.set(ambush{faultKind: notice, point: point{backendswitch.StepBegin, proposed}})
	switchBackends(ctx, p, time.Time{})
	select {
	case <-reached:
	case <-ctx.Done():
	}
}
