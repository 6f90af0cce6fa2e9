package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// mutate returns the tool's output without the lines that depend on the machine's speed.
func mutate(t *testing.T, results string, args ...string) (string, error) {
	var out strings.Builder
	err := run(t.Context(), append([]string{"-results", results}, args...), &out)
	lines := slices.Collect(strings.Lines(out.String()))
	return strings.Join(slices.DeleteFunc(lines, func(l string) bool { return strings.HasPrefix(l, "slow") }), ""), err
}

func TestReport(t *testing.T) {
	got, err := mutate(t, t.TempDir(), "testdata/sample")
	if err == nil || !strings.Contains(err.Error(), "less than 90 %") {
		t.Errorf("got error %v, want one about the score", err)
	}
	want := `== testdata/sample: trying 22 of 22 mutants
STALE     removed: a [+ to -] b (listed as harmless, but no longer exists)
STALE     sign: n [< to <=] 0 (listed as harmless, but caught by TestComparisons)
UNCOVERED sample.go:28 within: n [<= to <] high
SURVIVED  weak.go:3 unchecked: n [+ to -] 1
UNCOVERED weak.go:5 uncalled: n [+ to -] 1
UNCOVERED weak.go:5 uncalled: n [+ to -] 1 #2
testdata/sample: caught 17 of 22 (77.3 %); survivors: 1 harmless, 4 unlisted
`
	if got != want {
		t.Errorf("got:\n%swant:\n%s", got, want)
	}
}

func TestResumeTrustsOnlyCatchesThatStillApply(t *testing.T) {
	pkg, err := load(t.Context(), "testdata/sample")
	if err != nil {
		t.Fatal(err)
	}
	all, _ := instrument(pkg)
	weak, results := all[len(all)-3:], t.TempDir()
	earlier, err := openCatches(filepath.Join(results, pkg.ImportPath+".json"))
	if err != nil {
		t.Fatal(err)
	}
	// No test really catches these mutants, so a catch can only come from the file.
	weak[1].checksum = "of an older version"
	for i, killer := range []string{"TestArithmetic", "TestArithmetic", "TestComparisons"} {
		if err := earlier.record(weak[i], killer); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct{ flag, want string }{{"-resume", "caught 1 of 3"}, {"-resume=false", "caught 0 of 3"}} {
		got, err := mutate(t, results, c.flag, "-score=0", "-skip=Comparisons", "testdata/sample:weak.go")
		if err != nil || !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, %v; want %q", c.flag, got, err, c.want)
		}
	}
}

func TestUnknownTargetsAreRejected(t *testing.T) {
	for target, want := range map[string]string{
		"testdata/missing":        "no such file or directory",
		"testdata/sample:week.go": "source files: sample.go, weak.go",
	} {
		if _, err := mutate(t, t.TempDir(), target); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", target, err, want)
		}
	}
}

func TestOnlyTheMutantMayCauseACatch(t *testing.T) {
	type behaviour struct {
		takes  time.Duration
		passes bool
	}
	var (
		pass, fail         = behaviour{time.Second, true}, behaviour{time.Second, false}
		slowPass, slowFail = behaviour{20 * time.Second, true}, behaviour{8 * time.Second, false}
		hang               = behaviour{time.Hour, true}
	)
	for name, c := range map[string]struct {
		mutated []behaviour
		control behaviour
		want    bool
	}{
		"pass":                       {[]behaviour{pass}, pass, false},
		"failure":                    {[]behaviour{fail, fail}, pass, true},
		"flaky test":                 {[]behaviour{fail, pass}, pass, false},
		"hang":                       {[]behaviour{hang, hang}, pass, true},
		"hang under load":            {[]behaviour{hang, hang}, slowPass, true},
		"brief load":                 {[]behaviour{slowPass, pass}, pass, false},
		"lasting load":               {[]behaviour{slowPass, slowPass}, slowPass, false},
		"test that fails under load": {[]behaviour{slowFail, slowFail}, slowFail, false},
	} {
		got, err := judge(cost{wall: time.Second}, 5*time.Second, func(mutated bool, limit cost) (outcome, error) {
			b := c.control
			if mutated {
				b, c.mutated = c.mutated[0], c.mutated[1:]
			}
			late := b.takes > limit.wall
			return outcome{cost: cost{wall: min(b.takes, limit.wall)}, passed: b.passes && !late, timedOut: late}, nil
		})
		if err != nil || got != c.want {
			t.Errorf("%s: got %v, %v; want %v", name, got, err, c.want)
		}
	}
}

func TestLimitsEndARun(t *testing.T) {
	for name, c := range map[string]struct {
		script   string
		limit    cost
		timedOut bool
	}{
		"blocked":  {"sleep 600", cost{wall: time.Second, cpu: time.Hour}, true},
		"spinning": {"while :; do :; done", cost{wall: 5 * time.Minute, cpu: time.Second}, false},
	} {
		dir := t.TempDir()
		b := binary{path: filepath.Join(dir, "test"), dir: dir, work: dir, memoryMiB: 100}
		if err := os.WriteFile(b.path, []byte("#!/bin/sh\necho started\n"+c.script), 0o700); err != nil {
			t.Fatal(err)
		}
		got, err := b.run(t.Context(), c.limit, "")
		if err != nil || got.passed || got.timedOut != c.timedOut || !got.timedOut && string(got.output) != "started\n" {
			t.Errorf("%s: got %+v, %v", name, got, err)
		}
	}
}

func TestSampleDependsOnTheSeed(t *testing.T) {
	var all []mutant
	for id := range 100 {
		all = append(all, mutant{id: id, key: fmt.Sprint("mutant ", id)})
	}
	got := sample(all, 10, 1)
	slices.Reverse(all)
	if len(got) != 10 || !slices.Equal(got, sample(all, 10, 1)) || slices.Equal(got, sample(all, 10, 2)) {
		t.Errorf("seed 1 gave %v and then %v; seed 2 gave %v", got, sample(all, 10, 1), sample(all, 10, 2))
	}
}

func TestHarmlessMutantsNeedAReason(t *testing.T) {
	keys, err := parseHarmless("\ufeff# comment\r\n\r\n f: a [+ to -] b #2  // reason\r\n")
	if err != nil || !slices.Equal(keys, []string{"f: a [+ to -] b #2"}) {
		t.Errorf("got %q, %v", keys, err)
	}
	if _, err := parseHarmless("\nf: a [+ to -] b // \n"); err == nil || !strings.Contains(err.Error(), ":2: the reason is missing") {
		t.Errorf("got %v, want an error for line 2", err)
	}
}
