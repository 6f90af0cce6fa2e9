package main

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// A job is one process: a stage's command, or tests of one package with the same arguments. It is also the unit
// in which a run is resumed.
type job struct {
	stage // with the job's own tier and load

	skip string // the unit tests that the command leaves out

	dir   string
	tests []string
	whole bool // these are all tests of the package
	args  []string
	label string // tells the job from the others of its stage and tier
	seed  uint64 // of a search
}

func (j job) group() string { return j.stage.name + ":" + j.tier }

func (j job) name() string { return strings.TrimSpace(j.group() + " " + j.label) }

// selection returns arguments of test/run.sh that select the job, whatever its seed.
func (j job) selection() string {
	if len(j.tests) == 1 && strings.Contains(j.label, j.tests[0]) {
		return fmt.Sprintf(`-only '%s\b' %s`, j.tests[0], j.group())
	}
	if j.part != "" {
		return fmt.Sprintf("-only ' %s$' %s", j.part, j.group())
	}
	return j.group()
}

// repeat returns the command that runs the job again.
func (j job) repeat() string {
	if j.seed != 0 {
		return fmt.Sprintf("test/run.sh -seed %d %s", j.seed, j.selection())
	}
	return "test/run.sh " + j.selection()
}

// plan returns the jobs of all tiers.
func plan(tests []test, stages []stage) (jobs []job, err error) {
	for _, s := range stages {
		if s.command == "" {
			continue
		}
		skip, err := omitted(tests, s.name, s.name+":"+s.tier)
		if err != nil {
			return nil, err
		}
		j := job{stage: s, skip: skip, label: s.part}
		jobs = append(jobs, j)
		if len(s.inputs) > 0 {
			jobs = append(jobs, j.unconditional())
		}
	}
	inPackage := map[string]int{}
	for _, t := range tests {
		inPackage[t.dir]++
	}
	for _, t := range tests {
		for _, r := range t.runs {
			j := jobFor(t, r, stageOf(t, stages))
			i := slices.IndexFunc(jobs, func(other job) bool { return other.name() == j.name() })
			if i < 0 {
				i, jobs = len(jobs), append(jobs, j)
			}
			jobs[i].tests = append(jobs[i].tests, t.name)
			jobs[i].whole = len(jobs[i].tests) == inPackage[t.dir]
		}
	}
	return jobs, nil
}

func stageOf(t test, stages []stage) stage {
	name := unit
	if t.integration {
		name = strings.TrimPrefix(t.dir, "test/")
	}
	if i := slices.IndexFunc(stages, func(s stage) bool { return s.name == name }); i >= 0 {
		return stages[i]
	}
	return stage{name: name}
}

func jobFor(t test, r declaredRun, s stage) job {
	var label []string
	if s.command != "" {
		label = append(label, t.dir)
	}
	if t.load != light || !slices.Contains(s.together, r.tier) {
		label = append(label, t.name)
	}
	s.tier, s.command = r.tier, ""
	if t.load != light {
		s.load = t.load
	}
	return job{stage: s, dir: t.dir, args: r.args, label: strings.Join(append(label, r.args...), " ")}
}

// subtests returns the argument that begins with a slash, which selects subtests.
func (j job) subtests() string {
	if i := slices.IndexFunc(j.args, func(arg string) bool { return arg[0] == '/' }); i >= 0 {
		return j.args[i]
	}
	return ""
}

// flags sorts the job's arguments into those of the compiler and those of the test binary.
func (j job) flags() (build, run []string) {
	tags, subtests := "-tags=integration", j.subtests()
	for _, arg := range j.args {
		switch more, isTags := strings.CutPrefix(arg, "-tags="); {
		case isTags:
			tags += "," + more
		case arg == "-race":
			build = append(build, arg)
		case arg != subtests:
			run = append(run, arg)
		}
	}
	if !j.whole || subtests != "" {
		run = append(run, "-test.run="+exactly(j.tests)+subtests)
	}
	return append(build, tags), run
}

// choose returns the jobs that one of the words selects, if their names match only and no other includes them.
func choose(all []job, words []string, only *regexp.Regexp) (jobs []job, err error) {
	for _, word := range words {
		if !slices.ContainsFunc(all, func(j job) bool { return j.selectedBy(word) }) {
			return nil, fmt.Errorf("%q is not a tier or a stage; docs/testing.md lists them", word)
		}
	}
	for _, j := range all {
		if slices.ContainsFunc(words, j.selectedBy) && only.MatchString(j.name()) {
			jobs = append(jobs, j)
		}
	}
	selected := slices.Clone(jobs)
	jobs = slices.DeleteFunc(jobs, func(j job) bool {
		return slices.ContainsFunc(selected, func(other job) bool { return other.command != "" && other.includes == j.name() })
	})
	if len(jobs) == 0 {
		return nil, errors.New("no job is selected; see test/run.sh -help")
	}
	return jobs, nil
}

// selectedBy reports whether a word selects j. A search must be asked for by its tier.
func (j job) selectedBy(word string) bool {
	return word == j.tier || word == j.group() || j.tier != stress && (word == "all" || word == j.stage.name)
}
