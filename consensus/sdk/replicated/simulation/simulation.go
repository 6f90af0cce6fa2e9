package simulation

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/options"
	"github.com/quorate/quorate/consensus/sdk/replicated/internal/replicaio"
)

// Config says what to simulate.
type Config struct {
	// New returns the result of replicated.New. The backend is not started, and touches neither disk nor network.
	New func() consensus.Backend
	// Options holds the backend's settings, as Replica.Options passes them on. It may be nil.
	Options json.RawMessage
}

// Request says what Simulate does. In a test, the flags -simulation.* set it.
type Request struct {
	Seed   uint64  // chooses the schedules
	Effort float64 // multiplies the default work
	Shrink bool    // simplify a failing schedule
	Replay string  // run only this schedule, from a failure's report
	Out    string  // the directory for a failure's page; empty: the one for temporary files
	// Repeat begins the command that repeats a failure. The schedule is appended to it.
	Repeat string
	// Log receives what the algorithm logs during a replay, and Notices what its author should know even if it passes.
	Log, Notices io.Writer
}

var flags Request

func init() {
	if !testing.Testing() { // a program that calls Simulate has flags of its own
		return
	}
	flag.Uint64Var(&flags.Seed, "simulation.seed", 1, "choose the simulation's schedules by this `number`")
	flag.Float64Var(&flags.Effort, "simulation.effort", 1, "multiply the simulation's work by this `factor`")
	flag.StringVar(&flags.Replay, "simulation.replay", "", "simulate only this `schedule`, which a failure has printed")
	flag.StringVar(&flags.Out, "simulation.out", "", "write the page of a failed simulation into this `directory` (default: the one for temporary files)")
	flag.BoolVar(&flags.Shrink, "simulation.shrink", true, "simplify the schedule of a failed simulation")
}

const unrepeatableNotice = `the algorithm is not repeatable: two runs of one schedule differed.
The rules are still checked, but a failure can be neither shrunk nor repeated. To mend this:
  - draw random numbers from Replica.Rand, for example a.Rand.IntN(n) instead of rand.N(n),
    or in another language from a generator with the seed of the event start;
  - count calls of Tick instead of reading the clock;
  - keep no state outside the algorithm's value, and let no decision depend on the order of a map.`

// Run simulates the backend's algorithm, and fails the test with an explanation if it breaks a rule. It does a fixed
// amount of work, which takes about ten seconds on one processor.
func Run(t *testing.T, cfg Config) {
	t.Helper()
	req := flags
	req.Repeat = fmt.Sprintf("go test -run %s -simulation.replay=", testPattern(t.Name()))
	req.Log, req.Notices = t.Output(), os.Stderr // a notice must be seen even if the test passes
	summary, err := Simulate(t.Context(), cfg, req)
	if err != nil {
		t.Fatal(err)
	}
	t.Log(summary)
}

func newSubject(cfg Config) (*subject, error) {
	if cfg.New == nil {
		return nil, errors.New("simulation.Config.New is not set")
	}
	backend, ok := cfg.New().(replicaio.Backend)
	if !ok {
		return nil, errors.New("simulation.Config.New must return the result of replicated.New; test other backends with package consensustest")
	}
	if err := backend.CheckMessage(); err != nil {
		return nil, err
	}
	if err := options.Error(backend.Validate(cfg.Options)); err != nil {
		return nil, fmt.Errorf("the algorithm refuses its options: %w", err)
	}
	return &subject{backend: backend, capabilities: backend.Describe().Capabilities, options: cfg.Options}, nil
}

// Report is the error that explains how an algorithm breaks a rule.
type Report string

func (r Report) Error() string { return string(r) }

// Simulate is Run for programs other than tests. It returns a summary, or a [Report] if a rule is broken.
func Simulate(ctx context.Context, cfg Config, req Request) (string, error) {
	s, err := newSubject(cfg)
	if err != nil {
		return "", err
	}
	s.cancelled = ctx.Done()
	found, err := s.find(req)
	if err := cmp.Or(err, ctx.Err()); err != nil {
		return "", err
	}
	if found.unrepeatable {
		fmt.Fprintf(req.Notices, "%s: %s\n", s.backend.Describe().Backend, unrepeatableNotice)
	}
	w, origin := found.failed, fmt.Sprintf("Found in run %d of seed %d, after %d events", found.runs, req.Seed, found.events)
	switch {
	case w == nil:
		return fmt.Sprintf("no rule was broken in %d runs with %d events", found.runs, found.events), nil
	case req.Replay != "":
		origin = "Repeated"
	case req.Shrink && !found.unrepeatable && !s.lost:
		origin += ", and shrunk"
		w = s.shrink(w)
	}
	r := newReport(w)
	r.Origin = origin + "."
	if !found.unrepeatable {
		r.Command = req.Repeat + w.schedule.encode()
	}
	path, err := writePage(req.Out, r, newDiagram(w))
	if err != nil {
		return "", fmt.Errorf("%s\nwrite the diagram: %w", r, err)
	}
	return "", Report(fmt.Sprintf("%sDiagram:   %s", r, path))
}

// find searches or replays, as req says.
func (s *subject) find(req Request) (result, error) {
	if req.Replay == "" {
		events := req.Effort * defaultEvents
		if !(events >= 1 && events < 1<<62) {
			return result{}, fmt.Errorf("the effort is %v; give a positive factor, such as 10", req.Effort)
		}
		return s.search(req.Seed, int(events)), nil
	}
	plan, err := parseSchedule(req.Replay)
	if err != nil {
		return result{}, fmt.Errorf("replay: %w", err)
	}
	s.log = req.Log
	w := s.run(plan, new(trace))
	s.log = nil
	r := result{runs: 1, events: w.events, unrepeatable: !s.repeats(w)}
	if w.failure != nil {
		r.failed = w
	}
	return r, nil
}

// testPattern returns the argument of -run that selects one test, quoted for a shell.
func testPattern(name string) string {
	pattern := "^" + strings.ReplaceAll(regexp.QuoteMeta(name), "/", "$/^") + "$"
	return "'" + strings.ReplaceAll(pattern, "'", `'\''`) + "'"
}
