//go:build integration

package compare

import (
	"encoding/json"
	"os/exec"
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/compare"
	"github.com/quorate/quorate/test/must"
)

// No write is committed in less than a round trip to the replicas that it needs, unless traffic escapes the delay.
//
//test:long
func TestDistanceDelaysAllReplication(t *testing.T) {
	const flags = "--rtt 20ms --far 60ms --only records,commits --rounds 1"
	out, err := exec.CommandContext(t.Context(), binary, strings.Fields("compare etcd-raft hashicorp-raft:inprocess -o json "+flags)...).Output()
	must.NoError(t, err)
	var r compare.Result
	must.NoError(t, json.Unmarshal(out, &r))
	least, seen := map[string]float64{"commit_p50": 19, "records_p50": 19, "isr/records_p50": 59}, 0
	for _, s := range r.Samples {
		if want, ok := least[s.Measure]; ok {
			seen++
			if s.Value < want {
				t.Errorf("%s of contender %d is %v ms, want at least %v ms", s.Measure, s.Contender, s.Value, want)
			}
		}
	}
	var table strings.Builder
	must.NoError(t, r.PrintTable(&table))
	t.Log(&table)
	if seen != 4 || !strings.HasSuffix(r.Command, flags) || !strings.Contains(table.String(), "median, in round trips of 60ms") {
		t.Errorf("got %d latencies from %q; want 4, the flags, and round trips in the table", seen, r.Command)
	}
}
