//go:build integration

package attacks

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// A voter must restart before a dial times out, which the kit cannot postpone. Beside other jobs, Omni-Paxos may miss that
// in every attempt.
//
//test:long -runs=1 -width=4
//test:stress -runs=10 -width=4
//test:wide
func TestCorrectBackendsWithstandTheAttacks(t *testing.T) {
	for _, b := range []struct {
		name   string
		plugin func(*testing.T) []string
	}{
		{"etcd-raft", func(*testing.T) []string { return []string{"etcd-raft"} }},
		{"hashicorp-raft", func(*testing.T) []string { return []string{"hashicorp-raft"} }},
		{"scaffold", func(t *testing.T) []string { return []string{buildPlanted(t), "--", "none"} }},
		{"raft-rs", func(t *testing.T) []string { return []string{buildRust(t, "rust", "raft-rs")} }},
		{"omnipaxos", func(t *testing.T) []string { return []string{buildRust(t, "omnipaxos", "omnipaxos")} }},
	} {
		t.Run(b.name, func(t *testing.T) {
			args := append([]string{"--parallel", fmt.Sprint(*width)}, b.plugin(t)...)
			for run := 1; run <= *runs; run++ {
				for _, r := range attack(t, quorate, "36 ", args...) {
					if fixed := b.name == "omnipaxos" && r.NotRun == "the backend's members are fixed"; r.Status != "passed" && !fixed {
						t.Fatalf("run %d: %+v", run, r)
					}
				}
			}
		})
	}
}

// buildRust builds an example. CARGO_TARGET_DIR keeps the dependencies between runs.
func buildRust(t *testing.T, example, executable string) string {
	t.Helper()
	if _, err := exec.LookPath("cargo"); err != nil {
		t.Skipf("SKIPPED, and so not tested: %s (missing cargo)", executable)
	}
	target := cmp.Or(os.Getenv("CARGO_TARGET_DIR"), t.TempDir())
	manifest := filepath.Join("../../plugins/examples", example, "Cargo.toml")
	cargo := exec.CommandContext(t.Context(), "cargo", "build", "--release", "--locked", "--target-dir", target, "--manifest-path", manifest)
	if out, err := cargo.CombinedOutput(); err != nil {
		t.Fatalf("build %s: %v\n%s", executable, err, out)
	}
	return filepath.Join(target, "release", executable)
}
