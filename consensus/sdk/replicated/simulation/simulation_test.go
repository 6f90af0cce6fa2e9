package simulation

import (
	"io"
	"math/rand/v2"
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/replicated"
	"github.com/quorate/quorate/test/slow"
)

// altered is viewstamped with something added to its ticks. test/planted has the bugs that need faults.
type altered struct {
	*viewstamped
	tick func(*viewstamped)
}

func (a altered) Tick() { a.tick(a.viewstamped) }

func withTick(name string, tick func(*viewstamped)) Config {
	return Config{New: func() consensus.Backend {
		return replicated.New(replicated.Config[viewMessage]{Name: name, New: func(r *replicated.Replica[viewMessage]) replicated.Algorithm[viewMessage] {
			return altered{&viewstamped{Replica: r}, tick}
		}})
	}}
}

// try returns the report of a short simulation, or "", and its notices.
func try(t *testing.T, cfg Config, req Request) (report, notices string) {
	t.Helper()
	var b strings.Builder
	req.Out = t.TempDir()
	req.Repeat = "go test -run " + testPattern("TestMine") + " -simulation.replay="
	req.Log, req.Notices = io.Discard, &b
	if _, err := Simulate(t.Context(), cfg, req); err != nil {
		report = err.Error()
	}
	return report, b.String()
}

//test:omit race flakes
func TestAnotherAlgorithmPasses(t *testing.T) {
	slow.Test(t)
	if report, notices := try(t, Config{New: newViewstamped}, Request{Seed: flags.Seed, Effort: flags.Effort / 5, Shrink: true}); report+notices != "" {
		t.Error(report, notices)
	}
}

//test:omit race:gate
func TestMistakesAreExplained(t *testing.T) {
	slow.Test(t)
	leading := func(mistake func(*viewstamped)) func(*viewstamped) {
		return func(a *viewstamped) {
			a.Tick()
			if a.backups != nil {
				mistake(a)
			}
		}
	}
	for name, test := range map[string]struct {
		tick func(*viewstamped)
		want string
	}{
		"no election":  {func(*viewstamped) {}, `rule T6: (?s).*no leader is ready.*only in calls of Tick`},
		"panic":        {leading(func(*viewstamped) { panic("oops") }), `rule L8: (?s).*panics: oops.*simulation_test.go:\d+`},
		"refused call": {leading(func(a *viewstamped) { a.Log.Commit(1000) }), `rule D1: (?s).*commits up to 1000.*simulation_test.go:\d+`},
		"early commit": {leading(func(a *viewstamped) { a.Log.Commit(a.end().index) }), `rule S1: (?s).*on the disk of.*>\d+<.*replica 3`},
		"never resigns": {leading(func(a *viewstamped) {
			for _, b := range a.backups {
				b.silent = 0
			}
		}), `rule T5: (?s).*has not heard from`},
		"endless loop": {leading(func(a *viewstamped) {
			for {
				a.report()
			}
		}), `rule L9: (?s).*endless loop`},
	} {
		t.Run(name, func(t *testing.T) {
			cfg := withTick("mine", test.tick)
			report, _ := try(t, cfg, Request{Effort: 0.1})
			if !regexp.MustCompile(test.want).MatchString(report) {
				t.Fatalf("want %s in the report:\n%s", test.want, report)
			}
			_, command, _ := strings.Cut(report, "go test -run '^TestMine$' -simulation.replay=")
			schedule, _, _ := strings.Cut(command, "\n")
			again, _ := try(t, cfg, Request{Replay: schedule})
			if finding, _, _ := strings.Cut(report, "Found in"); !strings.HasPrefix(again, finding) {
				t.Errorf("the report\n%s\nis repeated as\n%s", report, again)
			}
		})
	}
}

//test:omit race:gate
func TestUnrepeatableAlgorithmIsStillChecked(t *testing.T) {
	for name, tick := range map[string]func(*viewstamped){
		"random": func(a *viewstamped) { a.quiet += rand.N(2); a.Tick() },
		"clock": func(a *viewstamped) {
			a.send(a.primary(), viewMessage{Round: uint64(time.Now().UnixNano())})
			a.Tick()
		},
	} {
		t.Run(name, func(t *testing.T) {
			if report, notices := try(t, withTick("mine", tick), Request{Effort: 0.01}); report != "" || !strings.Contains(notices, "Replica.Rand") {
				t.Errorf("want only a notice, got %q and the report %s", notices, report)
			}
			report, _ := try(t, withTick("mine", func(a *viewstamped) { tick(a); a.Log.Commit(a.end().index) }), Request{Effort: 0.1, Shrink: true})
			if !strings.Contains(report, "Diagram:") || strings.Contains(report, "Repeat it") {
				t.Errorf("want a report with a diagram and no command, got:\n%s", report)
			}
		})
	}
}

