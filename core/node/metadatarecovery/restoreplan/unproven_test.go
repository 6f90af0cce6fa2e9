package restoreplan

import (
	"errors"
	"fmt"
	"testing"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/protocol/record"
	"github.com/quorate/quorate/test/must"
)

// withMetadataOn gives every node the same copy of the metadata, whose log was on a backend.
func withMetadataOn(t *testing.T, backend string, img *metadata.Image, surveys []Survey) []Survey {
	t.Helper()
	for i, own := range surveys {
		surveys[i] = holding(t, own.Node, img, 2, 46)
		surveys[i].Backend, surveys[i].Copies, surveys[i].Samples = backend, own.Copies, own.Samples
	}
	return surveys
}

// compact takes the fingerprints from a node's batches before an offset.
func compact(s Survey, before int64) {
	for i, m := range s.Copies[0].Epochs {
		if m.Start < before {
			s.Copies[0].Epochs[i].First = 0
		}
	}
	for i, sample := range s.Samples["orders-0"] {
		if sample.Offset < before {
			s.Samples["orders-0"][i].Fingerprint = 0
		}
	}
}

// fateOf is like outcomeOf for orders-0, with the refusal, the copies that are overtaken, and the doubtful deletions.
func fateOf(t *testing.T, in Input) string {
	t.Helper()
	plan, err := NewPlan(in)
	if errors.Is(err, ErrTwoHistories) {
		return "refused"
	}
	must.NoError(t, err)
	fate, report := outcomeOf(plan, ordersID, "orders-0"), plan.Report(1)
	for _, d := range report.Overtaken {
		fate += fmt.Sprintf(", %d is overtaken", d.Node)
	}
	for _, d := range report.Doubts {
		fate += fmt.Sprintf(", %d-%d stay", d.From, d.End)
	}
	return fate
}

