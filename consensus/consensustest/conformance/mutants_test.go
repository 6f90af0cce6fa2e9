package conformance_test

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensustest/conformance"
	"github.com/quorate/quorate/consensus/sdk/faults"
	"github.com/quorate/quorate/test/slow"
)

// judge runs the cases whose name matches one of only, or all cases, width at a time. It returns the violated rules and
// where they were found.
func judge(t *testing.T, width int, seed uint64, patience time.Duration, wrong mutation, only ...string) (rules []string, report *conformance.Report) {
	r, before := newReference(wrong)
	front := conformance.InProcess{New: r.New, Environment: func(b consensus.Backend, env map[string]string) {
		if b, ok := b.(*replica); ok {
			b.faults = faults.In(env[faults.DirKey])
		}
	}}
	if wrong.rejectsUnknown {
		front.Dial = rejectUnknownFields
	}
	o := conformance.Options{Level: 3, Quick: true, Seed: seed, Patience: patience, Dir: t.TempDir(), Previous: conformance.InProcess{New: before.New}}
	d := r.New().Describe()
	report = conformance.NewReport(front, o, d)
	var mu sync.Mutex
	var running sync.WaitGroup
	slots := make(chan struct{}, width)
	for _, c := range conformance.SelectedFor(o, consensus.Description{}) {
		if len(only) > 0 && !slices.ContainsFunc(only, func(part string) bool { return strings.Contains(c.String(), part) }) {
			continue
		}
		if c.Level == 3 && !slices.Contains(withoutNetwork, c.Number) {
			continue
		}
		slots <- struct{}{}
		running.Go(func() {
			defer func() { <-slots }()
			one := conformance.RunCase(t.Context(), front, o, c, d)
			mu.Lock()
			defer mu.Unlock()
			report.Add(one)
		})
	}
	running.Wait()
	for _, one := range report.Results {
		for _, rule := range one.BrokenRules() {
			if !slices.Contains(rules, rule) {
				rules = append(rules, rule)
			}
		}
	}
	return rules, report
}

// withoutNetwork lists the level 3 cases that apply to the reference, which has no network links to cut.
var withoutNetwork = []int{17, 20, 25, 26}

// rejectUnknownFields makes a server reject unknown fields.
var rejectUnknownFields = []grpc.DialOption{grpc.WithChainUnaryInterceptor(
	func(ctx context.Context, method string, req, reply any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
		if m, ok := req.(proto.Message); ok && len(m.ProtoReflect().GetUnknown()) > 0 {
			return status.Error(codes.InvalidArgument, "unknown fields")
		}
		return invoke(ctx, method, req, reply, cc, opts...)
	})}

// The reference obeys every rule, so any finding in a mutant is due to the mutation.
//
//test:omit race flakes
func TestReferencePasses(t *testing.T) {
	slow.Test(t)
	if rules, report := judge(t, 4, 1, time.Minute, mutation{}); len(rules) > 0 {
		t.Fatalf("the reference breaks %v:\n%s", rules, report.Text())
	}
}

// A leader that is stepping down may refuse requests, as long as some replica eventually answers.
func TestRefusalsAreNotViolations(t *testing.T) {
	if rules, report := judge(t, 2, 1, time.Minute, mutation{refuses: true}, "09 elections", "20 changes are compared"); len(rules) > 0 {
		t.Fatalf("a reference that refuses every other time breaks %v:\n%s", rules, report.Text())
	}
}

func TestInternalEntriesMayAppearAtAnyTime(t *testing.T) {
	if rules, report := judge(t, 2, 1, time.Minute, mutation{idleEntries: true}, "07 positions"); len(rules) > 0 {
		t.Fatalf("a reference that appends while it is idle breaks %v:\n%s", rules, report.Text())
	}
}

