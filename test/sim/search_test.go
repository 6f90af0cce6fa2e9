//go:build integration

package sim

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/test/must"
	"github.com/quorate/quorate/test/sim/tally"
)

var (
	table    = flag.Bool("table", false, "run as many rounds of TestLiveness or TestNoHarm as have every case once")
	shard    = flag.String("shard", "1/1", "run only one of several equal parts of the seeds, such as 2/5")
	warnings = flag.Bool("warnings", false, "list the broker's warnings that no seed has reached")
)

// suite is a numbered series of runs.
type suite struct {
	test  string   // the test that repeats a run
	batch int      // how many runs share a process
	args  []string // of the simulation's executable
}

// runRounds is like run, for a series with rounds of a fixed size. tableRounds consecutive ones have every case.
func (s suite) runRounds(t *testing.T, size, tableRounds int) {
	first, count := *from, cmp.Or(*seeds, *rounds*size)
	if *table {
		first, count = max(first, 2), tableRounds*size // the first round of TestLiveness has no features
	}
	s.run(t, 1+(first-1)*size, count)
}

// run tries count seeds, and reports each one that fails. Only the first failure comes with its timeline.
func (s suite) run(t *testing.T, first, count int) {
	program := simulation(t)
	if *seed != 0 {
		cmd := s.worker(t.Context(), program, *seed, 1, "-trace")
		cmd.Stdout, cmd.Stderr = t.Output(), t.Output()
		must.NoError(t, cmd.Run())
		return
	}
	spans, err := shardOf(s.split(first, count), *shard)
	must.NoError(t, err)
	failures := 0
	must.NoError(t, s.search(t.Context(), program, spans, func(b tally.Batch, f *failure) error {
		if f != nil {
			failures++
			if failures > 1 {
				f.output = cmp.Or(verdictLine.FindString(f.output), f.output)
			}
			// A subtest fails at once, so make stress sees the failure even if its time runs out before this test ends.
			t.Run(strconv.Itoa(f.seed), func(t *testing.T) { t.Error(f) })
		}
		return tally.Append(tallyFile(), b)
	}))
	if failures > 0 {
		t.Errorf("seeds that failed: %d", failures)
	}
}

// firstFailure tries count seeds, and stops at the first *failure.
func (s suite) firstFailure(ctx context.Context, program string, first, count int) error {
	return s.search(ctx, program, s.split(first, count), func(_ tally.Batch, f *failure) error {
		if f != nil {
			return f
		}
		return nil
	})
}

// span is the seeds from first up to, but not including, end.
type span struct{ first, end int }

// split returns the seeds of each process.
func (s suite) split(first, count int) (spans []span) {
	for at := first; at < first+count; at += s.batch {
		spans = append(spans, span{at, min(at+s.batch, first+count)})
	}
	return spans
}

// shardOf deals spans out in turn, so that all shards have about the same cost.
func shardOf(spans []span, shard string) (dealt []span, err error) {
	var own, shards int
	if _, err := fmt.Sscanf(shard, "%d/%d", &own, &shards); err != nil || own < 1 || own > shards {
		return nil, fmt.Errorf("-shard is %q; want a number and the count of shards, such as 2/5", shard)
	}
	for i := own - 1; i < len(spans); i += shards {
		dealt = append(dealt, spans[i])
	}
	return dealt, nil
}

// search runs seeds on all cores. It calls ended for each process, one call at a time, and stops if that returns an error.
// A failure ends its process, which may have panicked, so another one continues with the next seed.
func (s suite) search(ctx context.Context, program string, spans []span, ended func(tally.Batch, *failure) error) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(runtime.GOMAXPROCS(0))
	var mu sync.Mutex
	report := func(b tally.Batch, f *failure) error {
		mu.Lock()
		defer mu.Unlock()
		return ended(b, f)
	}
	for _, left := range spans {
		g.Go(func() error {
			for left.first < left.end {
				b, f, err := s.try(ctx, program, left)
				if err != nil {
					return err
				}
				if err := report(b, f); err != nil || f == nil {
					return err
				}
				left.first = f.seed + 1
			}
			return nil
		})
	}
	return g.Wait()
}

// These match the output of a worker.
var (
	seedLine    = regexp.MustCompile(`(?m)^=== RUN +TestSimulation/(\d+)$`)
	loggedLine  = regexp.MustCompile(`(?m)^ *logged: (.*)\n`)
	verdictLine = regexp.MustCompile(`.*` + violated.String())
)

