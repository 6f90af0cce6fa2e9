package tiering

import (
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/test/must"
)

// writeEpochs appends a record for each digit, in that leader epoch.
func (r *rig) writeEpochs(digits string) {
	for _, d := range digits {
		_, err := r.log.AppendAsLeader(d-'0', batchFor('.', nil, time.Now().UnixMilli(), 0), log.AppendOptions{})
		must.NoError(r.t, err)
	}
}

// pointerOf returns a pointer with a record for each digit, in that leader epoch.
func pointerOf(digits string) *metadata.Tier {
	p := &metadata.Tier{End: int64(len(digits))}
	for i, d := range digits {
		if i == 0 || digits[i] != digits[i-1] {
			p.Epochs = append(p.Epochs, metadata.TierEpoch{Epoch: d - '0', Start: int64(i)})
		}
	}
	return p
}

// A leader discards a log that does not continue the chunks, and sets aside only what is not confirmed.
func TestLogAgainstTheChunks(t *testing.T) {
	for name, tt := range map[string]struct {
		local, tiered string
		localStart    int64
		continues     bool
		confirmed     int64
	}{
		"equal":                            {"0011", "0011", 0, true, 4},
		"longer":                           {"001122", "0011", 0, true, 4},
		"shorter":                          {"001", "0011", 0, false, 3},
		"the log missed a leader":          {"0000", "0001", 0, false, 3},
		"the chunks missed a leader":       {"0011", "0000", 0, false, 2},
		"one shared offset, which differs": {"0022", "0011", 3, false, 3},
		"no overlap, the same epoch":       {"001111", "0011", 4, true, 4},
		"no overlap, an earlier epoch":     {"000000", "0011", 4, false, 4},
		"empty at the tiered end":          {"0000", "0011", 4, true, 4},
	} {
		run(t, name, func(r *rig) {
			r.writeEpochs(tt.local)
			must.NoError(r.t, r.log.SetStart(tt.localStart))
			p := pointerOf(tt.tiered)
			if continues, confirmed := Continues(r.log, p), Confirmed(r.log, p); continues != tt.continues || confirmed != tt.confirmed {
				r.t.Errorf("got %t and offset %d, want %t and %d", continues, confirmed, tt.continues, tt.confirmed)
			}
		})
	}
}

// Followers truncate by this answer.
func TestEndOfATieredEpoch(t *testing.T) {
	for name, tt := range map[string]struct {
		epoch, largest int32
		end            int64
	}{
		"before the first":    {0, 0, 0},
		"the first":           {1, 1, 2},
		"one without records": {2, 1, 2},
		"the last":            {3, 3, 4},
	} {
		if largest, end := EndOfEpoch(pointerOf("1133"), tt.epoch); largest != tt.largest || end != tt.end {
			t.Errorf("%s: got epoch %d up to %d, want %d up to %d", name, largest, end, tt.largest, tt.end)
		}
	}
}

func TestDeletionKeepsTheEpochBeforeTheStart(t *testing.T) {
	for name, tt := range map[string]struct {
		local string
		start int64
		want  []metadata.TierEpoch
	}{
		"at a new epoch":    {"", 2, pointerOf("0011").Epochs},
		"within an epoch":   {"", 3, []metadata.TierEpoch{{Epoch: 1, Start: 2}}},
		"all chunks":        {"", 4, []metadata.TierEpoch{{Epoch: 1, Start: 3}}},
		"beyond the chunks": {"0011233", 5, []metadata.TierEpoch{{Epoch: 2, Start: 4}}},
		"beyond both tiers": {"", 5, nil},
	} {
		run(t, name, func(r *rig) {
			r.writeEpochs(tt.local)
			if got := withStart(*pointerOf("0011"), tt.start, r.log); got.Start != tt.start || !slices.Equal(got.Epochs, tt.want) {
				r.t.Errorf("got %+v, want the epochs %v", got, tt.want)
			}
		})
	}
}
