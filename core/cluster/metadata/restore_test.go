package metadata_test

import (
	"log/slog"
	"maps"
	"math"
	"testing"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
)

func imageOf(t *testing.T, records ...metadata.Record) *metadata.Image {
	t.Helper()
	d := metadata.NewDelta(metadata.Empty())
	if err := d.ReplayAll(records); err != nil {
		t.Fatal(err)
	}
	return d.Image(7, 2, consensus.Gate{Term: 2, Sequence: 3})
}

// Only leader epochs, broker epochs and producer ids change, and none of them decreases.
func TestAheadOfLogs(t *testing.T) {
	const seconds = 7*365*24*3600 + 2*24*3600 // from 2020, with its two leap days
	now := time.Date(2027, time.January, 1, 0, 0, 0, 0, time.UTC)
	far := func(leaderEpoch int32, producerID, brokerEpoch int64) []metadata.Record {
		id := metadata.UUID{7}
		return []metadata.Record{
			metadata.TopicRecord{Name: "orders", ID: id},
			metadata.PartitionRecord{TopicID: id, Replicas: []int32{1}, ISR: []int32{1}, Leader: 1, LeaderEpoch: leaderEpoch, PartitionEpoch: 9},
			metadata.ProducerIDsRecord{BrokerID: -1, BrokerEpoch: -1, NextProducerID: producerID},
			metadata.BrokerEpochRecord{Next: brokerEpoch},
		}
	}
	tests := []struct {
		name string
		old  []metadata.Record
		now  time.Time
		want map[string]string // the fields that change
	}{{
		name: "numbers of a cluster that was never restored",
		old:  far(5, 3000, 4), now: now,
		want: map[string]string{"leader epoch": "220924800", "next": "1798761600000000", "next broker epoch": "1798761600000000"},
	}, {
		name: "the same a second later",
		old:  far(5, 3000, 4), now: now.Add(time.Second),
		want: map[string]string{"leader epoch": "220924801", "next": "1798761601000000", "next broker epoch": "1798761601000000"},
	}, {
		name: "numbers that are ahead of the clock",
		old:  far(seconds+1, now.UnixMicro()+1, now.UnixMicro()+1), now: now,
		want: map[string]string{},
	}}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			old := imageOf(t, tt.old...)
			img, err := old.AheadOfLogs(tt.now)
			if err != nil {
				t.Fatal(err)
			}
			got := map[string]string{}
			for _, d := range metadata.Diff(old, img) {
				got[d.Field] = *d.B
			}
			if !maps.Equal(got, tt.want) {
				t.Errorf("got %v, want %v", got, tt.want)
			}
			if !old.SameRecords(imageOf(t, tt.old...)) {
				t.Error("the image itself was changed")
			}
		})
	}
	for _, wrong := range []time.Time{time.Unix(0, 0), now.AddDate(100, 0, 0)} {
		if _, err := imageOf(t).AheadOfLogs(wrong); err == nil {
			t.Errorf("the implausible time %s was accepted", wrong)
		}
	}
}

// Nodes that import the same export have different clocks. All of them get the leader's numbers.
func TestImportWithClockSkew(t *testing.T) {
	ctx := exportTestContext(t)
	log := slog.New(slog.DiscardHandler)
	exported := imageOf(t, someRecords()...)
	to := logWith(ctx, t, 1)
	now := time.Date(2027, time.January, 1, 0, 0, 0, 0, time.UTC)
	first, err := exported.AheadOfLogs(now)
	if err != nil {
		t.Fatal(err)
	}
	for _, clock := range []time.Duration{0, time.Minute, -time.Minute} {
		img, err := exported.AheadOfLogs(now.Add(clock))
		if err != nil {
			t.Fatal(err)
		}
		arrived, err := metadata.Import(ctx, to, consensus.Metadata, img, log)
		if err != nil {
			t.Fatal(err)
		}
		if d := metadata.Diff(arrived, first); len(d) > 0 {
			t.Errorf("clock skew %s: got differences %+v, want none", clock, d)
		}
	}
}

func TestClockMustFitInALeaderEpoch(t *testing.T) {
	origin := time.Date(2020, time.January, 1, 0, 0, 0, 0, time.UTC).Unix()
	for seconds, valid := range map[int64]bool{-1: false, 0: true, math.MaxInt32: true, math.MaxInt32 + 1: false} {
		if _, err := imageOf(t).AheadOfLogs(time.Unix(origin+seconds, 0)); (err == nil) != valid {
			t.Errorf("%d s after 2020: got %v, want valid = %v", seconds, err, valid)
		}
	}
}
