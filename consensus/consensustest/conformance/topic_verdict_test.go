package conformance

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/consensus"
)

// topicsReport is sampleReport after every topic case has passed.
func topicsReport() *Report {
	r := sampleReport()
	r.TopicResults = nil
	for _, c := range topicCases {
		r.Add(Result{Case: c})
	}
	return r
}

// Whatever the verdict, it is in the certificate, and the level stays.
func TestVerdictIsSeparateFromTheLevel(t *testing.T) {
	oneGroup := NewReport(InProcess{}, Options{}, consensus.Description{Backend: "my-raft"})
	for _, tt := range []struct {
		name   string
		change func(*Report)
		answer TopicsAnswer
		why    string
	}{
		{"earned", func(*Report) {}, TopicsYes, ""},
		{"one group", func(r *Report) { r.unfitForTopics = oneGroup.unfitForTopics }, TopicsNo, "several groups"},
		{"a rule is broken", func(r *Report) { r.TopicResults[3].Findings = []Finding{{Rule: "G4"}} }, TopicsNo, "it breaks G4"},
		{"the machine failed", func(r *Report) { r.TopicResults[3].Findings = []Finding{{Rule: machineRule}} }, TopicsNotJudged, "this machine"},
		{"a case was cut short", func(r *Report) { r.TopicResults[5].Skipped = machineStalls }, TopicsNotJudged, machineStalls},
		{"a case is missing", func(r *Report) { r.TopicResults = r.TopicResults[1:] }, TopicsNotJudged, "not every topic case"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r := topicsReport()
			tt.change(r)
			c, err := r.Certificate()
			if got := c.CarriesTopics(); err != nil || got.Answer != tt.answer || !strings.Contains(got.Why, tt.why) {
				t.Errorf("got %q, %v; want %q because of %q", got, err, tt.answer, tt.why)
			}
			var junit strings.Builder
			if err := r.WriteJUnit(&junit); err != nil || !r.Passed() || c.Level != 3 || strings.Contains(junit.String(), "<failure") {
				t.Errorf("passed: %v, at level %d, %v; want level 3 without a failure in\n%s", r.Passed(), c.Level, err, junit.String())
			}
		})
	}
}

func TestBrokenLevelCostsTheVerdict(t *testing.T) {
	r := topicsReport()
	r.Results[2].Findings = []Finding{{Rule: "T2"}}
	if got := r.CarriesTopics().String(); got != "no: it breaks T2" {
		t.Errorf("got %q, want no because of T2", got)
	}
}

func TestTopicCasesFailARunOnRequest(t *testing.T) {
	r := topicsReport()
	r.TopicResults[0].Findings, r.topicsRequired = []Finding{{Rule: "G1"}}, true
	var junit strings.Builder
	if err := r.WriteJUnit(&junit); err != nil || !strings.Contains(junit.String(), "<failure") {
		t.Errorf("a required verdict is lost without a failure: %v\n%s", err, junit.String())
	}
	if r.Results = nil; r.Passed() || r.Idle() {
		t.Errorf("with only topic cases selected: passed %v, idle %v; want neither", r.Passed(), r.Idle())
	}
}

// A topic case starts and stops replicas like any other, but must not report the rules of the levels.
func TestTopicFindingsStayUnderTopicRules(t *testing.T) {
	found := Finding{Rule: "L6", What: "it did not stop"}
	if got, want := topicCases[1].charge(found), (Finding{Rule: "G2", What: "it did not stop (L6)"}); got != want {
		t.Errorf("in a topic case: got %+v, want %+v", got, want)
	}
	if got := Cases()[0].charge(found); got != found {
		t.Errorf("in a case of a level: got %+v, want %+v", got, found)
	}
}
