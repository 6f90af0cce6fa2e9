package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

var (
	testName       = regexp.MustCompile(`(?m)^(Test|Fuzz|Example)\S*$`)
	unmutatedLimit = cost{wall: 30 * time.Minute, cpu: 30 * time.Minute}
)

// test is a top-level test.
type test struct {
	name  string
	usual cost // the cost of a run without a mutant
	// The test's statistics for this run, keyed by mutated function.
	tries, kills map[string]int
}

func (t *test) flag() string { return "-test.run=^" + t.name + "$" }

// timePerKill estimates how long the test runs for each mutant it catches in a function.
func (t *test) timePerKill(function string) float64 {
	return (t.usual.wall + t.usual.cpu).Seconds() * float64(t.tries[function]+2) / float64(4*t.kills[function]+1)
}

// suite runs a package's tests against its mutants.
type suite struct {
	binary   binary
	patience time.Duration
	tests    []*test
	affected map[int][]*test // by mutant: the tests in which it changes a value
}

// profile runs each test once without a mutant.
func profile(ctx context.Context, b binary, opts options, out io.Writer) (*suite, error) {
	list, err := b.run(ctx, unmutatedLimit, "-test.list=.")
	if err != nil {
		return nil, err
	}
	if !list.passed {
		return nil, fmt.Errorf("list the tests:\n%s", list.output)
	}
	s := &suite{binary: b, patience: opts.patience, affected: map[int][]*test{}}
	for _, name := range testName.FindAllString(string(list.output), -1) {
		if opts.skip != nil && opts.skip.MatchString(name) {
			continue
		}
		t := &test{name: name, tries: map[string]int{}, kills: map[string]int{}}
		if err := s.add(ctx, t); err != nil {
			return nil, err
		}
		if t.usual.wall > 2*time.Second {
			fmt.Fprintf(out, "slow      %s takes %.1f s (%.1f s of CPU)\n", name, t.usual.wall.Seconds(), t.usual.cpu.Seconds())
		}
	}
	return s, nil
}

func (s *suite) add(ctx context.Context, t *test) error {
	path := filepath.Join(s.binary.work, "trace")
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		return err
	}
	result, err := s.binary.run(ctx, unmutatedLimit, t.flag(), "MUTATE_TRACE="+path)
	if err != nil {
		return err
	}
	if !result.passed {
		return fmt.Errorf("%s fails without a mutant; fix it or exclude it with -skip:\n%s", t.name, result.output)
	}
	t.usual = result.cost
	s.tests = append(s.tests, t)
	trace, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	for field := range strings.FieldsSeq(string(trace)) {
		id, err := strconv.Atoi(field)
		if err != nil {
			return fmt.Errorf("read the trace of %s: %w", t.name, err)
		}
		s.affected[id] = append(s.affected[id], t)
	}
	return nil
}

func (s *suite) has(name string) bool {
	return slices.ContainsFunc(s.tests, func(t *test) bool { return t.name == name })
}

// findKiller returns the name of a test that catches m, or "" if m survives. It starts with the
// test that the parameter first names.
func (s *suite) findKiller(ctx context.Context, m mutant, first string) (string, error) {
	rank := func(t *test) float64 {
		if t.name == first {
			return 0
		}
		return t.timePerKill(m.function)
	}
	tests := s.affected[m.id]
	slices.SortFunc(tests, func(a, b *test) int { return cmp.Compare(rank(a), rank(b)) })
	for _, t := range tests {
		caught, err := judge(t.usual, s.patience, func(mutated bool, limit cost) (outcome, error) {
			if mutated {
				return s.binary.run(ctx, limit, t.flag(), fmt.Sprint("MUTATE_ACTIVE=", m.id))
			}
			return s.binary.run(ctx, limit, t.flag())
		})
		if err != nil {
			return "", err
		}
		t.tries[m.function]++
		if caught {
			t.kills[m.function]++
			return t.name, nil
		}
	}
	return "", nil
}

// judge reports whether a test catches a mutant. A busy machine or a flaky test must not look like
// a catch, so the test has to fail twice. If the first failure was slow, the test must also pass
// without the mutant between the two failures. That run reflects the current load and is used to
// extend the time limit.
func judge(usual cost, patience time.Duration, run func(mutated bool, limit cost) (outcome, error)) (bool, error) {
	const slowdown = 5
	limit := cost{wall: slowdown*usual.wall + patience, cpu: slowdown*usual.cpu + 2*time.Second}
	first, err := run(true, limit)
	if err != nil || first.passed {
		return false, err
	}
	if first.timedOut || first.wall > usual.wall+time.Second {
		control, err := run(false, cost{wall: slowdown * limit.wall, cpu: limit.cpu})
		if err != nil || !control.passed {
			return false, err
		}
		limit.wall = max(limit.wall, slowdown*control.wall+patience)
	}
	second, err := run(true, limit)
	return err == nil && !second.passed, err
}