// Versions that declare themselves incompatible are not tested together, and the report says why.
func TestVersionsThatRefuseEachOther(t *testing.T) {
	this, before := newReference(mutation{})
	this.protocol = 2
	o := conformance.Options{Level: 3, Quick: true, Seed: 1, Dir: t.TempDir(), Previous: conformance.InProcess{New: before.New}, Only: "26 a rolling"}
	report, err := conformance.Run(t.Context(), conformance.InProcess{New: this.New}, o, func(conformance.Result) {})
	if err != nil {
		t.Fatal(err)
	}
	const want = "peer protocol 1 and this version speaks 2"
	if len(report.Results) != 1 || report.Results[0].Failed() || !strings.Contains(report.Results[0].Skipped, want) {
		t.Errorf("got %+v, want one case that was not run because of %q", report.Results, want)
	}
}

// A report lists each case once and in order, whichever finishes first.
func TestRunInParallel(t *testing.T) {
	r, _ := newReference(mutation{})
	o := conformance.Options{Level: 1, Quick: true, Seed: 1, Dir: t.TempDir(), Parallel: 3}
	var told []string
	report, err := conformance.Run(t.Context(), conformance.InProcess{New: r.New}, o, func(one conformance.Result) { told = append(told, one.Case.String()) })
	if err != nil {
		t.Fatal(err)
	}
	want := conformance.SelectedFor(o, r.New().Describe())
	if len(report.Results) != len(want) || len(told) != len(want) || !report.Passed() {
		t.Fatalf("got %d results and %d callbacks, want %d:\n%s", len(report.Results), len(told), len(want), report.Text())
	}
	for i, c := range want {
		if report.Results[i].Case.String() != c.String() || !slices.Contains(told, c.String()) {
			t.Errorf("result %d is for %s, want %s", i, report.Results[i].Case, c)
		}
	}
}

