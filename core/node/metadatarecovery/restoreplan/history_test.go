package restoreplan

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/test/must"
)

// holding returns the survey of a node whose copy has img at a position.
func holding(t *testing.T, node int32, img *metadata.Image, term, index uint64) Survey {
	t.Helper()
	var content bytes.Buffer
	must.NoError(t, metadata.NewDelta(img).Image(index, term, consensus.Gate{}).WriteSnapshot(&content))
	before := clock.Add(-time.Hour)
	return Survey{
		Node: node, Replica: uint64(node), Clock: clock, Copied: before, Changed: before, Metadata: content.Bytes(), Incarnation: "first",
		Log: &Position{Incarnation: "first", Term: term, Index: index, BrokerEpoch: img.NextBrokerEpoch}, Applied: index, AppliedTerm: term,
	}
}

// restoredOn returns the survey of a node that has been restored from img, and has then started if ran is set.
func restoredOn(t *testing.T, node int32, img *metadata.Image, ran bool) Survey {
	t.Helper()
	img, err := img.AheadOfLogs(clock)
	must.NoError(t, err)
	d := metadata.NewDelta(img)
	if ran {
		must.NoError(t, d.Replay(metadata.RegisterBrokerRecord{ID: node, Epoch: img.NextBrokerEpoch, Replica: uint64(node)}))
	}
	s := holding(t, node, d.Snapshot(), 1, 5)
	s.Incarnation, s.Log.Incarnation, s.Changed = "second", "second", clock.Add(time.Second)
	return s
}

func TestHistoryOfTheMetadata(t *testing.T) {
	level := metadata.FeatureLevelRecord{Level: metadata.LowestServedLevel}
	setting := metadata.ConfigRecord{Resource: metadata.ConfigResource{Type: metadata.BrokerResource}, Name: "log.retention.ms", Value: new("1")}
	dumped, withSetting := imageOf(t, level), imageOf(t, level, setting)
	withTopic := imageOf(t, append([]metadata.Record{level}, orders(0, []int32{1}, 1)...)...)
	majority := func(img *metadata.Image, third Survey) []Survey {
		return []Survey{holding(t, 1, img, 2, 50), holding(t, 2, img, 2, 50), third}
	}
	leftOut := func(first Survey, changed time.Duration) []Survey {
		all := []Survey{first, holding(t, 2, withSetting, 9, 90), holding(t, 3, withSetting, 9, 90)}
		all[1].Changed = clock.Add(changed)
		return all
	}
	postdated := restoredOn(t, 1, dumped, true) // its epochs have made the restore take a later time
	postdated.Changed = clock.Add(-time.Second)
	founding := holding(t, 3, dumped, 1, 5)
	founding.Incarnation, founding.Log.Incarnation = "other", "other"

	for name, tt := range map[string]struct {
		surveys []Survey
		chosen  []int32
		want    string
	}{
		"a node is behind":                     {surveys: majority(withTopic, holding(t, 3, dumped, 1, 40)), want: "1"},
		"a node is ahead":                      {surveys: majority(dumped, holding(t, 3, withTopic, 2, 51)), want: "3"},
		"a node has seen another election":     {surveys: majority(dumped, holding(t, 3, dumped, 3, 51)), want: "3"},
		"the only other node is behind":        {surveys: majority(dumped, holding(t, 3, withTopic, 3, 60))[1:], want: "3"},
		"a later term on a shorter log":        {surveys: majority(withSetting, holding(t, 3, dumped, 3, 45)), want: "1, not [3] with 1"},
		"a longer log that never had a topic":  {surveys: majority(withTopic, holding(t, 3, dumped, 3, 60)), want: "1, not [3] with 1"},
		"a longer log that lacks a setting":    {surveys: majority(withSetting, holding(t, 3, dumped, 3, 60)), want: "refused"},
		"the operator keeps that setting":      {surveys: majority(withSetting, holding(t, 3, dumped, 3, 60)), chosen: []int32{2}, want: "1, not [3] with 1"},
		"the operator keeps the minority":      {surveys: majority(withSetting, holding(t, 3, dumped, 3, 45)), chosen: []int32{3}, want: "3, not [1 2] with 1"},
		"the operator's first choice counts":   {surveys: majority(withSetting, holding(t, 3, dumped, 3, 45)), chosen: []int32{3, 1}, want: "3, not [1 2] with 1"},
		"also among incarnations":              {surveys: leftOut(restoredOn(t, 1, dumped, true), time.Minute), chosen: []int32{3, 1}, want: "2, not [1] with 1"},
		"one node against one":                 {surveys: majority(withSetting, holding(t, 3, dumped, 3, 45))[1:], want: "refused"},
		"the majority has continued the store": {surveys: []Survey{holding(t, 1, withTopic, 2, 50), holding(t, 2, dumped, 3, 45), holding(t, 3, dumped, 3, 46)}, want: "3, not [1] with 1"},
		"nodes return to a restored cluster":   {surveys: leftOut(restoredOn(t, 1, dumped, true), -time.Minute), want: "1, not [2 3] with 1"},
		"they have run beside it":              {surveys: leftOut(restoredOn(t, 1, dumped, true), time.Minute), want: "refused"},
		"the restore's time is unknown":        {surveys: leftOut(postdated, -time.Minute), want: "refused"},
		"the operator keeps theirs":            {surveys: leftOut(restoredOn(t, 1, dumped, true), time.Minute), chosen: []int32{3}, want: "2, not [1] with 1"},
		"the restored node has never run":      {surveys: leftOut(restoredOn(t, 1, dumped, false), -time.Minute), want: "2, not [1] with 1"},
		"two foundings":                        {surveys: majority(dumped, founding), want: "refused"},
	} {
		t.Run(name, func(t *testing.T) {
			plan, err := NewPlan(Input{File: dumped, Surveys: tt.surveys, History: tt.chosen})
			got := "refused"
			if !errors.Is(err, ErrTwoHistories) {
				must.NoError(t, err)
				r := plan.Report(3)
				got = fmt.Sprint(r.Source.Node)
				for _, other := range r.Others {
					got += fmt.Sprintf(", not %v with %d", other.Nodes, len(other.Differences))
				}
				if r.Source.Missing > 0 {
					t.Errorf("%d entries count as missing", r.Source.Missing)
				}
			}
			if got != tt.want {
				t.Errorf("got %s, want %s", got, tt.want)
			}
		})
	}
}

