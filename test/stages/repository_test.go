package main

import (
	"io/fs"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/must"
)

var repository = os.DirFS("../..")

func read(t *testing.T, name string) string {
	t.Helper()
	text, err := fs.ReadFile(repository, name)
	must.NoError(t, err)
	return string(text)
}

func repositoryJobs(t *testing.T) []job {
	t.Helper()
	tests, err := readTests(repository)
	must.NoError(t, err)
	for _, v := range variants {
		_, err := omitted(tests, v)
		must.NoError(t, err)
	}
	jobs, err := plan(tests, stages)
	must.NoError(t, err)
	return jobs
}

func TestTheManualNamesEveryStage(t *testing.T) {
	manual := read(t, "docs/testing.md")
	for _, j := range repositoryJobs(t) {
		if !strings.Contains(manual, "`"+j.stage.name+"`") {
			t.Fatalf("docs/testing.md does not describe the stage %s", j.stage.name)
		}
	}
}

// After the three parts, make test-all has nothing left to run, even if the gate has skipped all that it may.
func TestThreePartsMakeTheReleaseCheck(t *testing.T) {
	planned := repositoryJobs(t)
	chosen := func(words ...string) []job {
		jobs, err := choose(planned, words, regexp.MustCompile(""))
		must.NoError(t, err)
		return jobs
	}
	parts := slices.DeleteFunc(slices.Concat(chosen(quick, gate), chosen(long), chosen(dist)), func(j job) bool { return len(j.inputs) > 0 })
	same(t, slices.Sorted(slices.Values(names(parts))), slices.Sorted(slices.Values(names(chosen("all"))))...)
}

// A pathspec that matches nothing, for example after a folder has moved, would let the gate skip a check permanently.
func TestEveryInputExists(t *testing.T) {
	if exec.Command("git", "ls-files", "--error-unmatch", "table.go").Run() != nil {
		t.Skip("SKIPPED, and so not tested: the inputs of the linters (not a git checkout)")
	}
	args := []string{"-C", "../..", "ls-files", "--error-unmatch", "--"}
	for _, s := range stages {
		args = append(args, s.inputs...)
	}
	var complaint strings.Builder
	list := exec.Command("git", args...)
	list.Stderr = &complaint
	if err := list.Run(); err != nil {
		t.Errorf("%v: %s", err, &complaint)
	}
}

var (
	notProse    = regexp.MustCompile(`(?m)^#.*|^\|.*\n\|---.*|\]\([^)]*\)|[*\[` + "`]")
	sentenceEnd = regexp.MustCompile(`(?m)\.\s+|\n\n|^- `)
	tableRow    = regexp.MustCompile(`(?m)^\|.*`)
)

// statements returns the table rows and the sentences of a page, without markup.
func statements(page string) (out []string) {
	page = notProse.ReplaceAllString(page, "")
	for _, s := range append(tableRow.FindAllString(page, -1), sentenceEnd.Split(tableRow.ReplaceAllString(page, ""), -1)...) {
		if s = strings.Join(strings.Fields(s), " "); s != "" {
			out = append(out, s)
		}
	}
	return out
}

// A promise cannot be added, and its test cannot be renamed or moved to the long tier, without the gate noticing.
func TestTheGateChecksEveryGuarantee(t *testing.T) {
	const index = "test/guarantees.txt"
	inGate := map[string]bool{}
	for _, j := range repositoryJobs(t) {
		if slices.Contains(everyday, j.tier) && j.stage.name != unit && j.stage.name != "sim" { // the others run real processes
			for _, name := range j.tests {
				inGate[j.stage.name+"."+name] = true
			}
		}
	}
	open := statements(read(t, "docs/guarantees.md"))
	for line := range strings.Lines(read(t, index)) {
		start, tests, _ := strings.Cut(strings.TrimSpace(line), " => ")
		if start == "" || start[0] == '#' {
			continue
		}
		i := slices.IndexFunc(open, func(s string) bool { return strings.HasPrefix(s, start) })
		if i < 0 {
			t.Errorf("%s: no sentence begins with %q", index, start)
			continue
		}
		open = slices.Delete(open, i, i+1)
		for name := range strings.SplitSeq(tests, " ") {
			if !inGate[name] && tests != "limit" && tests != "context" {
				t.Errorf("%s: %q is not a test that the gate runs on real processes", index, name)
			}
		}
	}
	for _, s := range open {
		t.Errorf("%s does not say which test checks: %s", index, s)
	}
}

func TestHelpListsEveryTarget(t *testing.T) {
	if _, err := exec.LookPath("make"); err != nil {
		t.Skip("SKIPPED, and so not tested: make help (missing make)")
	}
	help, err := exec.CommandContext(t.Context(), "make", "-C", "../..", "help").Output()
	must.NoError(t, err)
	pages := read(t, "README.md") + read(t, "docs/testing.md") + read(t, ".github/CONTRIBUTING.md")
	targets := regexp.MustCompile(`(?m)^([a-z-]+):`).FindAllStringSubmatch(read(t, "Makefile"), -1)
	for _, m := range append(targets, regexp.MustCompile("(?m)(?:^|`)make ([a-z-]+)").FindAllStringSubmatch(pages, -1)...) {
		if !regexp.MustCompile(`(?m)^ +` + m[1] + ` +\S`).Match(help) {
			t.Errorf("make help does not describe the target %s", m[1])
		}
	}
}

// Other flags, or the same ones in a nested make, would compile every package again.
func TestMakeHasOneSetOfBuildFlags(t *testing.T) {
	if _, err := exec.LookPath("make"); err != nil {
		t.Skip("SKIPPED, and so not tested: make env (missing make)")
	}
	const load = `eval "$(make -s env)"; `
	output := func(script string) string {
		out, err := exec.CommandContext(t.Context(), "sh", "-ec", "cd ../..; unset MAKEFLAGS MAKELEVEL; export GOFLAGS=-tags=own; "+script).Output()
		must.NoError(t, err)
		return string(out)
	}
	once := output(load + "go env GOFLAGS")
	same(t, []string{output(load + load + "go env GOFLAGS")}, once)
	if !strings.Contains(once, "-trimpath") || !strings.HasSuffix(once, " -tags=own\n") {
		t.Errorf("GOFLAGS is %q, want ours and then the caller's", once)
	}
	if debug := output("make -s env NO_DEBUG= && make -n build NO_DEBUG="); regexp.MustCompile(`dwarf|-w\b`).MatchString(debug) {
		t.Errorf("NO_DEBUG= still leaves out the information for debuggers:\n%s", debug)
	}
}
