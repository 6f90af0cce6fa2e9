package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// maxSeed leaves room for the tests that multiply a seed, or count on from it.
const maxSeed = 1_000_000_000

func randomSeed() uint64 { return 1 + rand.Uint64N(maxSeed) }

// seeded returns a search with values for ${SEED} and ${BACKEND}, which both follow from the seed. A check has none.
func (j job) seeded(seed uint64) job {
	if j.tier != stress {
		return j
	}
	backend := []string{"hashicorp-raft", "etcd-raft"}[seed%2]
	fill := strings.NewReplacer("${SEED}", fmt.Sprint(seed), "${BACKEND}", backend).Replace
	j.seed, j.label, j.command = seed, fill(j.label), fill(j.command)
	j.args = strings.Fields(fill(strings.Join(j.args, " ")))
	return j
}

func seeded(jobs []job, seed uint64) (out []job) {
	for _, j := range jobs {
		out = append(out, j.seeded(seed))
	}
	return out
}

// round returns the jobs of one seed, and the next seed. It shuffles them, so that short searches do not all try the
// same few. Jobs that need the whole machine would take most of the time, so a round ends with only one of them.
func round(all []job, seed uint64) (jobs []job, next uint64) {
	r := rand.New(rand.NewPCG(seed, 0))
	all = seeded(all, seed)
	r.Shuffle(len(all), func(a, b int) { all[a], all[b] = all[b], all[a] })
	isAlone := func(j job) bool { return j.load == alone }
	jobs = slices.DeleteFunc(slices.Clone(all), isAlone)
	if i := slices.IndexFunc(all, isAlone); i >= 0 {
		jobs = append(jobs, all[i])
	}
	return jobs, 1 + r.Uint64N(maxSeed)
}

// search runs rounds until the time is up, and then ends the jobs that still run. A job that has found something is
// left out of later rounds, and the others continue. So does a series of the simulation, unless all its seeds failed,
// because its rate of failures is part of the result.
func search(ctx context.Context, opts options, jobs []job, run func(context.Context, job) result, report *report) {
	timed, cancel := context.WithTimeout(ctx, opts.duration)
	defer cancel()
	runTimed := func(timed context.Context, j job) result {
		if j.mounts {
			return run(ctx, j)
		}
		return run(timed, j)
	}
	jobs = slices.Clone(jobs)
	for seed := opts.seed; timed.Err() == nil && len(jobs) > 0; {
		deadline, _ := timed.Deadline()
		fmt.Fprintf(report.out, "searching with seed %d; %v left\n", seed, time.Until(deadline).Round(time.Second))
		var some []job
		some, seed = round(jobs, seed)
		schedule(timed, some, opts.jobs, runTimed, func(r result) {
			report.add(r)
			if r.failed() && !r.seeds.SomePassed() {
				jobs = slices.DeleteFunc(jobs, func(j job) bool { return j.seeded(r.job.seed).name() == r.job.name() })
			}
		})
	}
}
