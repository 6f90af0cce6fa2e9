package cluster

import (
	"flag"
	"fmt"
	"runtime"
	"runtime/debug"
	"testing"
	"testing/cryptotest"
	"testing/synctest"
)

var (
	from    = flag.Uint64("from", 1, "first seed")
	seeds   = flag.Uint64("seeds", 0, "number of seeds to run")
	verbose = flag.Bool("trace", false, "print the whole trace of every seed")
)

func TestSimulation(t *testing.T) {
	if *seeds == 0 {
		t.Skip("the tests of package sim build and run the simulation")
	}
	// Collecting garbage only between seeds keeps the collector from reordering goroutines.
	debug.SetGCPercent(-1)
	debug.SetMemoryLimit(1 << 30)
	for number := *from; number < *from+*seeds; number++ {
		t.Run(fmt.Sprint(number), func(t *testing.T) {
			runtime.GC()
			runtime.GC() // the second collection empties every sync.Pool
			cryptotest.SetGlobalRandom(t, number)
			synctest.Test(t, func(t *testing.T) {
				if err := Run(t.Context(), number, t.Output(), *verbose); err != nil {
					t.Error(err)
				}
			})
		})
	}
}
