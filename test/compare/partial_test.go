//go:build integration

package compare

import (
	"bytes"
	"encoding/json"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/compare"
	"github.com/quorate/quorate/test/must"
)

// tryPartial runs one round of the partial network failures.
func tryPartial(t *testing.T, exitCode int, backends ...string) (r *compare.Result, table string) {
	t.Helper()
	var stdout, stderr bytes.Buffer
	cmd := exec.CommandContext(t.Context(), binary, append([]string{"compare", "--only", "partial", "--rounds", "1", "-o", "json"}, backends...)...)
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); cmd.ProcessState.ExitCode() != exitCode {
		t.Fatalf("got %v, want exit code %d\n%s%s", err, exitCode, &stdout, &stderr)
	}
	must.NoError(t, json.Unmarshal(stdout.Bytes(), &r))
	var shown strings.Builder
	must.NoError(t, r.PrintTable(&shown))
	t.Log(&shown)
	return r, shown.String()
}

// What Raft does in each scenario follows from the algorithm, so it shows which links were cut.
//
//test:long
func TestPartialFailures(t *testing.T) {
	const raft, stuck = 0, 1
	r, table := tryPartial(t, 0, "etcd-raft", plant(t, "stuck"), plant(t, "single"))
	sample := func(contender int, figure string) compare.Sample {
		at := slices.IndexFunc(r.Samples, func(s compare.Sample) bool { return s.Contender == contender && s.Measure == "partial_"+figure })
		if at < 0 {
			t.Fatalf("%s has no value for %s", r.Contenders[contender].Label, figure)
		}
		return r.Samples[at]
	}
	for claim, holds := range map[string]bool{
		"in a quorum loss the old leader loses its majority": sample(raft, "quorum_leaders").Value > 0,
		"in a quorum loss the hub keeps its majority":        !sample(raft, "quorum_wait").Never,
		// Any other working link would give a replica with a complete log a majority, or update the hub's log.
		"a constrained election has no winner":     sample(raft, "constrained_wait").Never && sample(raft, "constrained_leaders").Value == 0,
		"a constrained election commits nothing":   sample(raft, "constrained_share").Value == 0,
		"healing restores the links":               !sample(raft, "constrained_heal").Never && !sample(raft, "quorum_heal").Never,
		"in a chain the leader keeps its majority": !sample(raft, "chain_wait").Never,
		"a leader without commits counts as stuck": sample(stuck, "quorum_wait").Never && sample(stuck, "quorum_heal").Never,
	} {
		if !holds {
			t.Errorf("it is not true that %s", claim)
		}
	}
	for _, want := range []string{"stuck-raft did not always recover: see", "not measured for single-raft: it needs 5 members", "no committed entry was lost"} {
		if !strings.Contains(table, want) {
			t.Errorf("the table does not say %q", want)
		}
	}
}

//test:long
func TestDataChangedInPartialFailure(t *testing.T) {
	_, table := tryPartial(t, 1, "etcd-raft:inprocess", plant(t, "garbling"))
	for _, want := range []string{"garbling-raft cannot be trusted: ", " with other data", "not measured for etcd-raft:inprocess: "} {
		if !strings.Contains(table, want) {
			t.Errorf("the table does not say %q", want)
		}
	}
}

// Every mechanism resumes writes while each fault lasts, and loses nothing.
//
//test:long
func TestHalfBrokenNodes(t *testing.T) {
	out, err := exec.CommandContext(t.Context(), binary, "compare", "etcd-raft", "hashicorp-raft", "--only", "half-broken", "--rounds", "1", "-o", "json").Output()
	must.NoError(t, err)
	var r compare.Result
	must.NoError(t, json.Unmarshal(out, &r))
	var table strings.Builder
	must.NoError(t, r.PrintTable(&table))
	t.Log(&table)
	if len(r.Samples) != 3*4 || len(r.Omissions) > 0 {
		t.Errorf("got %d samples, want four faults on three mechanisms; omissions: %v", len(r.Samples), r.Omissions)
	}
	for _, s := range r.Samples {
		// In-sync replicas wait for a timer on any machine, which shows that the fault took effect.
		if s.Never || strings.HasPrefix(s.Measure, "isr/") && s.Value < 1 {
			t.Errorf("%s on %s: %+v", s.Measure, r.Contenders[s.Contender].Label, s)
		}
	}
}
