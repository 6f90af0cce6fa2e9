package compare

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/cmd/internal/plugincatalog"
	"github.com/quorate/quorate/cmd/internal/tempdir"
	"github.com/quorate/quorate/cmd/lab/netdelay"
	"github.com/quorate/quorate/core/sleep"
)

// Config says what to compare, and how thoroughly.
type Config struct {
	Arguments []string // backends, in the syntax that Source parses
	Source    Source
	Quorate   string // path of the broker executable
	Version   string
	Commit    string
	Seed      uint64
	Full      bool
	Rounds    int      // 0: as many as fit into the quick run, or 20; see limit
	Only      []string // keys of Questions; empty: all, and scale only in the full run
	Skip      []string // keys of Questions that are left out
	All       bool     // the quick run was asked for by name
	// Focused measures only the headlines. It excludes All, Full, Only and Connection.
	Focused  bool
	Distance netdelay.Layout
	Workload Workload
	// FailIfWorse, if set, is the share by which the second of two contenders may be worse than the first.
	FailIfWorse *float64
	// Connection, if set, leads to an existing cluster. Only records are measured there, and Arguments name its backends.
	Connection      *kafka.Connection
	connectionWords []string // the flags that gave it
	// Progress receives the progress, and a warning if the run has too few rounds. If it is a Terminal, the progress is
	// one line that is redrawn.
	Progress io.Writer
	Terminal bool
}

// asks reports whether the run answers a question.
func (c Config) asks(question string) bool {
	names := func(name string) bool { return Questions[name] == question }
	switch {
	case slices.ContainsFunc(c.Skip, names):
		return false
	case c.Connection != nil:
		return question == records
	case c.Focused:
		return hasHeadline(question)
	case len(c.Only) == 0:
		return c.Full || question != scale
	default:
		return slices.ContainsFunc(c.Only, names)
	}
}

// asksBesides reports whether the run answers any question other than the given ones.
func (c Config) asksBesides(questions ...string) bool {
	return slices.ContainsFunc(Measures, func(m Measure) bool { return !slices.Contains(questions, m.Topic) && c.asks(m.Topic) })
}

// limit returns the number of rounds, or 0 for as many as fit into the quick run. A check has a fixed number, so that a
// slow machine does not make it lenient.
func (c Config) limit() int {
	if c.Rounds == 0 && (c.Full || c.FailIfWorse != nil) {
		return fullRounds
	}
	return c.Rounds
}

// quick is the time that the rounds of a quick or focused run must fit into. It grows with the number of
// backends, because fewer rounds would decide nothing.
func (c Config) quick() time.Duration {
	share := quickShare
	if c.Focused {
		share = c.focusShare()
	} else if c.asks(records) && c.asksBesides(records) {
		share += recordsShare
	}
	if c.asks(records) {
		share += rateShare * time.Duration(len(c.Workload.ascending())-1)
	}
	total := share * time.Duration(len(c.Arguments)+1)
	if c.asks(partial) {
		total += partialShare * time.Duration(max(0, len(c.Arguments)-2))
	}
	return total
}

const (
	// quickShare is the quick run's time for each backend, and for in-sync replicas.
	quickShare = 112 * time.Second
	// recordsShare is added to it if records are measured besides other questions.
	recordsShare = 80 * time.Second
	// rateShare is added to it for each rate after the first.
	rateShare = 10 * time.Second
	// partialShare is added for each backend after the second, whose comparisons need another round.
	partialShare = 48 * time.Second
	// overtime is how far the quick run's last round may exceed its estimate.
	overtime   = 14 * time.Second
	fullRounds = 20
	// stepTimeout is the timeout for steps that take a healthy cluster a second or two.
	stepTimeout = time.Minute
	// tries is how many times a contender may fail before the run ends.
	tries = 3
)

var errOvertime = errors.New("the quick run is out of time")

// run is a comparison in progress. It is not safe for concurrent use.
type run struct {
	cfg      Config
	source   Source
	folder   *tempdir.Folder // nil on an existing cluster
	existing *existing       // nil otherwise
	result   *Result
	progress *progress
	notes             // collected during the current visit
	agenda   []string // the optional steps that a focused run takes in this round
	failed   map[int]int
	busy     []float64 // share of the CPUs that other programs used before each turn
}

// notes are the values of a visit, and the remarks on them.
type notes struct {
	samples              []Sample
	omissions, fallbacks []Remark
}

