package conformance

import (
	"errors"
	"slices"
	"strings"
	"testing"
)

func TestVerdict(t *testing.T) {
	unset := Result{Case: attackCases[0], Skipped: notSetUp + " in 8 attempts"}
	for _, tt := range []struct {
		want   string
		change func(*Report)
	}{
		{"PASSED level 3 (quick)", func(*Report) {}},
		{"NOT JUDGED at level 3: 1 case could not be set up", func(r *Report) { r.Quick = false; r.Add(unset) }},
		{"PASSED level 3 (quick); not judged in 2 cases", func(r *Report) { r.Add(Result{Skipped: faultMissed}); r.Add(Result{Skipped: logKept}) }},
		{"PASSED the selected cases of level 3 (quick)", func(r *Report) { r.Partial = true }},
		{"PASSED level 1 (quick); level 3 needs three replicas", func(r *Report) { r.Members, r.Results[2].Skipped = 1, "it needs 3 replicas" }},
		{"FAILED level 3 (quick): T2 broken in 1 case", func(r *Report) { *r = *failedReport() }},
		{"FAILED level 3 (quick): the plugin did not start in 1 case; the kit could not continue in 1 case", func(r *Report) {
			r.Add(Result{Findings: []Finding{{Rule: startRule}}})
			r.Add(Result{Findings: []Finding{{Rule: machineRule}}})
		}},
		{"FAILED level 3 (quick) with --topics require: not every topic case was selected", func(r *Report) { r.topicsRequired = true }},
		{"NOT JUDGED at level 3 (quick): no case was run", func(r *Report) { r.Results = r.Results[3:] }},
		{"FAILED level 3 (quick): T2 broken in 1 case", func(r *Report) { *r = *failedReport(); r.Add(unset) }},
	} {
		r := sampleReport()
		tt.change(r)
		if text := r.Text(); !strings.HasSuffix(text, "\n"+tt.want+"\n") {
			t.Errorf("want the last line %q:\n%s", tt.want, text)
		}
	}
}

func TestACaseThatWasNotSetUpCertifiesNothing(t *testing.T) {
	for _, why := range []string{notSetUp + " in 8 attempts", machineStalls, noLink, bypassed} {
		r := topicsReport()
		r.Add(Result{Case: Case{Number: 13, Name: "cut", Rules: []string{"T2"}}, Skipped: why})
		if _, err := r.Certificate(); err == nil || !strings.Contains(err.Error(), "13 cut") {
			t.Errorf("%s: got %v, want a refusal that names the case", why, err)
		}
		var out strings.Builder
		if err := errors.Join(r.WriteJSON(&out), r.WriteJUnit(&out), r.WriteHTML(&out)); err != nil {
			t.Fatal(err)
		}
		out.WriteString(r.Text())
		for _, want := range []string{
			`"passed": false`, `failures="1"`, ": not judged, level 3", "can carry topics: not judged: 1 case could not be set up",
			"T2               not judged: 1 case could not be set up; ok in 1 case", "This run does not show\n",
		} {
			if !strings.Contains(out.String(), want) {
				t.Errorf("%s: the reports lack %q:\n%s", why, want, &out)
			}
		}
	}
}

func TestCertificateNamesTheKitAndAnAttackThatDoesNotApply(t *testing.T) {
	r := sampleReport()
	r.Add(Result{Case: attackCases[0], Skipped: "its members are fixed"})
	c, err := r.Certificate()
	want := `that the backend passes "36 a long stale tail": its members are fixed`
	if err != nil || c.KitVersion != Version || !slices.Contains(c.NotShown, want) {
		t.Errorf("got %+v, %v; want version %d, and %q among what is not shown", c, err, Version, want)
	}
}

// Case 20 checks that a backend without joint consensus refuses it.
func TestACapabilityThatIsNotClaimedIsNotOK(t *testing.T) {
	r := &Report{Results: []Result{{Case: Case{Rules: []string{"JOINT_CONSENSUS", "PRE_VOTE"}}}}}
	if rules := r.Rules(); rules[0].Verdict() != "not offered" || rules[1].Verdict() != "ok, 1 case" {
		t.Errorf("got %+v", rules)
	}
}
