package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// harmlessFile lists a package's surviving mutants that need no test.
const harmlessFile = "testdata/harmless-mutants.txt"

// report prints surviving mutants as they are found, and tracks the score.
type report struct {
	out                      io.Writer
	harmless                 []string // keys
	caught, listed, unlisted int
}

func newReport(out io.Writer, dir string, all []mutant) (*report, error) {
	data, err := os.ReadFile(filepath.Join(dir, harmlessFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	harmless, err := parseHarmless(string(data))
	if err != nil {
		return nil, err
	}
	for _, key := range harmless {
		if !slices.ContainsFunc(all, func(m mutant) bool { return m.key == key }) {
			fmt.Fprintf(out, "STALE     %s (listed as harmless, but no longer exists)\n", key)
		}
	}
	return &report{out: out, harmless: harmless}, nil
}

// parseHarmless returns the keys of lines of the form "key // reason".
func parseHarmless(text string) ([]string, error) {
	var keys []string
	for i, line := range strings.Split(strings.TrimPrefix(text, "\ufeff"), "\n") {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		key, reason, _ := strings.Cut(line, " //")
		if reason == "" {
			return nil, fmt.Errorf(`%s:%d: the reason is missing; write "MUTANT // REASON"`, harmlessFile, i+1)
		}
		keys = append(keys, strings.TrimSpace(key))
	}
	return keys, nil
}

func (r *report) add(m mutant, killer string, affectedTests int) {
	listed := slices.Contains(r.harmless, m.key)
	switch {
	case killer != "":
		r.caught++
		if listed {
			fmt.Fprintf(r.out, "STALE     %s (listed as harmless, but caught by %s)\n", m.key, killer)
		}
	case listed:
		r.listed++
	default:
		r.unlisted++
		label := "SURVIVED"
		if affectedTests == 0 {
			label = "UNCOVERED"
		}
		fmt.Fprintf(r.out, "%-9s %s:%d %s\n", label, m.position.Filename, m.position.Line, m.key)
	}
}

func (r *report) finish(target string, want float64) error {
	total := r.caught + r.listed + r.unlisted
	score := 100 * float64(r.caught) / float64(total)
	fmt.Fprintf(r.out, "%s: caught %d of %d (%.1f %%); survivors: %d harmless, %d unlisted\n", target, r.caught, total, score, r.listed, r.unlisted)
	if score < want {
		return fmt.Errorf("the tests catch less than %g %% of the mutants; add tests for the survivors", want)
	}
	return nil
}
