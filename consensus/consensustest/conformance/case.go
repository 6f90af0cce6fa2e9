package conformance

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/fnv"
	"log/slog"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/host"
)

// Options controls how strict the kit is, and how the backend is configured.
type Options struct {
	// Level selects the cases: 1 tests a single replica; 2 adds three replicas, crashes and contested elections; 3 adds partitions, pauses
	// and linearizability; 4 runs everything for a long time.
	Level int
	// Quick asks for the short form of every case.
	Quick bool
	// Seed determines all random choices. A case makes the same choices for the same seed.
	Seed uint64
	// Only, if not empty, selects cases by a pattern: a whole number ("16"), a number and the beginning of a name
	// ("16 damaged"), or any part of a name.
	Only string
	// Skip, if not empty, excludes the cases that match it, for known deviations. Such a run earns no certificate.
	Skip string
	// OnlyAny and SkipAny hold further patterns. A case needs to match only one.
	OnlyAny, SkipAny []string
	// Nodes is the maximum cluster size; 0 = the backend's limit.
	Nodes int
	// Backend is passed to the backend as its options.
	Backend json.RawMessage
	// Timing is passed to the backend; 20 ms and 200 ms if zero.
	Timing consensus.Timing
	// PeerTLS, if not nil, is the identity of every replica. It must be valid for 127.0.0.1.
	PeerTLS *consensus.PeerTLS
	// Previous is an earlier version of the backend to upgrade from. If it is nil, upgrades are not tested.
	Previous Front
	// Parallel is how many cases run at the same time, each with its own replicas; 1 if zero. Performance cases run
	// alone.
	Parallel int
	// Soak is the duration of level 4's random mix of faults; 30 min if zero.
	Soak time.Duration
	// Patience is how long the kit waits for something that must eventually happen; 30 s if zero. The clock is used
	// only to detect hangs.
	Patience time.Duration
	// Dir is where replicas keep their data; the system's temporary directory if empty.
	Dir string
	// Log, if not nil, receives the kit's progress.
	Log *slog.Logger
	// Topics adds the topic cases at level 2 and above. They run last, and decide only [Report.CarriesTopics].
	Topics TopicsMode
	// Repeat, if not nil, returns the command that runs one case again. The report of a failure ends with it.
	Repeat func(Case) string
}

// TopicsMode says whether a run seeks the verdict "can carry topics".
type TopicsMode int

// The modes. With TopicsRequired, a JUnit report counts a failed topic case as a failure.
const (
	TopicsSkipped TopicsMode = iota
	TopicsChecked
	TopicsRequired
)

func (o Options) complete() Options {
	if o.Timing == (consensus.Timing{}) {
		o.Timing = consensus.Timing{Heartbeat: 20 * time.Millisecond, ElectionTimeout: 200 * time.Millisecond}
	}
	o.Level = min(max(o.Level, 1), 4)
	o.Patience = cmp.Or(o.Patience, 30*time.Second)
	o.Soak = cmp.Or(o.Soak, 30*time.Minute)
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	return o
}

// Case is one conformance test. It reports each violation under the name of the rule; Rules lists the rules it checks.
type Case struct {
	Number  int // position in the design's list of cases
	Name    string
	Level   int // the lowest level that it belongs to
	Nodes   int
	Rules   []string
	Process bool // requires replicas in separate processes
	Links   bool // requires proxies between replicas
	Faults  bool // injects storage faults; see package faults
	Upgrade bool // requires an earlier version
	Gate    bool // blocks the replicas' syncs; see gate
	Alone   bool // measures performance, so it must run alone
	Topics  bool // counts towards the verdict "can carry topics", and towards no level
	Store   bool // is only for backends on an external store
	Members int  // peak number of members, if greater than Nodes
	Needs   consensus.Capability
	run     func(*lab)

	notOnStore string // why it does not apply to a backend on an external store, if so
}

// String returns the case's number and name, which Options.Only is matched against.
func (c Case) String() string { return fmt.Sprintf("%02d %s", c.Number, c.Name) }

// charge files a topic case's finding under one of its own rules, so that it cannot count against a level.
func (c Case) charge(f Finding) Finding {
	if !c.Topics || f.Rule == machineRule || f.Rule == startRule || slices.Contains(c.Rules, f.Rule) {
		return f
	}
	return Finding{Rule: c.Rules[0], What: fmt.Sprintf("%s (%s)", f.What, f.Rule)}
}

