package switchstatus

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/core/humanize"
)

// Status is the state of a switch of backends. It is zero while all is quiet.
type Status struct {
	// Wishes holds the members whose config file names another backend than the current one, by broker id.
	Wishes map[int32]string `json:"wishes,omitempty"`
	From   string           `json:"from,omitempty"`
	To     string           `json:"to,omitempty"`
	// Step is the name of one of Steps, or empty if no switch is running.
	Step       string  `json:"step,omitempty"`
	WaitingFor []int32 `json:"waiting_for,omitempty"`
	// Blocked says why no switch starts, and GivenUp why the last attempt was given up.
	Blocked string `json:"blocked,omitempty"`
	GivenUp string `json:"given_up,omitempty"`
	// Checking reports that Blocked only names nodes that are checking the backend, which needs no operator.
	Checking bool `json:"checking,omitempty"`
	// Failures counts the attempts that were given up since the last switch.
	Failures uint64 `json:"failures,omitempty"`
	// Plugins holds the names that the plugins of these backends report, as far as they are known.
	Plugins map[string]string `json:"plugins,omitempty"`
}

// Name returns what to call a backend of the status.
func (s Status) Name(backend string) string { return humanize.Backend(backend, s.Plugins[backend]) }

// Steps lists the steps of a switch in order.
var Steps = []struct{ Name, Meaning string }{
	{"prepare", "starting the new backend"},
	{"freeze", "pausing metadata changes"},
	{"copy", "copying the metadata"},
	{"hand-over", "closing the old log"},
	{"begin", "the new backend takes over"},
	{"retire", "stopping the old backend"},
}

// StepNumber returns the number of the running step, from 1. It is 0 if no switch is running.
func (s Status) StepNumber() int {
	for i, step := range Steps {
		if step.Name == s.Step {
			return i + 1
		}
	}
	return 0
}

// Open reports whether a switch is wished or running.
func (s Status) Open() bool { return s.Step != "" || len(s.Wishes) > 0 }

// Stalled reports whether the switch may need the operator.
func (s Status) Stalled() bool { return s.Blocked != "" && !s.Checking || s.GivenUp != "" }

// Progress describes the running step: "step 3 of 6, copy (copying the metadata); waiting for node 2".
func (s Status) Progress() string {
	text := "step " + s.Step // of a newer release
	if n := s.StepNumber(); n > 0 {
		text = fmt.Sprintf("step %d of %d, %s (%s)", n, len(Steps), s.Step, Steps[n-1].Meaning)
	}
	if len(s.WaitingFor) > 0 {
		text += "; waiting for " + Nodes(s.WaitingFor)
	}
	return text
}

// Lines describes the status in at most four lines, and in none while all is quiet.
func (s Status) Lines() (lines []string) {
	switch {
	case s.Step != "":
		lines = append(lines, fmt.Sprintf("switching from %s to %s: %s", s.Name(s.From), s.Name(s.To), s.Progress()))
	case len(s.Wishes) > 0:
		lines = append(lines, s.wished())
	default:
		return nil
	}
	if s.GivenUp != "" {
		lines = append(lines, "the last attempt was given up: "+s.GivenUp)
	}
	if s.Blocked != "" {
		lines = append(lines, "the switch waits: "+s.Blocked)
	}
	if s.Stalled() {
		lines = append(lines, "the backend has not changed; to cancel, change consensus/backend back and send SIGHUP")
	}
	return lines
}

// wished groups the wishes by backend.
func (s Status) wished() string {
	by := map[string][]int32{}
	for id, backend := range s.Wishes {
		name := s.Name(backend)
		by[name] = append(by[name], id)
	}
	var parts []string
	for _, backend := range slices.Sorted(maps.Keys(by)) {
		parts = append(parts, backend+" on "+Nodes(by[backend]))
	}
	return "consensus/backend asks for " + strings.Join(parts, ", and for ")
}

// DescribeObservers lists observers in one line, however many there are.
func DescribeObservers(observers []Observer) string {
	var all, fenced []int32
	for _, o := range observers {
		all = append(all, o.Broker)
		if o.Fenced {
			fenced = append(fenced, o.Broker)
		}
	}
	text := "observers: " + Nodes(all)
	if len(fenced) > 0 {
		text += "; fenced: " + Nodes(fenced)
	}
	return text
}

// Nodes names nodes, and shortens runs of more than three: "node 2", "nodes 1,2,3", "nodes 4-48,50".
func Nodes(ids []int32) string {
	ids = slices.Compact(slices.Sorted(slices.Values(ids)))
	noun := "nodes "
	if len(ids) == 1 {
		noun = "node "
	}
	var parts []string
	for len(ids) > 0 {
		run := 1
		for run < len(ids) && ids[run]-ids[run-1] == 1 {
			run++
		}
		if run > 3 {
			parts, ids = append(parts, fmt.Sprintf("%d-%d", ids[0], ids[run-1])), ids[run:]
		} else {
			parts, ids = append(parts, strconv.Itoa(int(ids[0]))), ids[1:]
		}
	}
	return noun + strings.Join(parts, ",")
}
