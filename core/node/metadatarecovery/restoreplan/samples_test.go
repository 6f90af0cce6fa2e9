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

// withSamples takes the samples of logs in which all batches of an epoch have the fingerprint of its first.
func withSamples(surveys []Survey) []Survey {
	for i := range surveys {
		s := &surveys[i]
		s.Samples = SamplesToTake(surveys, s.Node)
		for _, c := range s.Copies {
			for j, sample := range s.Samples[c.Dir] {
				s.Samples[c.Dir][j].Fingerprint = c.Epochs[nodeCopy{Copy: c}.markOf(sample.Epoch)].First
			}
		}
	}
	return surveys
}

// sampled returns surveys whose metadata shows no fork. Node 1 has other batches than the rest from offset parting on.
func sampled(t *testing.T, img *metadata.Image, parting int64, copies ...nodeCopy) []Survey {
	t.Helper()
	fingerprint := func(node int32, offset int64) log.Fingerprint {
		if node == 1 && offset >= parting {
			return log.Fingerprint(100 + offset)
		}
		return log.Fingerprint(1 + offset)
	}
	for _, c := range copies {
		for i, m := range c.Epochs {
			c.Epochs[i].First = fingerprint(c.node, m.Start)
		}
	}
	surveys := surveysOf(t, []int32{1, 2, 3}, img, copies...)
	for _, s := range surveys {
		for _, samples := range s.Samples {
			for j := range samples {
				samples[j].Fingerprint = fingerprint(s.Node, samples[j].Offset)
			}
		}
	}
	return surveys
}

// A store has given out leader epoch 2 twice, and only the batches show it.
func TestBatchesShowARepeatedEpoch(t *testing.T) {
	const never = 1000
	for name, tt := range map[string]struct {
		first   nodeCopy
		parting int64
		end     int64 // of the other nodes, whose epoch 2 begins at offset 5
		want    string
	}{
		"a trim has taken its first batch": {logOf(1, 19, 2, 7), 5, 19, "[2 3] unclean, 1 loses 7-19 whole"},
		"the majority has less":            {logOf(1, 19, 2, 7), 5, 12, "[2 3] unclean, 1 loses 7-19 whole"},
		"the majority has more":            {logOf(1, 12, 2, 7), 5, 19, "[2 3] unclean, 1 loses 7-12 whole"},
		"they have one offset in common":   {logOf(1, 19, 2, 7), 5, 8, "[2 3] unclean, 1 loses 7-19 whole"},
		"a later epoch follows it":         {logOf(1, 19, 2, 7, 3, 12), 5, 12, "[2 3] unclean, 1 loses 7-19 whole"},
		"its first batch was sent to both": {logOf(1, 19, 1, 0, 2, 5), 6, 19, "[2 3] unclean, 1 loses 5-19 whole"},
		"the batches are the same":         {logOf(1, 19, 2, 7), never, 19, "[1 2 3], 2 deletes 7, 3 deletes 7"},
		"the others are only behind":       {logOf(1, 19, 2, 7), never, 12, "[1]"},
	} {
		t.Run(name, func(t *testing.T) {
			img := imageOf(t, onPlugin()...)
			surveys := sampled(t, img, tt.parting, tt.first, logOf(2, tt.end, 1, 0, 2, 5), logOf(3, tt.end, 1, 0, 2, 5))
			plan, err := NewPlan(Input{File: img, Surveys: surveys})
			must.NoError(t, err)
			if got := outcomeOf(plan, ordersID, "orders-0"); got != tt.want {
				t.Errorf("got %s, want %s", got, tt.want)
			}
		})
	}
}