// Node 3 has continued a store alone, for longer than the others had got. Their metadata does not show that it had gone back.
func TestOverwrittenRecordsProveAFork(t *testing.T) {
	setting := metadata.ConfigRecord{Resource: metadata.ConfigResource{Type: metadata.BrokerResource}, Name: "log.retention.ms", Value: new("1")}
	dumped, changed := imageOf(t, onPlugin()...), imageOf(t, append(onPlugin(), setting)...)
	for secondEnd, proven := range map[int64]bool{1: false, 51: true} {
		surveys := []Survey{holding(t, 1, changed, 2, 50), holding(t, 2, changed, 2, 50), holding(t, 3, dumped, 3, 60)}
		for i, c := range []nodeCopy{logOf(1, 51, 0, 0), logOf(2, secondEnd, 0, 0), logOf(3, 2, 0, 0, 1, 1)} {
			surveys[i].Copies = append(surveys[i].Copies, c.Copy)
		}
		kept, err := chooseHistory(surveys, nil)
		if proven && kept.Node != 1 || errors.Is(err, ErrTwoHistories) == proven {
			t.Errorf("node 2 ends at %d: got the history of node %d, %v", secondEnd, kept.Node, err)
		}
	}
}

// An unclean election explains only the loss of records from before it.
func TestAnEarlierUncleanElectionHidesNoFork(t *testing.T) {
	setting := metadata.ConfigRecord{Resource: metadata.ConfigResource{Type: metadata.BrokerResource}, Name: "log.retention.ms", Value: new("1")}
	for unclean, proven := range map[int32]bool{5: true, 6: false} {
		records := onPlugin()
		for i, r := range records {
			if p, ok := r.(metadata.PartitionRecord); ok {
				p.LeaderEpoch, p.UncleanEpoch = 6, unclean
				records[i] = p
			}
		}
		dumped, changed := imageOf(t, records...), imageOf(t, append(records, setting)...)
		surveys := []Survey{holding(t, 1, changed, 2, 50), holding(t, 2, changed, 2, 50), holding(t, 3, dumped, 3, 60)}
		for i, c := range []nodeCopy{logOf(1, 51, 5, 0), logOf(2, 51, 5, 0), logOf(3, 2, 5, 0, 6, 1)} {
			surveys[i].Copies = append(surveys[i].Copies, c.Copy)
		}
		kept, err := chooseHistory(surveys, nil)
		if proven && kept.Node != 1 || errors.Is(err, ErrTwoHistories) == proven {
			t.Errorf("an unclean election in epoch %d: got the history of node %d, %v", unclean, kept.Node, err)
		}
	}
}