// visit is one turn of one contender.
type visit struct {
	contender int
	again     bool // the first contender's second turn, which measures in-sync replicas
	round     int
	folder    string
}

// dir returns the directory for one step of the visit.
func (v visit) dir(name string) string { return filepath.Join(v.folder, name) }

// key returns the key under which the visit stores a measure. The first contender's second turn measures records on
// in-sync replicas.
func (v visit) key(measure string) string {
	isOnTopics := slices.ContainsFunc(Measures, func(m Measure) bool { return m.Key == measure && onTopics(m.Topic) })
	if v.again && (isOnTopics || strings.HasPrefix(measure, loadPrefix)) {
		return isrPrefix + measure
	}
	return measure
}

// remark returns a remark on the visit's value of a measure.
func (v visit) remark(measure, why string) Remark {
	return Remark{Measure: v.key(measure), Contender: v.contender, Round: v.round, Why: why}
}

// failure returns the omission of a measure whose trial went wrong.
func (v visit) failure(measure string, err error) Remark {
	m := v.remark(measure, firstLine(err))
	m.Failed = true
	return m
}

// Run compares the backends. When ctx ends it returns the results so far. If a backend keeps failing, it returns them
// along with the error.
func Run(ctx context.Context, cfg Config) (*Result, error) {
	if cfg.Connection != nil {
		return runOnExisting(ctx, cfg)
	}
	return runOnThisMachine(ctx, cfg)
}

func runOnThisMachine(ctx context.Context, cfg Config) (_ *Result, err error) {
	contenders, err := cfg.Source.contenders(ctx, cfg.Arguments)
	if err != nil {
		return nil, err
	}
	if err := checkDistance(cfg, contenders); err != nil {
		return nil, err
	}
	shown, err := cfg.Source.shownArguments(contenders)
	if err != nil {
		return nil, err
	}
	folder, err := tempdir.Enter("quorate-compare-")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, folder.Remove()) }()
	r := newRun(cfg, contenders, shown, describeMachine(folder.Dir))
	r.folder = folder
	if !measuresUsage {
		r.result.Warnings = []string{"CPU, memory, bytes written and the machine's background load are measured only on Linux"}
	}
	return r.complete(ctx)
}

func runOnExisting(ctx context.Context, cfg Config) (*Result, error) {
	contenders, err := existingContenders(cfg.Arguments)
	if err != nil {
		return nil, err
	}
	e, cluster, err := connectExisting(ctx, cfg, contenders)
	if err != nil {
		return nil, err
	}
	defer e.client.Close()
	fmt.Fprintf(cfg.Progress, "measuring on %v, on topics whose names begin with %s\n", cluster, e.prefix)
	r := newRun(cfg, contenders, cfg.Arguments, describeMachine("")) // none of its disks holds data
	r.existing, r.result.Cluster = e, cluster
	return r.complete(ctx)
}

// newRun returns a run that has yet to be given its folder or its cluster. arguments repeat the contenders.
func newRun(cfg Config, contenders []Contender, arguments []string, machine Machine) *run {
	return &run{cfg: cfg, source: cfg.Source, failed: map[int]int{}, result: &Result{
		Format: format, Command: command(cfg, arguments...), Quorate: cfg.Version, Commit: cfg.Commit, Full: cfg.Full, Seed: cfg.Seed,
		Began: time.Now(), Machine: machine, Contenders: contenders, Focused: cfg.Focused, Distance: cfg.Distance,
		Workload: cfg.Workload, FailIfWorse: cfg.FailIfWorse,
	}}
}

// complete takes all rounds.
func (r *run) complete(ctx context.Context) (*Result, error) {
	r.progress = newProgress(r.cfg, r.result.Began)
	defer r.progress.end()
	err := r.rounds(ctx)
	if ctx.Err() != nil && !errors.Is(err, errLeftBehind) {
		err = nil
	}
	r.result.Took = time.Since(r.result.Began)
	r.result.Interrupted = ctx.Err() != nil || err != nil
	r.result.Warnings = append(r.result.Warnings, warnings(r.result)...)
	return r.result, err
}