func TestPageShowsTextAsText(t *testing.T) {
	const markup = `</text><script src="x">`
	report, _ := try(t, withTick(markup, func(a *viewstamped) {
		a.send(a.primary(), viewMessage{Kind: markup})
		a.Tick()
		if a.backups != nil {
			panic(markup)
		}
	}), Request{Effort: 0.1})
	_, path, _ := strings.Cut(report, "Diagram:   ")
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err, report)
	}
	page := string(content)
	for _, want := range []string{"<h1>&lt;/text&gt;&lt;script", "panics: &lt;/text&gt;", `{&#34;Kind&#34;:&#34;report&#34;`, `<line class="received"`, `id="failure"`} {
		if !strings.Contains(page, want) {
			t.Errorf("the page lacks %s", want)
		}
	}
	if found := regexp.MustCompile(`<script|https?:|ZgotmplZ`).FindString(page); found != "" {
		t.Errorf("the page contains %s", found)
	}
}

func TestBadRequestsAreRefused(t *testing.T) {
	good := Config{New: newViewstamped}
	for want, test := range map[string]struct {
		cfg Config
		req Request
	}{
		"is not set":               {Config{}, Request{Effort: 1}},
		"result of replicated.New": {Config{New: func() consensus.Backend { return struct{ consensus.Backend }{} }}, Request{Effort: 1}},
		"refuses its options":      {Config{New: newViewstamped, Options: []byte(`{"unknown": 1}`)}, Request{Effort: 1}},
		"positive factor":          {good, Request{Effort: 0}},
		"copy the whole command":   {good, Request{Replay: "AAAA"}},
	} {
		if report, _ := try(t, test.cfg, test.req); !strings.Contains(report, want) {
			t.Errorf("got %q, want an error with %q", report, want)
		}
	}
}

func TestScheduleSurvivesTheCommandLine(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for range 100 {
		want := newSchedule(random)
		if got, err := parseSchedule(want.encode()); err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("%v comes back as %v, %v", want, got, err)
		}
	}
	for _, bad := range []schedule{{settings: settings{voters: 200}}, {steps: []step{{cue: cueCount}}}, {steps: []step{{action: actionCount}}}} {
		if _, err := parseSchedule(bad.encode()); err == nil {
			t.Errorf("%v is accepted", bad)
		}
	}
}

func TestRulesAreThoseOfTheContract(t *testing.T) {
	contract, err := os.ReadFile("../../../../docs/plugins/contract.md")
	if err != nil {
		t.Fatal(err)
	}
	source, err := os.ReadFile("rules.go")
	if err != nil {
		t.Fatal(err)
	}
	ids := regexp.MustCompile(`rule\{"(\w+)"`).FindAllSubmatch(source, -1)
	for _, id := range ids {
		if !regexp.MustCompile(`\b` + string(id[1]) + `\b`).Match(contract) {
			t.Errorf("the contract has no rule %s", id[1])
		}
	}
	if len(ids) == 0 {
		t.Error("rules.go declares no rules")
	}
}

func TestOrderOfSnapshotsChoosesNoActor(t *testing.T) {
	for _, order := range [][]uint64{{2, 3}, {3, 2}} {
		d := director{awaited: onSnapshot}
		for _, to := range order {
			d.show(onSnapshot, to)
		}
		if d.actor != 2 {
			t.Errorf("snapshots for %v make replica %d the actor, want 2", order, d.actor)
		}
	}
}

func TestUnexportedFieldIsNamed(t *testing.T) {
	type vote struct{ logTerm uint64 } //nolint:unused // it is the mistake
	_, err := newSubject(Config{New: func() consensus.Backend { return replicated.New(replicated.Config[vote]{}) }})
	if err == nil || !strings.Contains(err.Error(), "vote.logTerm is not exported") {
		t.Errorf("got %v, want the field's name", err)
	}
}