// Each case runs twice: with the partition on a store, and on in-sync replicas whose metadata is on one.
func TestCopiesThatCannotBeCompared(t *testing.T) {
	upTo := func(node int32, end int64) nodeCopy { return logOf(node, end, 1, 0, 2, 5) }
	trimmed := func(node int32) nodeCopy { return logOf(node, 19, 2, 13) }
	for name, tt := range map[string]struct {
		copies    []nodeCopy
		compacted int // the first copies have compacted all before offset 15
		chosen    []int32
		want      string
	}{
		"a minority has compacted":       {[]nodeCopy{upTo(1, 19), upTo(2, 12), upTo(3, 12)}, 1, nil, "refused"},
		"and has led in a later epoch":   {[]nodeCopy{logOf(1, 19, 1, 0, 2, 5, 3, 15), upTo(2, 12), upTo(3, 12)}, 1, nil, "refused"},
		"and the others differ in size":  {[]nodeCopy{upTo(1, 19), upTo(2, 12), upTo(3, 9)}, 1, nil, "refused"},
		"and a node is absent":           {[]nodeCopy{upTo(1, 19), upTo(2, 12)}, 1, nil, "refused"},
		"the operator keeps the longer":  {[]nodeCopy{upTo(1, 19), upTo(2, 12), upTo(3, 12)}, 1, []int32{1}, "[1] unclean, 2 is overtaken, 3 is overtaken"},
		"the operator keeps the shorter": {[]nodeCopy{upTo(1, 19), upTo(2, 9), upTo(3, 12)}, 1, []int32{2, 1}, "[3] unclean, 1 loses 0-19 whole"},
		"a majority has compacted":       {[]nodeCopy{upTo(1, 19), upTo(2, 17), upTo(3, 12)}, 2, nil, "[1] unclean, 3 is overtaken"},
		"a node that lags is no side":    {[]nodeCopy{upTo(1, 19), upTo(2, 19), upTo(3, 12)}, 2, []int32{3}, "[1 2] unclean, 3 is overtaken"},
		"one copy links the others":      {[]nodeCopy{upTo(1, 19), upTo(2, 17), upTo(3, 12)}, 1, nil, "[1] unclean, 3 is overtaken"},

		"a minority has trimmed":               {[]nodeCopy{trimmed(1), upTo(2, 12), upTo(3, 12)}, 0, nil, "refused"},
		"the operator undoes the trim":         {[]nodeCopy{trimmed(1), upTo(2, 12), upTo(3, 12)}, 0, []int32{3}, "[2 3] unclean, 1 loses 13-19 whole, 0-12 stay"},
		"a majority has trimmed":               {[]nodeCopy{trimmed(1), emptiedAt(2, 13, 2), upTo(3, 12)}, 0, nil, "[1] unclean, 3 is overtaken"},
		"a minority is empty and ahead":        {[]nodeCopy{emptiedAt(1, 19, 2), upTo(2, 12), upTo(3, 12)}, 0, nil, "refused"},
		"the operator keeps the records":       {[]nodeCopy{emptiedAt(1, 19, 2), upTo(2, 12), upTo(3, 12)}, 0, []int32{2}, "[2 3] unclean, 0-12 stay"},
		"it is empty in a later epoch":         {[]nodeCopy{emptiedAt(1, 8, 3), upTo(2, 12), upTo(3, 12)}, 0, nil, "refused"},
		"it is empty at an earlier offset":     {[]nodeCopy{emptiedAt(1, 8, 2), upTo(2, 12), upTo(3, 12)}, 0, nil, "[2 3] unclean, 0-8 stay"},
		"it is empty at the same offset":       {[]nodeCopy{emptiedAt(1, 12, 2), upTo(2, 12), upTo(3, 12)}, 0, nil, "[2 3] unclean, 0-12 stay"},
		"a majority is empty in a later epoch": {[]nodeCopy{upTo(1, 12).committedTo(12), emptiedAt(2, 8, 3), emptiedAt(3, 8, 3)}, 0, nil, "[2 3] unclean, 1 loses 0-12 whole"},
		"a minority is, against a commit":      {[]nodeCopy{upTo(1, 12).committedTo(12), upTo(2, 12), emptiedAt(3, 8, 3)}, 0, nil, "[1 2] unclean, 0-8 stay"},
		"a majority is empty there":            {[]nodeCopy{emptiedAt(1, 12, 2), emptiedAt(2, 12, 2), upTo(3, 12)}, 0, nil, "[3], 3 deletes 12"},
	} {
		for backend, records := range map[string][]metadata.Record{"etcd-raft": onPlugin(), "store": orders(3, []int32{1, 2, 3}, 1, 2, 3)} {
			img := imageOf(t, records...)
			surveys := withMetadataOn(t, backend, img, sampled(t, img, 1000, tt.copies...))[:len(tt.copies)]
			for _, s := range surveys[:tt.compacted] {
				compact(s, 15)
			}
			if got := fateOf(t, Input{File: img, Surveys: surveys, History: tt.chosen}); got != tt.want {
				t.Errorf("%s, with the metadata on %s: got %s, want %s", name, backend, got, tt.want)
			}
		}
	}
}

// Node 1 has compacted what the others have, which are in the ISR unless the case says otherwise.
func TestWhenALongerCopyNeedsNoMajority(t *testing.T) {
	all := []int32{1, 2, 3}
	for name, tt := range map[string]struct {
		backend    string
		isr, nodes []int32
		residue    log.Fingerprint // of the batch at offset 11, on every node
		want       string
	}{
		"no store is involved":        {"etcd-raft", all, all, 0, "[1]"},
		"compaction has left enough":  {"store", all, all, 7, "[1]"},
		"one replica had fallen back": {"store", []int32{1, 3}, all[:2], 0, "[1] unclean, 2 is overtaken"},
		"most had fallen back":        {"store", all[:1], all, 0, "refused"},
	} {
		img := imageOf(t, orders(2, all, tt.isr...)...)
		surveys := withMetadataOn(t, tt.backend, img, sampled(t, img, 1000, logOf(1, 19, 2, 0), logOf(2, 12, 2, 0), logOf(3, 12, 2, 0)))
		compact(surveys[0], 15)
		for _, s := range surveys {
			for i, sample := range s.Samples["orders-0"] {
				if sample.Last && sample.Offset == 11 {
					s.Samples["orders-0"][i].Residue = tt.residue
				}
			}
		}
		if got := fateOf(t, Input{File: img, Surveys: surveys[:len(tt.nodes)]}); got != tt.want {
			t.Errorf("%s: got %s, want %s", name, got, tt.want)
		}
	}
}

