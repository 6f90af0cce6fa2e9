//go:build integration

package sim

import (
	"cmp"
	"flag"
	"testing"

	"github.com/quorate/quorate/test/sim/cluster"
)

var (
	seeds  = flag.Int("seeds", 0, "number of seeds to run; 0 means those that the gate samples")
	every  = flag.Int("every", 1, "run only the seeds or cases whose number is a multiple of this")
	rounds = flag.Int("rounds", 1, "number of rounds of TestSweep, TestLiveness, TestTakeovers or TestNoHarm to run")
	from   = flag.Int("from", 1, "first seed, or first round")
	seed   = flag.Int("seed", 0, "run only this seed or case, and print its whole trace")
	only   = flag.String("only", "", `skip the runs whose description lacks this text, such as "with moves" or "when copy"`)
	keep   = flag.String("keep", "", "write the simulation's executable to this path, for profiling")
)

// randomSeeds is the seeds whose description contains a text.
func randomSeeds(text string) suite { return suite{"TestSeeds", 50, []string{"-only", text}} }

// sweep is the cases of the sweep whose description contains a text.
func sweep(text string) suite { return suite{"TestSweep", 50, []string{"-sweep", "-only", text}} }

// disks is the runs with bad disks whose description contains a text.
func disks(text string) suite { return suite{"TestDisks", 50, []string{"-disks", "-only", text}} }

// ordeals is the runs with a lasting fault whose description contains a text.
func ordeals(text string) suite {
	return suite{"TestLiveness", 7, []string{"-liveness", "-only", text}}
}

// TestLiveness leaves one fault in place, and requires the healthy majority to carry on. The first round has each fault
// by itself, and the later ones beside other features.
//
//test:gate -every=5
//test:long -rounds=2
//test:long -seed=12413042808
//test:stress -from=${SEED} -table
func TestLiveness(t *testing.T) {
	ordeals(*only).runRounds(t, cluster.Ordeals(), cluster.OrdealRounds())
}

// takeovers is the runs of TestTakeovers whose description contains a text.
func takeovers(text string) suite {
	return suite{"TestTakeovers", 7, []string{"-takeovers", "-only", text}}
}

// TestTakeovers is like TestLiveness, for a fault that strikes between the hand-over of a switch and its first controller.
//
//test:gate -rounds=4 -only=syncs
//test:long -rounds=4
//test:stress -from=${SEED} -rounds=10
func TestTakeovers(t *testing.T) { takeovers(*only).runRounds(t, cluster.TakeoverCases(), 1) }

// TestDisks founds clusters, and then empties, rolls back, swaps and corrupts their disks.
//
//test:gate -every=5
//test:long
//test:stress -from=${SEED} -seeds=300
func TestDisks(t *testing.T) { disks(*only).run(t, *from, cmp.Or(*seeds, 100)) }

//test:gate -every=5
//test:long -seeds=200
//test:stress -from=${SEED} -seeds=600
func TestSeeds(t *testing.T) { randomSeeds(*only).run(t, *from, cmp.Or(*seeds, 400)) }

// TestSweep interrupts a switch of backends and a move of topics at each step with each fault, and wishes each kind of bad backend.
//
//test:gate -every=5
//test:long
//test:stress -from=${SEED}
func TestSweep(t *testing.T) {
	round := cluster.SweepCases()
	sweep(*only).run(t, 1+(*from-1)*round, *rounds*round)
}