// Without a leader no case can pass, so the run ends early.
func TestRunWithoutLeaders(t *testing.T) {
	r, _ := newReference(mutation{neverElects: true})
	o := conformance.Options{Level: 1, Quick: true, Seed: 1, Dir: t.TempDir(), Patience: 100 * time.Millisecond}
	failed := 0
	report, err := conformance.Run(t.Context(), conformance.InProcess{New: r.New}, o, func(one conformance.Result) {
		if one.Failed() {
			failed++
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	if failed > 3 || !report.Hopeless || report.Passed() || len(report.Results) != len(conformance.SelectedFor(o, r.New().Describe())) {
		t.Errorf("%d cases failed before the run ended, want 3 at most:\n%s", failed, report.Text())
	}
}

// A missed mutant is retried with other seeds: some need a well-timed kill, and a stalled machine hides others. The
// limits allow for bad luck but still end the test if the kit itself is at fault.
const (
	maxSeeds  = 10
	retryTime = 4 * time.Minute // total for all retries
)

// Every mutant must be caught, with the rule that it breaks named.
//
//test:gate
func TestMutants(t *testing.T) {
	slow.Test(t)
	t.Run("levels", levelMutants)
	t.Run("topics", topicMutants)
}

func levelMutants(t *testing.T) {
	t.Parallel()
	mutants := []struct {
		name  string
		wrong mutation
		rule  string
		only  string // the case that must catch it
	}{
		{"skip fsync", mutation{skipFsync: true}, "S1", "11 all die"},
		{"ack before sync", mutation{ackBeforeSync: true}, "S1", "11 killed under load"},
		{"never sync", mutation{neverSyncs: true}, "S1", "29 answers"},
		{"sync after the answer", mutation{syncsLate: true}, "S1", "29 answers"},
		{"deliver before the local sync", mutation{deliversEarly: true}, "D1", "29 replicas"},
		{"forget the vote", mutation{forgetsVote: true}, "S1", "29 votes"},
		{"deliver uncommitted", mutation{deliverUncommitted: true}, "D1", "09 elections"},
		{"reuse a term", mutation{reuseTerm: true}, "T2", "09 elections"},
		{"reuse a term, one replica", mutation{reuseTerm: true}, "T3", "11 restarts"},
		{"the term decreases", mutation{termFalls: true}, "T1", "11 all die"},
		{"forward proposals", mutation{forward: true}, "P4", "10 leaders die"},
		{"snapshot label ahead", mutation{labelAhead: true}, "S4", "18 snapshots older"},
		{"COMMITTED for REJECTED", mutation{commitRejected: true}, "P3", "04 proposals"},
		{"REJECTED for COMMITTED", mutation{rejectCommitted: true}, "P3", "04 proposals"},
		{"hung health", mutation{hungHealth: true}, "L3", "17 health"},
		{"gaps in indexes", mutation{gap: true}, "D2", "04 proposals"},
		{"two leaders in a term", mutation{twoLeaders: true}, "T2", "09 elections"},
		{"append twice", mutation{appendTwice: true}, "P4", "04 proposals"},
		{"no outcome", mutation{noAnswer: true}, "P3", "04 proposals"},
		{"ready early", mutation{readyEarly: true}, "T4", "09 elections"},
		{"never step down", mutation{neverStepsDown: true}, "T5", "13 a leader without"},
		{"step down late", mutation{stepsDownLate: true}, "T5", "13 a leader without"},
		{"report commits late", mutation{reportsLate: true}, "D6", "07 positions"},
		{"slow health", mutation{slowHealth: true}, "L3", "17 health"},
		{"read without a quorum", mutation{staleReads: true}, "R1", "13 a leader without"},
		{"half a snapshot", mutation{halfSnapshots: true}, "S4", "18 snapshots appear"},
		{"compact too far", mutation{keepsNothing: true}, "S5", "18 compaction"},
		{"reorder", mutation{reorder: true}, "P2", "04 proposals"},
		{"replicas differ", mutation{divergent: true}, "D3", "11 all die"},
		{"unknown options are valid", mutation{anyOptions: true}, "L1", "01"},
		{"small proposals only", mutation{smallProposals: true}, "P7", "01"},
		{"refuse unknown fields", mutation{rejectsUnknown: true}, "V2", "03 fields"},
		{"make unknown changes", mutation{unknownChanges: true}, "V2", "03 enum"},
		{"overloaded too early", mutation{smallWindow: true}, "P6", "06 more proposals"},
		{"continue after a failed sync", mutation{ignoresFaults: true}, "S2", "16 writes and syncs"},
		{"a slow sync deposes the leader", mutation{electsWhenSlow: true}, "T7", "17 slow disks"},
		{"no compare and set", mutation{anyConfig: true}, "M1", "20 changes are compared"},
		{"changes are not made", mutation{makesNoChange: true}, "M2", "20 from one"},
		{"removal is not reported", mutation{removedFollows: true}, "M3", "20 demoted"},
		{"a joiner reports removal", mutation{joinerRemoved: true}, "M3", "20 from one"},
		{"a removed replica campaigns", mutation{removedCampaigns: true}, "M3", "20 demoted"},
		{"a joiner campaigns", mutation{joinerCampaigns: true}, "M4", "20 from one"},
		{"learners count", mutation{learnersCount: true}, "LEARNERS", "20 from one"},
		{"half a joint change", mutation{halfJoint: true}, "JOINT_CONSENSUS", "20 several"},
		{"any certificate is accepted", mutation{trustsAll: true}, "PEER_TLS", "25 peers"},
		{"certificates are not reloaded", mutation{keepsCertificate: true}, "TLS_RELOAD", "25 certificates"},
		{"earlier data is forgotten", mutation{forgetsOldData: true}, "V5", "26 an upgrade"},
	}
	found, reports := make([][]string, len(mutants)), make([]*conformance.Report, len(mutants))
	try := func(i int, seed uint64) {
		found[i], reports[i] = judge(t, 1, seed, 10*time.Second, mutants[i].wrong, mutants[i].only)
	}
	// They mostly wait, so more of them run at once than there are processors.
	slots := make(chan struct{}, 10)
	var running sync.WaitGroup
	for i := range mutants {
		running.Go(func() {
			slots <- struct{}{}
			defer func() { <-slots }()
			try(i, 1)
		})
	}
	running.Wait()
	// Retries run one at a time.
	for seed, began := uint64(2), time.Now(); seed <= maxSeeds; seed++ {
		for i, m := range mutants {
			if !slices.Contains(found[i], m.rule) && time.Since(began) < retryTime {
				t.Logf("%s: seed %d found %v; retrying with the next seed", m.name, seed-1, found[i])
				try(i, seed)
			}
		}
	}
	for i, m := range mutants {
		t.Logf("%-32s %-15s caught by %-24s found: %s", m.name, m.rule, m.only, strings.Join(found[i], " "))
		if !slices.Contains(found[i], m.rule) {
			t.Errorf("%s breaks %s, but the kit found %v\n%s", m.name, m.rule, found[i], reports[i].Text())
		}
	}
}

// judgeTopics runs the topic cases whose name contains only, on the reference with several groups.
func judgeTopics(t *testing.T, patience time.Duration, wrong mutation, inGroups groupsMutation, only string) *conformance.Report {
	r, _ := newReference(wrong)
	front := conformance.InProcess{New: (&manyGroups{reference: r, wrong: inGroups}).New}
	o := conformance.Options{Level: 2, Quick: true, Seed: 1, Patience: patience, Dir: t.TempDir(), Topics: conformance.TopicsChecked, Only: only, Parallel: 5}
	report, err := conformance.Run(t.Context(), front, o, func(conformance.Result) {})
	if err != nil {
		t.Error(err)
	}
	return report
}

// The reference earns the verdict "can carry topics". Each mutant loses it, for the rule that it breaks and no other.
func topicMutants(t *testing.T) {
	t.Parallel()
	if report := judgeTopics(t, time.Minute, mutation{}, groupsMutation{}, "topics:"); !report.CarriesTopics().Earned() {
		t.Fatalf("the reference cannot carry topics:\n%s", report.Text())
	}
	var running sync.WaitGroup // they mostly wait
	defer running.Wait()
	for _, m := range []struct {
		name     string
		wrong    mutation
		inGroups groupsMutation
		only     string
		rule     string
		says     string
	}{
		{"an idle group pins the log", mutation{}, groupsMutation{idlePins: true}, "33 ", "G4", "still takes"},
		{"a quiet group starves", mutation{}, groupsMutation{starvesQuiet: true}, "35 ", "G6", "while one proposal"},
		{"a quiet group loses its leader", mutation{}, groupsMutation{deposesQuiet: true}, "35 ", "G6", "went from term"},
		{"the metadata group is needed", mutation{}, groupsMutation{needsMetadata: true}, "30 ", "G1", "metadata group is not open"},
		{"ids are cut to 32 bits", mutation{}, groupsMutation{shortIDs: true}, "30 ", "G1", "what was saved for group 2"},
		{"destroyed data stays", mutation{}, groupsMutation{keepsDestroyed: true}, "31 ", "G2", "RECOVER finds its data"},
		{"other groups are destroyed too", mutation{}, groupsMutation{destroysAll: true}, "31 ", "G2", "group 21: open it"},
		{"large entries are damaged", mutation{}, groupsMutation{damagesLarge: true}, "32 ", "G3", "differ from the proposal"},
		{"entries above a snapshot are trimmed", mutation{keepsNothing: true}, groupsMutation{}, "33 ", "G5", "no longer in the log"},
		{"the log is too short for a member that is away", mutation{}, groupsMutation{capsLog: true}, "34 ", "G5", "no longer in the log"},
	} {
		patience := time.Minute
		if m.inGroups.idlePins {
			patience = 5 * time.Second // the kit waits this long for the space
		}
		running.Go(func() {
			report := judgeTopics(t, patience, m.wrong, m.inGroups, m.only)
			want := conformance.TopicsVerdict{Answer: conformance.TopicsNo, Why: "it breaks " + m.rule}
			if got := report.CarriesTopics(); got != want || !strings.Contains(report.Text(), m.says) {
				t.Errorf("%s: got the verdict %q, want %q with a finding that says %q:\n%s", m.name, got, want, m.says, report.Text())
			}
		})
	}
}
