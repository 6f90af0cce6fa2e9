package cluster

import (
	"flag"
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"
	"testing/cryptotest"
	"testing/synctest"
)

var (
	from    = flag.Uint64("from", 1, "first seed")
	seeds   = flag.Uint64("seeds", 0, "number of seeds to run")
	every   = flag.Uint64("every", 1, "skip the numbers that are not a multiple of this")
	sweep   = flag.Bool("sweep", false, "run cases of the sweep instead of seeds")
	disks   = flag.Bool("disks", false, "run the series with bad disks instead of seeds")
	live    = flag.Bool("liveness", false, "run the series with a lasting fault instead of seeds")
	begins  = flag.Bool("takeovers", false, "run the series with a lasting fault as a backend takes over instead of seeds")
	harm    = flag.Bool("harm", false, "run the series with a lasting fault in other layouts instead of seeds")
	only    = flag.String("only", "", "skip the runs whose description lacks this text")
	lies    = flag.Bool("lies", false, "run the series with a lying backend instead of seeds")
	strands = flag.Bool("last-copies", false, "run the series with last copies in backends' logs instead of seeds")
	floods  = flag.Bool("floods", false, "run the series with disks that fill instead of seeds")
	tiered  = flag.Bool("tiers", false, "run the series with tiered topics instead of seeds")
	copying = flag.Bool("mirrors", false, "run the series with a mirror instead of seeds")
	aged    = flag.Bool("upgrades", false, "run the series with the data of earlier releases instead of seeds")
	forking = flag.Bool("histories", false, "run the series with stores that go back and with restores instead of seeds")
	verbose = flag.Bool("trace", false, "print the whole trace of every seed")
)

func describe(number uint64) string {
	if *sweep {
		return trialOf(number).String()
	}
	if *harm {
		return situationOf(number).String()
	}
	if *live {
		return ordealOf(number).String()
	}
	if *begins {
		return takeoverOf(number).String()
	}
	if *disks {
		return diskPlan(seed(number)).String()
	}
	if *floods {
		return floodPlan(seed(number)).flood.String()
	}
	if *forking {
		return sagaOf(seed(number)).String()
	}
	if *aged {
		return upgradePlan(seed(number)).upgrade.String()
	}
	if *lies {
		return liePlan(seed(number)).lie.String()
	}
	if *strands {
		return strandingPlan(seed(number)).stranding.String()
	}
	if *tiered {
		p := tieredPlan(seed(number))
		return p.String() + p.tiers.String()
	}
	if *copying {
		p := mirrorPlan(seed(number))
		return fmt.Sprintf("%s, %v", p.mirror, p)
	}
	return seedPlan(seed(number)).String()
}

func TestSimulation(t *testing.T) {
	if *seeds == 0 {
		t.Skip("the tests of package sim build and run the simulation")
	}
	run, random := Run, func(number uint64) uint64 { return number }
	if *floods {
		run = Floods
	}
	if *forking {
		run = Histories
	}
	if *aged {
		run = Upgrades
	}
	if *lies {
		run = Lies
	}
	if *strands {
		run = LastCopies
	}
	if *sweep {
		run, random = Sweep, func(number uint64) uint64 { return uint64(trialOf(number).seed) }
	}
	if *disks {
		run = Disks
	}
	if *harm {
		run = NoHarm
	}
	if *live {
		run = Liveness
	}
	if *begins {
		run = Takeovers
	}
	if *tiered {
		run = Tiers
	}
	if *copying {
		run = Mirrors
	}
	// Collecting garbage only between seeds keeps the collector from reordering goroutines.
	debug.SetGCPercent(-1)
	debug.SetMemoryLimit(1 << 30)
	for number := *from; number < *from+*seeds; number++ {
		if number%*every != 0 || !strings.Contains(describe(number), *only) {
			continue
		}
		t.Run(fmt.Sprint(number), func(t *testing.T) {
			runtime.GC()
			runtime.GC() // the second collection empties every sync.Pool
			cryptotest.SetGlobalRandom(t, random(number))
			synctest.Test(t, func(t *testing.T) {
				if err := run(t.Context(), number, t.Output(), *verbose); err != nil {
					t.Error(err)
				}
			})
		})
	}
}