// Node 3 has continued a store alone in the term that the others had used too. They were killed, and had applied more entries than it has.
func TestARepeatedTermConfirmsNothing(t *testing.T) {
	setting := metadata.ConfigRecord{Resource: metadata.ConfigResource{Type: metadata.BrokerResource}, Name: "log.retention.ms", Value: new("1")}
	register := func(id int32, epoch int64, fenced bool) metadata.Record {
		return metadata.RegisterBrokerRecord{ID: id, Epoch: epoch, Replica: uint64(id), Fenced: fenced}
	}
	dump := append(onPlugin(), register(1, 11, false), register(2, 12, false), register(3, 13, false))
	dumpWith := func(records ...metadata.Record) *metadata.Image { return imageOf(t, slices.Concat(dump, records)...) }
	restarted := dumpWith(register(3, 14, false))
	woken := dumpWith(metadata.BrokerChangeRecord{ID: 1, Epoch: 11, Fenced: new(true)}, metadata.BrokerChangeRecord{ID: 2, Epoch: 12, Fenced: new(true)})
	for name, tt := range map[string]struct {
		image  *metadata.Image
		own    nodeCopy
		chosen preference
		want   string
	}{
		"it has overwritten their records":      {restarted, logOf(3, 2, 0, 0, 1, 1), nil, "1"},
		"it has registered again":               {restarted, logOf(3, 1, 0, 0), nil, "refused"},
		"it was paused, and has fenced them":    {woken, logOf(3, 1, 0, 0), nil, "refused"},
		"the operator keeps the others' change": {restarted, logOf(3, 1, 0, 0), preference{2}, "1"},
		"the operator keeps its history":        {woken, logOf(3, 1, 0, 0), preference{3}, "3"},
	} {
		surveys := []Survey{holding(t, 1, dumpWith(setting), 2, 40), holding(t, 2, dumpWith(setting), 2, 40), holding(t, 3, tt.image, 2, 44)}
		for i, c := range []nodeCopy{logOf(1, 51, 0, 0), logOf(2, 51, 0, 0), tt.own} {
			surveys[i].Copies = append(surveys[i].Copies, c.Copy)
		}
		surveys[0].Applied, surveys[1].Applied = 46, 46
		got := "refused"
		kept, err := chooseHistory(surveys, tt.chosen)
		if !errors.Is(err, ErrTwoHistories) {
			must.NoError(t, err)
			got = fmt.Sprint(kept.Node)
		}
		if got != tt.want {
			t.Errorf("%s: got %s, want %s", name, got, tt.want)
		}
	}
}

