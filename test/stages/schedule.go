package main

import (
	"context"
	"runtime"
	"slices"
)

func defaultRoom() int { return min(runtime.GOMAXPROCS(0)+1, 8) }

// schedule starts each job as soon as it fits, preferring earlier ones. It calls finished from its own goroutine, and
// returns when no job runs. A failure does not stop the other jobs.
func schedule(ctx context.Context, jobs []job, room int, run func(context.Context, job) result, finished func(result)) {
	waiting, results := slices.Clone(jobs), make(chan result)
	var running []job
	for {
		if i := nextToStart(waiting, running, room); i >= 0 && ctx.Err() == nil {
			j := waiting[i]
			running, waiting = append(running, j), slices.Delete(waiting, i, i+1)
			go func() { results <- run(ctx, j) }()
			continue
		}
		if len(running) == 0 {
			return
		}
		r := <-results
		running = slices.DeleteFunc(running, func(j job) bool { return j.name() == r.job.name() })
		finished(r)
	}
}

// nextToStart returns the index of the first job that fits, or -1. Only background jobs overtake a wide one, which would
// otherwise wait for all the others.
func nextToStart(waiting, running []job, room int) int {
	reserved := false
	for i, j := range waiting {
		if (!reserved || j.load == background) && fits(j, running, room) {
			return i
		}
		reserved = reserved || j.load == wide
	}
	return -1
}

// fits reports whether j may start beside the running jobs. One background job takes the time that the others leave.
func fits(j job, running []job, room int) bool {
	used, weights := 0, map[load]int{light: 1, heavy: 2, wide: room}
	for _, other := range running {
		if room <= 1 || j.load == alone || other.load == alone || j.lock != "" && j.lock == other.lock || j.load == background && other.load == background {
			return false
		}
		used += weights[other.load]
	}
	return used == 0 || used+weights[j.load] <= room
}
