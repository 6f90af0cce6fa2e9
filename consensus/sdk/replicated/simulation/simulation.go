package simulation

import (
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
	"github.com/quorate/quorate/consensus/sdk/replicated/internal/seam"
)

// Config says what to simulate.
type Config struct {
	// New returns the result of replicated.New. The backend is not started, and touches neither disk nor network.
	New func() consensus.Backend
	// Options holds the backend's settings, as Replica.Options passes them on. It may be nil.
	Options json.RawMessage
}

// request holds the flags.
type request struct {
	seed        uint64
	effort      float64
	replay, out string
	shrink      bool
}

var flags request

func init() {
	flag.Uint64Var(&flags.seed, "simulation.seed", 1, "choose the simulation's schedules by this `number`")
	flag.Float64Var(&flags.effort, "simulation.effort", 1, "multiply the simulation's work by this `factor`")
	flag.StringVar(&flags.replay, "simulation.replay", "", "simulate only this `schedule`, which a failure has printed")
	flag.StringVar(&flags.out, "simulation.out", "", "write the page of a failed simulation into this `directory` (default: the one for temporary files)")
	flag.BoolVar(&flags.shrink, "simulation.shrink", true, "simplify the schedule of a failed simulation")
}

const unrepeatableNotice = `the algorithm is not repeatable: two runs of one schedule differed.
The rules are still checked, but a failure can be neither shrunk nor repeated. To mend this:
  - draw random numbers from Replica.Rand, for example a.Rand.IntN(n) instead of rand.N(n);
  - count calls of Tick instead of reading the clock;
  - keep no state outside the algorithm's value, and let no decision depend on the order of a map.`

// Run simulates the backend's algorithm, and fails the test with an explanation if it breaks a rule. It does a fixed
// amount of work, which takes about ten seconds on one processor.
func Run(t *testing.T, cfg Config) {
	t.Helper()
	// A notice must be seen even if the test passes.
	summary, err := simulate(cfg, flags, t.Name(), t.Output(), os.Stderr)
	if err != nil {
		t.Fatal(err)
	}
	t.Log(summary)
}

func newSubject(cfg Config) (*subject, error) {
	if cfg.New == nil {
		return nil, errors.New("simulation.Config.New is not set")
	}
	backend, ok := cfg.New().(seam.Backend)
	if !ok {
		return nil, errors.New("simulation.Config.New must return the result of replicated.New; test other backends with package consensustest")
	}
	if err := backend.CheckMessage(); err != nil {
		return nil, err
	}
	if err := options.Error(backend.Validate(cfg.Options)); err != nil {
		return nil, fmt.Errorf("simulation.Config.Options: %w", err)
	}
	return &subject{backend: backend, capabilities: backend.Describe().Capabilities, options: cfg.Options}, nil
}

// simulate returns a summary, or a failure's report as an error.
func simulate(cfg Config, req request, test string, log, notices io.Writer) (string, error) {
	s, err := newSubject(cfg)
	if err != nil {
		return "", err
	}
	found, err := s.find(req, log)
	if err != nil {
		return "", err
	}
	if found.unrepeatable {
		fmt.Fprintf(notices, "%s: %s\n", test, unrepeatableNotice)
	}
	w, origin := found.failed, fmt.Sprintf("Found in run %d of seed %d, after %d events", found.runs, req.seed, found.events)
	switch {
	case w == nil:
		return fmt.Sprintf("no rule was broken in %d runs with %d events", found.runs, found.events), nil
	case req.replay != "":
		origin = "Repeated"
	case req.shrink && !found.unrepeatable:
		origin += ", and shrunk"
		w = s.shrink(w)
	}
	r := newReport(w)
	r.Origin = origin + "."
	if !found.unrepeatable {
		r.Command = fmt.Sprintf("go test -run %s -simulation.replay=%s", testPattern(test), w.schedule.encode())
	}
	path, err := writePage(req.out, r, newDiagram(w))
	if err != nil {
		return "", fmt.Errorf("%s\nwrite the diagram: %w", r, err)
	}
	return "", fmt.Errorf("%sDiagram:   %s", r, path)
}

// find searches or replays, as req says.
func (s *subject) find(req request, log io.Writer) (result, error) {
	if req.replay == "" {
		events := req.effort * defaultEvents
		if !(events >= 1 && events < 1<<62) {
			return result{}, fmt.Errorf("-simulation.effort is %v; give a positive factor, such as 10", req.effort)
		}
		return s.search(req.seed, int(events)), nil
	}
	plan, err := parseSchedule(req.replay)
	if err != nil {
		return result{}, fmt.Errorf("-simulation.replay: %w", err)
	}
	s.log = log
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
