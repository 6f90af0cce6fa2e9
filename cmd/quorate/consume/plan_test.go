package consume

import (
	"io"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/core/adminclient"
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
		if got, err := parseOffset(bad); cli.ExitCode(err, io.Discard) != cli.ExitUsage {
			t.Errorf("%q: got %+v, %v, want a usage error", bad, got, err)
		}
	}
}

func TestPlan(t *testing.T) {
	id := adminclient.PartitionID{Topic: "a", Partition: 0}
	listed := func(offset int64) kadm.ListedOffsets { return kadm.ListedOffsets{"a": {0: {Offset: offset}}} }
	log := adminclient.LogRanges{Starts: listed(5), Ends: listed(20)}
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
		{"committed", planner{ranges: log, committed: map[adminclient.PartitionID]int64{id: 7}, at: position{fromEnd: true}}, span{7, 20}, ""},
		{"committed before the start", planner{ranges: log, committed: map[adminclient.PartitionID]int64{id: 2}}, span{5, 20}, ""},
		{"committed after the end", planner{ranges: log, committed: map[adminclient.PartitionID]int64{id: 21}}, span{5, 20}, ""},
		{"no offset", planner{ranges: adminclient.LogRanges{Starts: listed(5)}}, span{}, "a-0: no broker returned its offsets"},
		{"no leader", planner{ranges: adminclient.LogRanges{Starts: listed(5), Ends: noLeader}}, span{}, "a-0: "},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			spans, err := tt.planner.spans([]adminclient.PartitionID{id})
			if (err != nil) != (tt.wantErr != "") || err != nil && !strings.HasPrefix(err.Error(), tt.wantErr) || spans[id] != tt.want {
				t.Errorf("got %v, %v, want %v, %q", spans[id], err, tt.want, tt.wantErr)
			}
		})
	}
}

func TestOverriddenOffsetsAreCounted(t *testing.T) {
	read := adminclient.PartitionID{Topic: "known"}
	p := planner{committed: map[adminclient.PartitionID]int64{read: 3}, selected: []adminclient.PartitionID{read, {Topic: "known", Partition: 1}, {Topic: "new"}}}
	for at, want := range map[position]int{{}: 0, {fromEnd: true}: 1} {
		if p.at = at; p.overridden() != want {
			t.Errorf("at %+v: got %d, want %d", at, p.overridden(), want)
		}
	}
}
