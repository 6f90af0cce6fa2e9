package main

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/quorate/cli"
)

func TestParseOffset(t *testing.T) {
	tests := []struct {
		text string
		want position
		// start offset in a partition with offsets from 10 up to 20
		begins int64
	}{
		{"start", position{}, 10},
		{"beginning", position{}, 10},
		{"earliest", position{}, 10},
		{"end", position{fromEnd: true}, 20},
		{"latest", position{fromEnd: true}, 20},
		{"0", position{}, 10},
		{"9", position{n: 9}, 10},
		{"10", position{n: 10}, 10},
		{"15", position{n: 15}, 15},
		{"20", position{n: 20}, 20},
		{"999", position{n: 999}, 20},
		{"010", position{n: 10}, 10},
		{"-0", position{fromEnd: true}, 20},
		{"-1", position{fromEnd: true, n: 1}, 19},
		{"-10", position{fromEnd: true, n: 10}, 10},
		{"-11", position{fromEnd: true, n: 11}, 10},
	}
	for _, tt := range tests {
		t.Run(tt.text, func(t *testing.T) {
			got, err := parseOffset(tt.text)
			if err != nil || got != tt.want {
				t.Fatalf("got %+v, %v, want %+v", got, err, tt.want)
			}
			if begins := got.in(10, 20); begins != tt.begins {
				t.Errorf("begins at %d, want %d", begins, tt.begins)
			}
		})
	}
	for _, bad := range []string{"", "yesterday", "1.5", "--1", "99999999999999999999"} {
		if got, err := parseOffset(bad); cli.ExitCode(err, discard{}) != cli.ExitUsage {
			t.Errorf("%q: got %+v, %v, want a usage error", bad, got, err)
		}
	}
}

type discard struct{}

func (discard) Write(p []byte) (int, error) { return len(p), nil }

func TestDrain(t *testing.T) {
	d := newDrain(nil, readUncommitted, "", nil, map[partitionID]span{{"a", 0}: {0, 2}, {"a", 1}: {0, 1}, {"a", 2}: {0, 5}, {"b", 0}: {3, 3}})
	steps := []struct {
		topic     string
		partition int32
		offset    int64
		before    bool // the record is before the end
		done      bool // nothing remains afterwards
	}{
		{"a", 0, 0, true, false},
		{"a", 1, 0, true, false},
		{"a", 1, 1, false, false}, // arrived after the end offset was fetched
		{"a", 1, 0, true, false},  // again, after a rebalance
		{"a", 2, 7, false, false}, // compaction and transactions leave gaps
		{"a", 0, 1, true, true},
		{"c", 0, 0, false, true},
	}
	for _, s := range steps {
		if got := d.read(&kgo.Record{Topic: s.topic, Partition: s.partition, Offset: s.offset}); got != s.before {
			t.Errorf("%s-%d offset %d: before the end %v, want %v", s.topic, s.partition, s.offset, got, s.before)
		}
		if got := d.done(); got != s.done {
			t.Errorf("after %s-%d offset %d: done %v, want %v", s.topic, s.partition, s.offset, got, s.done)
		}
	}
}

func TestPlan(t *testing.T) {
	id := partitionID{"a", 0}
	listed := func(offset int64) kadm.ListedOffsets { return kadm.ListedOffsets{"a": {0: {Offset: offset}}} }
	log := logRanges{listed(5), listed(20)}
	noLeader := kadm.ListedOffsets{"a": {0: {Err: kerr.LeaderNotAvailable}}}
	tests := []struct {
		name    string
		planner planner
		want    span
		wantErr string
	}{
		{"from the start", planner{ranges: log}, span{5, 20}, ""},
		{"from the end", planner{ranges: log, at: position{fromEnd: true}}, span{20, 20}, ""},
		{"beyond the end", planner{ranges: log, at: position{n: 99}}, span{20, 20}, ""},
		{"before an open transaction", planner{ranges: log, stable: listed(10), at: position{true, 2}}, span{8, 10}, ""},
		{"within an open transaction", planner{ranges: log, stable: listed(10), at: position{n: 12}}, span{12, 10}, ""},
		{"committed", planner{ranges: log, committed: map[partitionID]int64{id: 7}, at: position{fromEnd: true}}, span{7, 20}, ""},
		{"committed before the start", planner{ranges: log, committed: map[partitionID]int64{id: 2}}, span{5, 20}, ""},
		{"committed after the end", planner{ranges: log, committed: map[partitionID]int64{id: 21}}, span{5, 20}, ""},
		{"no offset", planner{ranges: logRanges{starts: listed(5)}}, span{}, "a-0: no broker returned its offsets"},
		{"no leader", planner{ranges: logRanges{listed(5), noLeader}}, span{}, "a-0: "},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			spans, err := tt.planner.spans([]partitionID{id})
			if (err != nil) != (tt.wantErr != "") || err != nil && !strings.HasPrefix(err.Error(), tt.wantErr) || spans[id] != tt.want {
				t.Errorf("got %v, %v, want %v, %q", spans[id], err, tt.want, tt.wantErr)
			}
		})
	}
}