// command returns the command line that repeats the run. arguments come from shownArguments.
func command(cfg Config, arguments ...string) string {
	words := append([]string{"quorate compare"}, plugincatalog.ShellWords(arguments)...)
	words = append(words, cfg.connectionWords...)
	words = append(words, fmt.Sprint("--seed ", cfg.Seed))
	if cfg.Full {
		words = append(words, "--full")
	}
	if cfg.All {
		words = append(words, "--all")
	}
	if cfg.Distance.RTT > 0 {
		words = append(words, fmt.Sprint("--rtt ", cfg.Distance.RTT))
	}
	if cfg.Distance.Far > 0 {
		words = append(words, fmt.Sprint("--far ", cfg.Distance.Far))
	}
	words = append(words, cfg.Workload.flags()...)
	if len(cfg.Only) > 0 {
		words = append(words, "--only "+strings.Join(cfg.Only, ","))
	}
	if len(cfg.Skip) > 0 {
		words = append(words, "--skip "+strings.Join(cfg.Skip, ","))
	}
	if cfg.Rounds > 0 {
		words = append(words, fmt.Sprint("--rounds ", cfg.Rounds))
	}
	if cfg.FailIfWorse != nil {
		words = append(words, "--fail-if-worse "+percentOf(*cfg.FailIfWorse)+"%")
	}
	return strings.Join(words, " ")
}

// rounds gives every contender one turn per round, in an order drawn from the seed.
func (r *run) rounds(ctx context.Context) error {
	random := rand.New(rand.NewPCG(r.cfg.Seed, 0))
	began, err := readProcessors()
	if err != nil {
		return err
	}
	start := r.result.Began // of the time that the rounds share
	if r.cfg.asks(halfBroken) && !r.cfg.repeatsHalfBroken() {
		if err := r.measureHalfBroken(ctx, 0); err != nil {
			return err
		}
		start = time.Now()
		r.progress.began = start
	}
	var took []time.Duration // by round
	for round := 0; r.cfg.continues(took); round++ {
		var deadline time.Time
		if r.cfg.mayEndAfter(round) {
			deadline = start.Add(r.cfg.quick() + overtime)
		}
		r.agenda = agenda(round)
		roundBegan := time.Now()
		turns := turnsOf(r.result.Contenders, round)
		random.Shuffle(len(turns), func(a, b int) { turns[a], turns[b] = turns[b], turns[a] })
		finished, err := r.round(ctx, turns, deadline)
		if !finished {
			return err
		}
		r.result.Rounds++
		took = append(took, time.Since(roundBegan))
		now, err := readProcessors()
		if err != nil {
			return err
		}
		_, r.result.Machine.Steal = now.since(began)
	}
	return nil
}

// turnsOf returns the turns of a round: one for each contender, and a second one for the first.
func turnsOf(contenders []Contender, round int) []visit {
	turns := []visit{{contender: 0, again: true, round: round}}
	for c := range contenders {
		turns = append(turns, visit{contender: c, round: round})
	}
	return turns
}

// round tries the failures that run side by side, and then takes the turns in order. If it is still running at the deadline,
// which may be zero, it stops and discards its samples, so that every contender has the same number.
func (r *run) round(ctx context.Context, turns []visit, deadline time.Time) (finished bool, err error) {
	if !deadline.IsZero() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadlineCause(ctx, deadline, errOvertime)
		defer cancel()
	}
	samples, omissions, fallbacks := r.result.Samples, r.result.Omissions, r.result.Fallbacks
	err = r.takeTurns(ctx, turns)
	if err != nil && errors.Is(context.Cause(ctx), errOvertime) && !errors.Is(err, errLeftBehind) {
		r.result.Samples, r.result.Omissions, r.result.Fallbacks = samples, omissions, fallbacks
		return false, nil
	}
	return err == nil, err
}

func (r *run) takeTurns(ctx context.Context, turns []visit) error {
	if r.cfg.asks(partial) {
		if err := r.measurePartial(ctx, turns[0].round); err != nil {
			return err
		}
	}
	if r.cfg.asks(halfBroken) && r.cfg.repeatsHalfBroken() {
		if err := r.measureHalfBroken(ctx, turns[0].round); err != nil {
			return err
		}
	}
	for _, v := range turns {
		if err := r.turn(ctx, v); err != nil {
			return err
		}
		r.progress.turnEnded(time.Now())
	}
	return nil
}