// Cases returns every case of the levels, in the order of a report. [Selected] adds the topic cases.
func Cases() []Case {
	all := slices.Concat(lifecycleCases, proposalCases, deliveryCases, durabilityCases, snapshotCases, clusterCases, partitionCases, membershipCases,
		storageCases, diskCases, peerCases, versionCases, longCases, attackCases, storeCases)
	slices.SortStableFunc(all, func(a, b Case) int { return cmp.Or(cmp.Compare(a.Level, b.Level), cmp.Compare(a.Number, b.Number)) })
	return all
}

// Result is what one case found.
type Result struct {
	Case     Case
	Findings []Finding
	Skipped  string // why the case was skipped or cut short, if it was
	Duration time.Duration
	Figures  map[string]float64
	// Times holds what the case has observed for those of its rules that have a time limit.
	Times []Timed
	// Carried holds the sizes that the backend handled, if the case passed.
	Carried Carried
	// LastWords holds the plugins' last errors on stderr, if the case failed.
	LastWords []string
	// Timeline holds the last events before the first finding, if the case failed.
	Timeline []Event
	// Repeat is the command from Options.Repeat, if the case failed.
	Repeat string

	told       bool // the findings have been printed
	unfinished bool // the case was abandoned, so rules without findings are unchecked
	leaderless bool // it ended because no leader was elected
	crashed    bool // a replica ended because of a bug
	committed  bool // something was committed in it
}

// Failed reports whether the case found a violation.
func (r Result) Failed() bool { return len(r.Findings) > 0 }

// The reasons why a case needs more than the backend offers.
const (
	fixedMembers = "the backend's members are fixed"
	notClaimed   = "the backend does not claim the capability "
)

// skip returns why c cannot be run, or "".
func skip(front Front, o Options, c Case, d consensus.Description) string {
	_, processes := front.(commander)
	injector, ok := front.(faultInjector)
	injectable := ok && injector.passesEnvironment()
	switch {
	case c.inapplicable(d) != "":
		return c.inapplicable(d)
	case c.Topics && d.CheckTopics() != nil:
		return "the backend's description rules topics out"
	case c.Process && !processes:
		return "it needs processes"
	case tooSmall(c, o, d):
		return fmt.Sprintf("it needs %d replicas", max(c.Nodes, c.Members))
	case changesMembers(c) && !slices.Contains(d.Capabilities, c.Needs) && !slices.Contains(d.Capabilities, consensus.CapLearners):
		return fixedMembers
	case c.Needs != 0 && !slices.Contains(d.Capabilities, c.Needs):
		return notClaimed + c.Needs.String()
	case c.Faults && !injectable:
		return "storage faults can only be injected into processes"
	case c.Gate && !injectable: // an in-process backend is asked to block its own syncs
		return "the syncs of a backend in this process cannot be held back unless the backend supports fault injection"
	case c.Upgrade && o.Previous == nil:
		return "no earlier version was given (--previous PATH)"
	case c.lacksLink(o, d):
		return noLink
	case c.Gate && processes:
		return noGate(front)
	default:
		return ""
	}
}

func changesMembers(c Case) bool {
	return c.Needs == consensus.CapLearners || c.Needs == consensus.CapJointConsensus
}

// noGate returns why the syncs of the front's processes cannot be blocked, or "".
func noGate(front Front) string {
	keeper, ok := front.(gatekeeper)
	if !ok {
		return "syncs cannot be held back"
	}
	if err := keeper.holdsSyncs(); err != nil {
		return "syncs cannot be held back here: " + err.Error()
	}
	return ""
}

// tooSmall reports whether c needs a larger cluster than the backend or the options allow.
func tooSmall(c Case, o Options, d consensus.Description) bool {
	return max(c.Nodes, c.Members) > int(d.Limits.MaxMembers) || o.Nodes > 0 && c.Nodes > o.Nodes
}

