package main

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/test/sim/tally"
	"github.com/quorate/quorate/test/slow"
)

// A result is how a job has ended.
type result struct {
	job         job
	log         string // the file with its output
	err         error
	interrupted bool
	found       bool // something had failed before the interruption
	took, cpu   time.Duration
	compiling   time.Duration  // the part of took before the tests began; a command's is unknown
	slow        []string       // tests that -short has skipped
	outcomes    map[string]int // of tests and subtests: pass, fail and skip
	untested    []string       // what tests have reported as SKIPPED, because the machine lacks something
	seeds       tally.Tally    // of the simulation, in a search
}

// addCPU counts a process and the children that it has waited for. ended is nil if it never started.
func (r *result) addCPU(ended *os.ProcessState) {
	if ended != nil {
		r.cpu += ended.UserTime() + ended.SystemTime()
	}
}

// complete reports whether the job has passed, and has left nothing untested.
func (r *result) complete() bool { return r.err == nil && len(r.untested) == 0 }

// failed reports whether the job has failed for another reason than its interruption.
func (r *result) failed() bool { return r.found || r.err != nil && !r.interrupted }

// find matches a failure in the events of go test, or in the output of make fuzz, flakes or verify.
var find = regexp.MustCompile(`(?m)"Action":"fail"|^FOUND |^FLAKY |s  (FAILED|cannot carry topics): `)

// showsFind reports whether the output of a running job already has a failure. An unreadable file counts as one.
func showsFind(files ...string) bool {
	return slices.ContainsFunc(files, func(file string) bool {
		text, err := os.ReadFile(file)
		return err != nil || find.Match(text)
	})
}

// count reads the events of go test -json. It fails if one of the job's tests has not run, which go test would accept.
func (r *result) count(events string) error {
	f, err := os.Open(events)
	if err != nil {
		return err
	}
	defer f.Close()
	r.outcomes = map[string]int{}
	ended := map[string]bool{}
	for decoder := json.NewDecoder(f); decoder.More(); {
		var e struct{ Action, Test, Output string }
		if err := decoder.Decode(&e); err != nil {
			return fmt.Errorf("read %s: %w", events, err)
		}
		echoed := strings.HasPrefix(strings.TrimSpace(e.Output), "> ") // testscript logs a line even if its condition is false
		if at := strings.Index(e.Output, "SKIPPED"); at >= 0 && !echoed {
			r.untested = append(r.untested, strings.TrimSpace(e.Output[at:]))
		}
		if strings.Contains(e.Output, slow.Reason) {
			r.slow = append(r.slow, e.Test)
		}
		if e.Test != "" && (e.Action == "pass" || e.Action == "fail" || e.Action == "skip") {
			r.outcomes[e.Action]++
			name, _, _ := strings.Cut(e.Test, "/")
			ended[name] = ended[name] || strings.Count(e.Test, "/") >= strings.Count(r.job.subtests(), "/") || e.Action != "pass"
		}
	}
	for _, name := range r.job.tests {
		if !ended[name] {
			return fmt.Errorf("%s%s did not run to its end", name, r.job.subtests())
		}
	}
	return nil
}

var skipLine = regexp.MustCompile(`(?m)^SKIPPED.*`)

// readSkips adds what a command that is no Go test has left untested.
func (r *result) readSkips() error {
	text, err := os.ReadFile(r.log)
	r.untested = append(r.untested, skipLine.FindAllString(string(text), -1)...)
	return err
}

// readSeeds adds what the simulation has tried. Other jobs leave no such file.
func (r *result) readSeeds(file string) (err error) {
	r.seeds, err = tally.Read(file)
	return err
}