// Node 1 has followed the others from offset 9 on, and has kept its own records in epoch 2.
func TestALaterEpochHidesNoRepeatedOne(t *testing.T) {
	img := imageOf(t, onPlugin()...)
	full := func(node int32) nodeCopy { return logOf(node, 19, 1, 0, 2, 5, 3, 9) }
	surveys := sampled(t, img, 1000, full(1), full(2), full(3))
	surveys[0].Copies[0].Epochs[1].First++
	if got, want := fateOf(t, Input{File: img, Surveys: surveys}), "[2 3] unclean, 1 loses 5-19 whole"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestARepeatedEpochWithoutAMajorityIsRefused(t *testing.T) {
	img := imageOf(t, onPlugin()...)
	_, err := NewPlan(Input{File: img, Surveys: sampled(t, img, 5, logOf(1, 19, 2, 7), logOf(2, 19, 1, 0, 2, 5))})
	if !errors.Is(err, ErrTwoHistories) {
		t.Errorf("got %v, want a refusal", err)
	}
}

// Node 1 has deleted all that the others have of epoch 2, and they have continued in epoch 3.
func TestAnEpochWithoutACommonBatch(t *testing.T) {
	img := imageOf(t, onPlugin()...)
	plan, err := NewPlan(Input{File: img, Surveys: sampled(t, img, 5, logOf(1, 19, 2, 13), logOf(2, 12, 2, 5, 3, 9), logOf(3, 12, 2, 5, 3, 9))})
	must.NoError(t, err)
	const want = "[2 3] unclean, 1 loses 13-19 [{orders-0 1 5 9}]"
	if got := fmt.Sprint(outcomeOf(plan, ordersID, "orders-0"), " ", plan.Report(2).Doubts); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// The kept log begins at offset 7, in the middle of the store's batch.
func TestABatchAroundTheStartShowsAnotherHistory(t *testing.T) {
	builder := record.NewBuilder()
	for range 4 {
		builder.Add(1000, nil, []byte("value"))
	}
	batch := record.Batch(builder.Bytes())
	batch.SetBaseOffset(5)
	batch.SetLeaderEpoch(2)
	same := log.FingerprintOf(batch)
	for first, want := range map[log.Fingerprint]bool{same: false, same + 1: true} {
		kept := settled{epochs: []log.EpochMark{{Epoch: 2, Start: 7, First: first}}, end: 19}
		if _, foreign := kept.judge(batch); foreign != want {
			t.Errorf("the batch is from another history: %t, want %t", foreign, want)
		}
	}
}

// All copies end at the same offset, and compaction has rewritten the batches that they compare.
func TestCompactedCopiesOfOneLength(t *testing.T) {
	const same, other, unreadable log.Fingerprint = 1, 2, 0
	onISR := orders(2, []int32{1, 2, 3}, 1, 2, 3)
	for name, tt := range map[string]struct {
		records  []metadata.Record
		first    int64 // the start of the last epoch
		residues []log.Fingerprint
		want     string
	}{
		"an idle topic":                     {onPlugin(), 5, []log.Fingerprint{same, same, same}, "[1 2 3]"},
		"one has other records":             {onPlugin(), 5, []log.Fingerprint{other, same, same}, "[2 3] unclean, 1 loses 5-12 whole"},
		"the epoch has a single record":     {onPlugin(), 11, []log.Fingerprint{other, same, same}, "[2 3] unclean, 1 loses 11-12 whole"},
		"other records on in-sync replicas": {onISR, 5, []log.Fingerprint{other, same, same}, "[2 3] unclean, 1 loses 5-12 whole"},
		"one against one":                   {onPlugin(), 5, []log.Fingerprint{other, same}, "refused"},
		"one is damaged":                    {onPlugin(), 5, []log.Fingerprint{unreadable, same, same}, "[2 3] unclean, 1 loses 5-12 whole"},
		"damage on in-sync replicas":        {onISR, 5, []log.Fingerprint{unreadable, same, same}, "[1 2 3]"},
	} {
		img := imageOf(t, tt.records...)
		var copies []nodeCopy
		for i := range tt.residues {
			copies = append(copies, logOf(int32(i+1), 12, 1, 0, 2, tt.first))
		}
		surveys := sampled(t, img, 1000, copies...)
		for i, residue := range tt.residues {
			surveys[i].Copies[0].Epochs[1].First = 0
			samples := surveys[i].Samples["orders-0"]
			for j, s := range samples {
				if s.Last {
					samples[j].Fingerprint, samples[j].Residue = 0, residue
				}
			}
		}
		got := "refused"
		if plan, err := NewPlan(Input{File: img, Surveys: surveys}); !errors.Is(err, ErrTwoHistories) {
			must.NoError(t, err)
			got = outcomeOf(plan, ordersID, "orders-0")
		}
		if got != tt.want {
			t.Errorf("%s: got %s, want %s", name, got, tt.want)
		}
	}
}
