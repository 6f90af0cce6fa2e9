//go:build integration

package sim

import (
	"context"
	"flag"
	"fmt"
	"os/exec"
	"regexp"
	"runtime"
	"strconv"
	"testing"

	"golang.org/x/sync/errgroup"
)

var (
	seeds = flag.Int("seeds", 2000, "number of seeds to run")
	from  = flag.Int("from", 1, "first seed")
	seed  = flag.Int("seed", 0, "run only this seed, and print its whole trace")
	keep  = flag.String("keep", "", "write the simulation's executable to this path, for profiling")
)

// batch is how many seeds one process runs.
const batch = 50

func TestSeeds(t *testing.T) {
	program := build(t, brokerSources(t))
	if *seed != 0 {
		cmd := worker(t.Context(), program, *seed, 1, "-trace")
		cmd.Stdout, cmd.Stderr = t.Output(), t.Output()
		must(t, cmd.Run())
		return
	}
	must(t, search(t.Context(), program, *from, *seeds))
}

// failure is a seed that violated an invariant, panicked or hung.
type failure struct{ seed, output string }

func (f *failure) Error() string {
	return fmt.Sprintf("%s\nseed %s failed; to repeat it:\n\tgo test -tags integration ./test/sim -run TestSeeds -v -seed %[2]s", f.output, f.seed)
}

// lastSeed splits a worker's output at the last seed that it began.
var lastSeed = regexp.MustCompile(`(?s).*=== RUN +TestSimulation/(\d+)(.*)`)

// search runs count seeds on all cores, and stops at the first *failure.
func search(ctx context.Context, program string, first, count int) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(runtime.GOMAXPROCS(0))
	for done := 0; done < count && ctx.Err() == nil; done += batch {
		g.Go(func() error {
			out, err := worker(ctx, program, first+done, min(batch, count-done)).CombinedOutput()
			if err == nil {
				return nil
			}
			if m := lastSeed.FindSubmatch(out); m != nil {
				return &failure{seed: string(m[1]), output: string(m[2])}
			}
			return fmt.Errorf("run the simulation: %w\n%s", err, out)
		})
	}
	return g.Wait()
}

// worker runs seeds on a single thread, so that goroutines take turns in a repeatable order.
func worker(ctx context.Context, program string, first, count int, args ...string) *exec.Cmd {
	args = append(args, "-test.run=^TestSimulation$", "-test.v", "-test.failfast", "-test.timeout=5m",
		"-from", strconv.Itoa(first), "-seeds", strconv.Itoa(count))
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Env = append(cmd.Environ(), "GOMAXPROCS=1") // unlike -test.cpu, it is also seen while packages initialize
	return cmd
}