// Node 3 has continued a store alone in a leader epoch that the others had used too, and one side has deleted the epoch's first batch.
func TestATrimHidesNoRepeatedEpoch(t *testing.T) {
	setting := metadata.ConfigRecord{Resource: metadata.ConfigResource{Type: metadata.BrokerResource}, Name: "log.retention.ms", Value: new("1")}
	dumped, changed := imageOf(t, onPlugin()...), imageOf(t, append(onPlugin(), setting)...)
	for want, lone := range map[string]nodeCopy{
		"[1 2] unclean, 3 loses 3-13 whole":  logOf(3, 13, 2, 3),
		"[1 2] unclean, 3 loses 3-9 whole":   logOf(3, 9, 2, 3),
		"[1 2] unclean, 3 loses 13-18 whole": logOf(3, 18, 2, 13),
		"[1 2] unclean, 3 loses 8-18 whole":  logOf(3, 18, 2, 8, 3, 8),
	} {
		surveys := []Survey{holding(t, 1, changed, 2, 50), holding(t, 2, changed, 2, 50), holding(t, 3, dumped, 3, 45)}
		for i, c := range []nodeCopy{logOf(1, 9, 2, 7), logOf(2, 9, 2, 7), lone} {
			surveys[i].Copies = append(surveys[i].Copies, c.Copy)
		}
		plan, err := NewPlan(Input{File: changed, Surveys: surveys})
		must.NoError(t, err)
		if got := outcomeOf(plan, ordersID, "orders-0"); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

// Node 3's metadata fits both sides. Its records are node 2's, and node 1 has deleted the batch that would show that.
func TestATrimHidesNoRepeatedEpochOfAnUndecidedNode(t *testing.T) {
	setting := metadata.ConfigRecord{Resource: metadata.ConfigResource{Type: metadata.BrokerResource}, Name: "log.retention.ms", Value: new("1")}
	dumped, changed := imageOf(t, onPlugin()...), imageOf(t, append(onPlugin(), setting)...)
	for _, end := range []int64{10, 19, 25} {
		surveys := []Survey{holding(t, 1, dumped, 3, 46), holding(t, 2, changed, 2, 46), holding(t, 3, dumped, 2, 40)}
		for i, c := range []nodeCopy{logOf(1, 19, 2, 7), logOf(2, 25, 1, 0, 2, 5), logOf(3, end, 1, 0, 2, 5)} {
			surveys[i].Copies = append(surveys[i].Copies, c.Copy)
		}
		plan, err := NewPlan(Input{File: dumped, Surveys: surveys, History: []int32{1}})
		must.NoError(t, err)
		if isr, aside := plan.Image.Partition(ordersID, 0).ISR, plan.Report(3).SetAside; !slices.Equal(isr, []int32{1}) || len(aside) != 1 {
			t.Errorf("node 3 ends at %d: the ISR is %v, and node 3 sets aside %v; want node 1, and its copy", end, isr, aside)
		}
	}
}

// Node 3 was killed before it had saved the last changes. It must not make a majority with node 2, which has another history.
func TestALaggingCopySidesWithItsRecords(t *testing.T) {
	setting := metadata.ConfigRecord{Resource: metadata.ConfigResource{Type: metadata.BrokerResource}, Name: "log.retention.ms", Value: new("1")}
	before, changed := imageOf(t, onPlugin()...), imageOf(t, append(onPlugin(), setting)...)
	surveys := []Survey{holding(t, 1, changed, 3, 60), holding(t, 2, before, 2, 50), holding(t, 3, before, 2, 51)}
	for i, c := range []nodeCopy{logOf(1, 2, 0, 0, 1, 1), logOf(2, 51, 0, 0).committedTo(51), logOf(3, 2, 0, 0, 1, 1)} {
		surveys[i].Copies = append(surveys[i].Copies, c.Copy)
	}
	if kept, err := chooseHistory(surveys, nil); err != nil || kept.Node != 1 {
		t.Errorf("got the history of node %d, %v; want that of node 1", kept.Node, err)
	}
}

// Nodes 1 and 2 have continued a store without node 3. A power cut has taken their records from node 1, whose copy lags too.
func TestANodeThatHasLostItsRecordsMakesNoMajority(t *testing.T) {
	setting := metadata.ConfigRecord{Resource: metadata.ConfigResource{Type: metadata.BrokerResource}, Name: "log.retention.ms", Value: new("1")}
	before, changed := imageOf(t, onPlugin()...), imageOf(t, append(onPlugin(), setting)...)
	surveys := []Survey{holding(t, 1, before, 3, 40), holding(t, 2, changed, 3, 52), holding(t, 3, before, 2, 37)}
	surveys[1].Log.BrokerEpoch++
	for i, c := range []nodeCopy{logOf(1, 5, 1, 0), logOf(2, 10, 1, 0, 2, 8), logOf(3, 10, 1, 0).committedTo(10)} {
		surveys[i].Copies = append(surveys[i].Copies, c.Copy)
	}
	if kept, err := chooseHistory(surveys, nil); !errors.Is(err, ErrTwoHistories) {
		t.Errorf("got the history of node %d (%v), want a refusal", kept.Node, err)
	}
}