// turn measures one contender, and keeps its values if every step succeeded.
func (r *run) turn(ctx context.Context, v visit) error {
	if r.result.broken(v.contender) {
		return nil // its figures no longer count
	}
	steps := r.steps(v)
	if len(steps) == 0 {
		return nil
	}
	if err := r.quiet(ctx); err != nil {
		return err
	}
	r.notes = notes{}
	err := r.measureInFolder(ctx, v, steps)
	switch {
	case errors.Is(err, errLeftBehind):
		return err
	case ctx.Err() != nil:
		return ctx.Err()
	case err == nil:
		r.result.Samples = append(r.result.Samples, r.samples...)
		r.result.Omissions, r.result.Fallbacks = append(r.result.Omissions, r.omissions...), append(r.result.Fallbacks, r.fallbacks...)
		return nil
	}
	name := r.result.Contenders[v.contender].Label
	r.failed[v.contender]++
	if r.failed[v.contender] == tries {
		return fmt.Errorf("%s failed %d times; last error: %w", name, tries, err)
	}
	r.result.Warnings = append(r.result.Warnings, fmt.Sprintf("%s failed in round %d, which is discarded: %v", name, v.round+1, firstLine(err)))
	return nil
}

// measureInFolder takes the steps of a visit, with a folder for the data of their clusters.
func (r *run) measureInFolder(ctx context.Context, v visit, steps []step) error {
	if r.existing != nil {
		return r.measure(ctx, v, steps)
	}
	v.folder = filepath.Join(r.folder.Dir, fmt.Sprintf("%d-%d-%t", v.round, v.contender, v.again))
	if err := os.MkdirAll(v.folder, 0o700); err != nil {
		return err
	}
	err := r.measure(ctx, v, steps)
	return errors.Join(err, os.RemoveAll(v.folder))
}

func firstLine(err error) string {
	line, _, _ := strings.Cut(err.Error(), "\n")
	return line
}

// step is a part of a turn, with processes of its own.
type step struct {
	wanted  bool
	what    string
	measure func(context.Context, visit) error
}

// steps returns what a visit measures.
func (r *run) steps(v visit) []step {
	if r.existing != nil {
		return []step{{what: "records on " + r.result.label(r.result.columnOf(v)), measure: r.measureExisting}}
	}
	if v.again {
		if !r.cfg.asks(records) || !r.wants(isrTurn) || !hasRecords(r.result.Contenders, v) {
			return nil
		}
		return []step{{what: "records on " + r.result.label(len(r.result.Contenders)), measure: r.measureRecords}}
	}
	name := r.result.label(v.contender)
	createsTopics := r.cfg.asks(commits) && !r.cfg.Focused
	brokers := createsTopics || r.cfg.asks(cost) || r.cfg.asks(outages)
	return slices.DeleteFunc([]step{
		{r.cfg.asksBesides(partial, halfBroken), "commits on " + name, r.measureGroup}, // it also checks that the backend can be trusted
		{brokers, "brokers on " + name, r.measureCluster},
		{r.cfg.asks(outages) && r.cfg.Full, "a cut network on " + name, r.measureCut},
		{r.cfg.asks(records) && hasRecords(r.result.Contenders, v), "records on " + name, r.measureRecords},
		{r.cfg.asks(scale) && (!r.cfg.Full || v.round%2 == 0), "many partitions on " + name, r.measureScale},
	}, func(s step) bool { return !s.wanted })
}

// measure takes the steps, until one fails or shows that the contender cannot be trusted.
func (r *run) measure(ctx context.Context, v visit, steps []step) error {
	for _, s := range steps {
		if r.result.broken(v.contender) {
			break
		}
		r.progress.step(time.Now(), s.what)
		if err := s.measure(ctx, v); err != nil {
			return err
		}
	}
	return nil
}

// note records a value for the current visit.
func (r *run) note(v visit, measure string, value float64) {
	// Syncs are always kept, for the warning about durability.
	if measure != "syncs" && slices.ContainsFunc(Measures, func(m Measure) bool { return m.Key == measure && !r.cfg.asks(m.Topic) }) {
		return
	}
	if !measuresUsage && usageKey.MatchString(measure) {
		return
	}
	r.samples = append(r.samples, Sample{Measure: v.key(measure), Contender: v.contender, Again: v.again, Round: v.round, Value: value})
}

// quiet briefly samples the machine's background load.
func (r *run) quiet(ctx context.Context) error {
	before, err := readProcessors()
	if err != nil {
		return err
	}
	if !sleep.For(ctx, 300*time.Millisecond) {
		return ctx.Err()
	}
	now, err := readProcessors()
	if err != nil {
		return err
	}
	busy, _ := now.since(before)
	r.busy = append(r.busy, busy)
	r.result.Machine.Busy = percentile(90).of(slices.Sorted(slices.Values(r.busy)))
	return nil
}
