//go:build integration

package sim

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"os/exec"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/test/must"
	"github.com/quorate/quorate/test/sim/cluster"
)

var (
	seeds  = flag.Int("seeds", 0, "number of seeds to run; 0 means those that the gate samples")
	every  = flag.Int("every", 1, "run only the seeds or cases whose number is a multiple of this")
	rounds = flag.Int("rounds", 1, "number of rounds of TestSweep or TestLiveness to run")
	from   = flag.Int("from", 1, "first seed, or first round")
	seed   = flag.Int("seed", 0, "run only this seed or case, and print its whole trace")
	only   = flag.String("only", "", `skip the runs whose description lacks this text, such as "with moves" or "when copy"`)
	keep   = flag.String("keep", "", "write the simulation's executable to this path, for profiling")
)

// suite is a numbered series of runs.
type suite struct {
	test  string   // the test that repeats a run
	batch int      // how many runs share a process
	args  []string // of the simulation's executable
}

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
//test:stress -from=${SEED}
func TestLiveness(t *testing.T) {
	round := cluster.Ordeals()
	ordeals(*only).run(t, 1+(*from-1)*round, *rounds*round)
}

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

func (s suite) run(t *testing.T, first, count int) {
	program := simulation(t)
	if *seed != 0 {
		cmd := s.worker(t.Context(), program, *seed, 1, "-trace")
		cmd.Stdout, cmd.Stderr = t.Output(), t.Output()
		must.NoError(t, cmd.Run())
		return
	}
	must.NoError(t, s.search(t.Context(), program, first, count))
}

// failure is a seed that violated an invariant, panicked or hung.
type failure struct{ test, seed, output string }

func (f *failure) Error() string {
	return fmt.Sprintf("%s\nseed %s failed; to repeat it:\n\tgo test -tags integration ./test/sim -run %s -v -seed %[2]s", f.output, f.seed, f.test)
}

// lastSeed splits a worker's output at the last seed that it began.
var lastSeed = regexp.MustCompile(`(?s).*=== RUN +TestSimulation/(\d+)(.*)`)

// search runs count seeds on all cores, and stops at the first *failure.
func (s suite) search(ctx context.Context, program string, first, count int) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(runtime.GOMAXPROCS(0))
	for done := 0; done < count && ctx.Err() == nil; done += s.batch {
		g.Go(func() error {
			out, err := s.worker(ctx, program, first+done, min(s.batch, count-done), "-every", strconv.Itoa(*every)).CombinedOutput()
			if err == nil {
				return nil
			}
			if m := lastSeed.FindSubmatch(out); m != nil {
				return &failure{test: s.test, seed: string(m[1]), output: string(m[2])}
			}
			return fmt.Errorf("run the simulation: %w\n%s", err, out)
		})
	}
	return g.Wait()
}

// worker runs seeds on a single thread, so that goroutines take turns in a repeatable order.
func (s suite) worker(ctx context.Context, program string, first, count int, args ...string) *exec.Cmd {
	args = append(slices.Concat(args, s.args), "-test.run=^TestSimulation$", "-test.v", "-test.failfast", "-test.timeout=20m",
		"-from", strconv.Itoa(first), "-seeds", strconv.Itoa(count))
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Env = append(cmd.Environ(), "GOMAXPROCS=1") // unlike -test.cpu, it is also seen while packages initialize
	return cmd
}