// try runs seeds in one process, until one of them fails.
func (s suite) try(ctx context.Context, program string, some span) (tally.Batch, *failure, error) {
	cmd := s.worker(ctx, program, some.first, some.end-some.first, "-every", strconv.Itoa(*every))
	output, exit := cmd.CombinedOutput()
	out := string(output)
	begun := seedLine.FindAllStringSubmatchIndex(out, -1)
	if exit != nil && (len(begun) == 0 || ctx.Err() != nil) {
		return tally.Batch{}, nil, fmt.Errorf("run the simulation: %w\n%s", exit, out)
	}

	b := tally.Batch{Series: s.test, Seeds: len(begun), CPU: cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()}
	for _, m := range loggedLine.FindAllStringSubmatch(out, -1) {
		b.Logged = append(b.Logged, m[1])
	}
	slices.Sort(b.Logged)
	b.Logged = slices.Compact(b.Logged)
	if exit == nil {
		return b, nil, nil
	}

	last := begun[len(begun)-1]
	number, rest := out[last[2]:last[3]], out[last[1]:]
	failed, err := strconv.Atoi(number)
	b.Failed = []int{failed}
	return b, &failure{test: s.test, seed: failed, output: loggedLine.ReplaceAllString(rest, "")}, err
}

// failure is a seed that violated an invariant, panicked or hung.
type failure struct {
	test   string
	seed   int
	output string
}

func (f *failure) Error() string {
	return fmt.Sprintf("%s\nseed %d failed; to repeat it:\n\tgo test -tags integration ./test/sim -run %s -v -seed %[2]d", f.output, f.seed, f.test)
}

// worker runs seeds on a single thread, so that goroutines take turns in a repeatable order.
func (s suite) worker(ctx context.Context, program string, first, count int, args ...string) *exec.Cmd {
	args = append(slices.Concat(args, s.args), "-test.run=^TestSimulation$", "-test.v", "-test.failfast", "-test.timeout=20m",
		"-from", strconv.Itoa(first), "-seeds", strconv.Itoa(count))
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Env = append(cmd.Environ(), "GOMAXPROCS=1") // unlike -test.cpu, it is also seen while packages initialize
	return cmd
}

func tallyFile() string { return cmp.Or(os.Getenv(tally.Variable), filepath.Join(shared.dir, "tally")) }

// printTally reports on all seeds in the tally's file, including those of earlier searches.
func printTally() error {
	all, err := tally.Read(tallyFile())
	if err != nil || len(all) == 0 {
		return err
	}
	if err := all.PrintRates(os.Stdout); err != nil || !*warnings {
		return err
	}
	return all.PrintUnreached(os.Stdout, os.DirFS("../.."))
}

// failingWorker stands in for the simulation. Its arguments end in "-from FIRST -seeds COUNT".
const failingWorker = `#!/bin/sh
shift $(($# - 3))
for seed in $(seq "$1" $(($1 + $3 - 1))); do
	echo "=== RUN   TestSimulation/$seed"
	echo "    logged: warning $((seed % 2))"
	case $seed in 2|3|8) echo "panic: $seed"; exit 2; esac
done
`

//test:gate -every=5
func TestASearchTriesEverySeedOnce(t *testing.T) {
	program := filepath.Join(t.TempDir(), "worker")
	must.NoError(t, os.WriteFile(program, []byte(failingWorker), 0o700))
	s, tried := suite{test: "TestFake", batch: 4}, 0
	var failed []int
	var logged []string
	for _, shard := range []string{"1/2", "2/2"} {
		spans, err := shardOf(s.split(1, 10), shard)
		must.NoError(t, err)
		must.NoError(t, s.search(t.Context(), program, spans, func(b tally.Batch, f *failure) error {
			if f != nil && f.output != fmt.Sprintf("\npanic: %d\n", f.seed) {
				t.Errorf("seed %d has the output %q", f.seed, f.output)
			}
			tried += b.Seeds
			failed = append(failed, b.Failed...)
			logged = append(logged, b.Logged...)
			return nil
		}))
	}
	slices.Sort(failed)
	slices.Sort(logged)
	if got, want := fmt.Sprint(tried, failed, slices.Compact(logged)), "10 [2 3 8] [warning 0 warning 1]"; got != want {
		t.Errorf("seeds, failures and warnings are %s, want %s", got, want)
	}
	if f, ok := errors.AsType[*failure](s.firstFailure(t.Context(), program, 4, 7)); !ok || f.seed != 8 {
		t.Errorf("the first failure from seed 4 on is %v, want seed 8", f)
	}
}
