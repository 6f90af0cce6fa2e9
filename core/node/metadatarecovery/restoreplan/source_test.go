package restoreplan

import (
	"bytes"
	"errors"
	"testing"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/test/must"
)

// copyAt is the survey of a node whose copy ends at an index, and which has applied another.
func copyAt(t *testing.T, node int32, index, applied uint64) Survey {
	t.Helper()
	var content bytes.Buffer
	must.NoError(t, metadata.NewDelta(imageOf(t)).Image(index, 2, consensus.Gate{}).WriteSnapshot(&content))
	return Survey{
		Node: node, Replica: uint64(node), Clock: clock, Copied: clock.Add(time.Duration(index) * time.Second),
		Log: &Position{Incarnation: "now", Term: 2, Index: index}, Metadata: content.Bytes(), Incarnation: "now", Applied: applied,
	}
}

func TestTheNewestCopyStandsInForAFile(t *testing.T) {
	leftOutEarlier := Survey{Node: 4, Clock: clock, Incarnation: "former", Applied: 900}
	surveys := []Survey{copyAt(t, 1, 10, 15), copyAt(t, 2, 12, 12), copyAt(t, 3, 11, 11), leftOutEarlier}
	compared, err := Compare(surveys, nil)
	must.NoError(t, err)
	file, err := compared.Newest()
	must.NoError(t, err)
	p, err := NewPlan(Input{File: file, Surveys: surveys})
	must.NoError(t, err)
	want := Source{Node: 2, Index: 12, Term: 2, Copied: surveys[1].Copied, Missing: 3}
	if got := p.Report(1); *got.Source != want || len(got.Changes) > 0 {
		t.Errorf("got %+v with the changes %v, want %+v", got.Source, got.Changes, want)
	}
}

func TestARestoreNeedsAFile(t *testing.T) {
	stopped := copyAt(t, 2, 9, 9)
	stopped.Stopped = true
	for name, surveys := range map[string][]Survey{
		"without any metadata": {{Node: 1}, {Node: 2}},
		"after a stop":         {copyAt(t, 1, 10, 10), stopped},
	} {
		compared, err := Compare(surveys, nil)
		must.NoError(t, err)
		if _, err := compared.Newest(); !errors.Is(err, ErrNeedsFile) {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestTheSourceIsCompleteAfterCleanStops(t *testing.T) {
	for name, tt := range map[string]struct {
		change func([]Survey) []Survey
		want   bool
	}{
		"all have stopped cleanly": {func(s []Survey) []Survey { return s }, true},
		"one was killed":           {func(s []Survey) []Survey { s[1].Clean = false; return s }, false},
		"one has applied more":     {func(s []Survey) []Survey { s[1].Applied++; return s }, false},
		"one is lost":              {func(s []Survey) []Survey { return s[:2] }, false},
	} {
		var surveys []Survey
		for node := int32(1); node <= 3; node++ {
			s := copyAt(t, node, 10, 10)
			s.Clean = true
			surveys = append(surveys, s)
		}
		p, err := NewPlan(Input{File: imageOf(t), Surveys: tt.change(surveys)})
		must.NoError(t, err)
		if got := p.Source().Complete; got != tt.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestTheReportNamesTheFormerPlugin(t *testing.T) {
	offers := metadata.OffersRecord{Broker: 2, Offers: []metadata.Offer{{Backend: "external", Plugin: "my-raft"}}}
	present := imageOf(t, metadata.FeatureLevelRecord{Level: metadata.LowestServedLevel}, offers)
	surveys := surveysOf(t, []int32{1, 2, 3}, present)
	surveys[0].Backend = "external"
	p, err := NewPlan(Input{File: present, Surveys: surveys})
	must.NoError(t, err)
	if got := p.Report(1).FormerPlugin; got != "my-raft" {
		t.Errorf("got %q", got)
	}
}