// RunCase runs one case against the backend behind front, which describes
// itself as d.
func RunCase(ctx context.Context, front Front, o Options, c Case, d consensus.Description) (result Result) {
	o = o.complete()
	result = Result{Case: c, Figures: map[string]float64{}}
	if result.Skipped = skip(front, o, c, d); result.Skipped != "" {
		return result
	}
	var mu sync.Mutex
	events := newTimeline(o.Log.With("case", c.String()))
	report := func(f Finding) {
		f = c.charge(f)
		if f.Rule == startRule || f.Rule == machineRule {
			events.note("the case fails")
			o.Log.Error("a case cannot continue", "case", c.String(), "what", f.What)
		} else {
			events.note("%s is broken", f.Rule)
			o.Log.Error("a rule is broken", "case", c.String(), "rule", f.Rule, "what", f.What)
		}
		events.end()
		mu.Lock()
		defer mu.Unlock()
		result.Findings = append(result.Findings, f)
	}
	started := time.Now()
	defer func() { result.Duration = time.Since(started) }()
	dir, err := os.MkdirTemp(o.Dir, "quorate-kit-")
	if err != nil {
		report(Finding{Rule: machineRule, What: err.Error()})
		return result
	}
	defer func() { _ = os.RemoveAll(dir) }() // the system cleans up any leftovers
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	t := &trial{ctx: ctx, opts: o, log: o.Log, checks: newChecks(report), timeline: events, figures: result.Figures}
	t.checks.timeline = events
	l := newLab(t, newCluster(t, front, dir), c, d)
	l.runCase(c, cancel)
	result.Findings = l.cluster.exits.explain(c, result.Findings)
	result.crashed = l.cluster.exits.anyCrash()
	result.committed = l.checks.count() > 0
	result.Times = slices.DeleteFunc(t.times, func(one Timed) bool { return !slices.Contains(c.Rules, one.Rule) })
	if result.Failed() {
		result.LastWords, result.Timeline = l.cluster.lastWords(), events.list()
		if o.Repeat != nil {
			result.Repeat = o.Repeat(c)
		}
		result.unfinished, result.leaderless = l.unfinished, l.leaderless
	} else {
		result.Skipped = l.skipped
		if result.committed {
			result.Carried = l.cluster.carried(c)
		}
	}
	return result
}

// seedOf makes the random choices of one case independent of those of other cases.
func seedOf(c Case) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(c.Name)) // a hash does not fail
	return h.Sum64()
}

// startOrder returns the indexes of cases in the order in which they start. In a parallel run, those that run alone
// follow the others of the levels, so that the slots are drained for them only once.
func startOrder(cases []Case, parallel int) []int {
	var shared, alone, topics []int
	for i, c := range cases {
		switch {
		case c.Topics:
			topics = append(topics, i)
		case c.Alone && parallel > 1:
			alone = append(alone, i)
		default:
			shared = append(shared, i)
		}
	}
	return slices.Concat(shared, alone, topics)
}

// Run runs every case of the level selected by o and calls done for each, one at a time. It skips the remaining cases
// once a replica has crashed, if the plugin does not start at all, or if the first few elect no leader. A case that a busy machine
// may have kept from being set up is repeated at the end. Run returns an error only if the backend cannot even describe itself.
func Run(ctx context.Context, front Front, o Options, done func(Result)) (*Report, error) {
	o = o.complete()
	d, err := front.Describe(ctx)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", notStarted, host.WithTraceback(err))
	}
	report := NewReport(front, o, d)
	cases := SelectedFor(o, d)
	results := make([]Result, len(cases))
	var reporting, running sync.WaitGroup
	finished := make(chan Result, len(cases))
	reporting.Go(func() {
		for r := range finished {
			done(r)
		}
	})
	slots := make(chan struct{}, max(o.Parallel, 1))
	var end earlyEnd
	postponed := make([]bool, len(cases))
	for _, i := range startOrder(cases, o.Parallel) {
		c := cases[i]
		if c.Topics && i > 0 && !cases[i-1].Topics {
			running.Wait() // their load must not fail a case of the level
		}
		weight := 1
		if c.Alone {
			weight = cap(slots)
		}
		for range weight {
			slots <- struct{}{}
		}
		running.Go(func() {
			switch why := end.reason(); {
			case ctx.Err() != nil:
			case why != "":
				results[i] = Result{Case: c, Skipped: why}
			default:
				ran := measure(func() { results[i] = RunCase(ctx, front, o, c, d) })
				end.add(results[i])
				wasBusy := ran.stalled > 0 || o.Parallel > 1
				postponed[i] = wasBusy && results[i].mayBeSetUpLater()
				if !postponed[i] {
					finished <- results[i]
				}
			}
			for range weight {
				<-slots
			}
		})
	}
	running.Wait()
	var again []*Result
	for i := range results {
		if postponed[i] {
			again = append(again, &results[i])
		}
	}
	repeatAlone(ctx, front, o, d, again)
	for _, r := range again {
		finished <- *r
	}
	close(finished)
	reporting.Wait()
	if ctx.Err() != nil {
		return report, errors.Join(errors.New("interrupted"), ctx.Err())
	}
	for _, r := range results {
		report.Add(r)
		report.Hopeless = report.Hopeless || r.Skipped == noLeader
	}
	report.Finished = time.Now()
	return report, nil
}