func TestAnUnprovenDeletionSetsTheRecordsAside(t *testing.T) {
	img := imageOf(t, orders(2, []int32{1, 2, 3}, 1, 2, 3)...)
	for backend, want := range map[string]bool{"etcd-raft": false, "store": true} {
		surveys := sampled(t, img, 1000, emptiedAt(1, 12, 2), emptiedAt(2, 12, 2), logOf(3, 12, 2, 0))
		plan, err := NewPlan(Input{File: img, Surveys: withMetadataOn(t, backend, img, surveys)})
		must.NoError(t, err)
		if got := plan.Deletions(3); len(got) != 1 || got[0].Doubtful != want {
			t.Errorf("with the metadata on %s: got %+v, want one deletion that is doubtful: %t", backend, got, want)
		}
	}
}

// Node 1 has a later term than the others, and has led an isr partition in it. No user has changed the metadata.
func TestALoneLeaderOfTheMetadataElectsNoPartitionsHistory(t *testing.T) {
	img := imageOf(t, orders(3, []int32{1, 2, 3}, 1)...)
	for followed, want := range map[bool]string{false: "[2 3] unclean, 1 loses 9-10", true: "[1] unclean, 2 loses 9-12, 3 loses 9-12"} {
		surveys := withMetadataOn(t, "store", img, sampled(t, img, 1000, logOf(1, 10, 2, 0, 3, 9), logOf(2, 12, 2, 0), logOf(3, 12, 2, 0)))
		if !followed {
			surveys[0].Log.Term, surveys[0].AppliedTerm, surveys[0].Log.Index, surveys[0].Applied = 3, 3, 60, 60
		}
		if got := fateOf(t, Input{File: img, Surveys: surveys}); got != want {
			t.Errorf("the others have followed it: %t: got %s, want %s", followed, got, want)
		}
	}
}

// Node 1 ends with another batch at offset 11 than the others, and compaction has rewritten it everywhere. A common tail
// from the store would make all copies look alike.
func TestAReplayHidesNoOtherHistory(t *testing.T) {
	batchAt := func(offset int64, value string) record.Batch {
		builder := record.NewBuilder()
		builder.Add(1000, []byte("key"), []byte(value))
		b := record.Batch(builder.Bytes())
		b.SetBaseOffset(offset)
		b.SetLeaderEpoch(2)
		return b
	}
	lone, common, tail := batchAt(11, "lone"), batchAt(11, "common"), batchAt(12, "tail")
	img := imageOf(t, onPlugin()...)
	surveys := sampled(t, img, 1000, logOf(1, 12, 2, 0), logOf(2, 12, 2, 0), logOf(3, 12, 2, 0))
	for i, last := range []record.Batch{lone, common, common} {
		surveys[i].Samples["orders-0"][0].Take(last)
		compact(surveys[i], 12)
	}
	compared, err := Compare(surveys, nil)
	must.NoError(t, err)
	for name, tt := range map[string]struct {
		stored []record.Batch
		want   string // the nodes that take the tail
	}{
		"the store has the majority's history": {[]record.Batch{common, tail}, "23"},
		"it has dropped their last batch":      {[]record.Batch{tail}, "23"},
		"it has the other history":             {[]record.Batch{lone, tail}, "1"},
	} {
		got := ""
		for node := int32(1); node <= 3; node++ {
			filter, err := compared.ReplayFilter(node)
			must.NoError(t, err)
			sink := filter(func(_ metadata.UUID, _ int32, b []byte) error {
				if record.Batch(b).BaseOffset() == 12 {
					got += fmt.Sprint(node)
				}
				return nil
			})
			for _, b := range tt.stored {
				must.NoError(t, sink(ordersID, 0, b))
			}
		}
		if got != tt.want {
			t.Errorf("%s: the nodes %s take its tail, want %s", name, got, tt.want)
		}
	}
}
