//go:build integration

package compare

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/cmd/quorate/compare"
	"github.com/quorate/quorate/test/executable"
	"github.com/quorate/quorate/test/must"
)

var binary string

func TestMain(m *testing.M) { executable.Main(&binary, m.Run) }

// plant builds a plugin with a fault.
func plant(t *testing.T, fault string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), fault+"-raft")
	if out, err := exec.Command("go", "build", "-ldflags", "-w -X main.fault="+fault, "-o", path, "./planted").CombinedOutput(); err != nil {
		t.Fatalf("build the plugin: %v\n%s", err, out)
	}
	return path
}

// A backend that adds 2 ms to every commit and one that loses a change are both found, by name.
//
//test:stress
//test:alone
func TestPlantedFaults(t *testing.T) {
	result := filepath.Join(t.TempDir(), "result.json")
	out, err := exec.Command(binary, "compare", "solo-free-etcd", "etcd-raft").CombinedOutput()
	if err == nil || !strings.Contains(string(out), "solo-free-etcd is neither a built-in backend nor a plugin") {
		t.Errorf("an unknown backend: %v\n%s", err, out)
	}
	all, err := exec.Command(binary, "compare", "etcd-raft", plant(t, "slow"), plant(t, "lossy"), "--rounds", "7", "--only", "commits", "-o", "json").Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); !ok || exit.ExitCode() != 1 {
		t.Fatalf("with a lossy backend: got %v, want exit code 1", err)
	}
	if err := os.WriteFile(result, all, 0o600); err != nil {
		t.Fatal(err)
	}
	shown, err := exec.Command(binary, "compare", "show", result).CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, shown)
	}
	for _, want := range []string{"lossy-raft cannot be trusted: ", "For the metadata, choose etcd-raft for faster commits"} {
		if !strings.Contains(string(shown), want) {
			t.Errorf("the answer does not say %q:\n%s", want, shown)
		}
	}
}

// A backend whose commits take 20 % longer is called worse, with an interval that contains that share.
//
//test:stress
//test:alone
func TestPlantedSlowdown(t *testing.T) {
	out, err := exec.CommandContext(t.Context(), binary, "compare", plant(t, "late"), plant(t, "later"), "--only", "commits", "--rounds", "6").Output()
	must.NoError(t, err)
	t.Logf("%s", out)
	found := regexp.MustCompile(`(?m)^metadata commit latency .*, worse\n.* % \((.+) to (.+)\)$`).FindSubmatch(out)
	if found == nil {
		t.Fatal("the answer does not call the commits slower")
	}
	var low, high float64
	_, err = fmt.Sscan(string(found[1])+" "+string(found[2]), &low, &high)
	must.NoError(t, err)
	if low > 20 || high < 20 {
		t.Errorf("the interval from %v to %v %% does not contain 20 %%", low, high)
	}
}

// Records are measured on a built-in backend, on a plugin and on in-sync replicas. A backend that cannot carry topics
// gets a sentence. The run reports its progress, takes the user's workload, and warns that one round is too few.
//
//test:long
func TestRecords(t *testing.T) {
	var stdout, stderr bytes.Buffer
	cmd := exec.CommandContext(t.Context(), binary, "compare", "hashicorp-raft", plant(t, "slow"), plant(t, "single"), "--only", "records", "--rounds", "1", "-o", "json",
		"--record-size", "20KiB", "--rate", "100,200", "--partitions", "3")
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); err != nil {
		t.Fatalf("%v\n%s", err, &stderr)
	}
	if !strings.HasPrefix(stderr.String(), "warning: this run has 1 round, too few") || !strings.Contains(stderr.String(), ": records on isr\n") {
		t.Errorf("want a warning and then the progress, got:\n%s", &stderr)
	}
	var r compare.Result
	must.NoError(t, json.Unmarshal(stdout.Bytes(), &r))
	if len(r.Contenders) != 3 || len(r.Fallbacks)+len(r.Omissions) > 0 {
		t.Fatalf("got %d contenders, fallbacks %v and omissions %v", len(r.Contenders), r.Fallbacks, r.Omissions)
	}
	value := func(contender int, key string) float64 {
		if at := slices.IndexFunc(r.Samples, func(s compare.Sample) bool { return s.Contender == contender && s.Measure == key }); at >= 0 {
			return r.Samples[at].Value
		}
		return 0
	}
	for _, m := range compare.Measures {
		if m.Topic == compare.Questions["records"] && (value(0, m.Key) == 0 || value(1, m.Key) == 0 || value(0, "isr/"+m.Key) == 0 || value(2, m.Key) != 0) {
			t.Errorf("%s: want a value for every column except single-raft's; warnings: %q", m.Key, r.Warnings)
		}
	}
	if value(1, "load_100_p50") != value(1, "records_p50") || value(0, "isr/load_200_p99") == 0 {
		t.Error("want the latency at both rates, and that of the first among the figures for records")
	}
	// Three disks hold each record, so this shows that the records had the size.
	if want, written := (compare.Workload{RecordBytes: 20 << 10, Rate: 100, Rates: []int{100, 200}, Partitions: 3}), value(0, "isr/written_record"); !reflect.DeepEqual(r.Workload, want) || written < 40 {
		t.Errorf("got the workload %+v and %v KB written per record, want %+v", r.Workload, written, want)
	}
	// In-sync replicas wait for the follower on any machine, so these show that the faults took effect.
	if slow, frozen := value(0, "isr/records_slow"), value(0, "isr/records_freeze"); slow < 0.15 || frozen < 1 {
		t.Errorf("in-sync replicas waited %v s for a slow disk and %v s for a frozen follower", slow, frozen)
	}
	var table strings.Builder
	must.NoError(t, r.PrintTable(&table))
	if !strings.Contains(table.String(), "Note: single-raft has no figures for records: ") {
		t.Errorf("no sentence about single-raft:\n%s", &table)
	}
}

// An answer may call equal backends different in one run out of twenty. At that rate, more than three of twenty runs
// are wrong less than twice in a hundred. The first run is the default one.
//
//test:stress
//test:alone
func TestBackendAgainstItself(t *testing.T) {
	const runs, allowed = 20, 3
	// A row has its name, the first backend's value, and then the second's.
	const row = `(?m)^\S+( \S+)*  +\S+( \S+)*  +\S+( \S+)*`
	rows, decided := regexp.MustCompile(row), regexp.MustCompile(row+`, (better|worse)`)
	wrong := 0
	for run := range runs {
		args := []string{"compare", "etcd-raft", "etcd-raft"}
		if run > 0 {
			args = append(args, "--only", "commits", "--rounds", "5")
		}
		out, err := exec.CommandContext(t.Context(), binary, args...).CombinedOutput()
		lines, _, _ := bytes.Cut(out, []byte("\nDetails\n"))
		if err != nil || !rows.Match(lines) {
			t.Fatalf("got %v, want an answer:\n%s", err, out)
		}
		if decided.Match(lines) {
			wrong++
			t.Logf("%s", out)
		}
	}
	if wrong > allowed {
		t.Errorf("%d of %d runs found the backend different from itself", wrong, runs)
	}
}

// One round of the full run takes every measurement, even for an in-process backend. Ctrl-C in the
// second round keeps the first, and leaves no file.
//
//test:long
func TestFullRunInterrupted(t *testing.T) {
	dir := t.TempDir()
	var stdout, stderr bytes.Buffer
	cmd := exec.CommandContext(t.Context(), binary, "compare", "etcd-raft", "hashicorp-raft:inprocess", "--full", "-o", "json")
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), "TMPDIR="+dir), &stdout, &stderr
	must.NoError(t, cmd.Start())
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Minute)
	defer cancel()
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	must.NoError(t, lab.Await(ctx, "the second round", func(context.Context) (bool, string) {
		turns, err := filepath.Glob(filepath.Join(dir, "*", "1-*"))
		return len(turns) > 0 || len(ended) > 0, fmt.Sprint(err)
	}))
	if err := errors.Join(cmd.Process.Signal(os.Interrupt), <-ended); err != nil {
		t.Fatalf("%v\n%s", err, &stderr)
	}
	var r compare.Result
	must.NoError(t, json.Unmarshal(stdout.Bytes(), &r))
	if !r.Interrupted || r.Rounds != 1 || len(r.Faults) > 0 {
		t.Errorf("interrupted: %t, rounds: %d, faults: %v", r.Interrupted, r.Rounds, r.Faults)
	}
	perProcess := regexp.MustCompile(`_broker|_backend|_plugin|cpu_gb|written|^records_|_record$|^partial_|^half_`)
	for c, contender := range r.Contenders {
		for _, m := range compare.Measures {
			measured := slices.ContainsFunc(r.Samples, func(s compare.Sample) bool { return s.Contender == c && s.Measure == m.Key })
			if want := !contender.InProcess || !perProcess.MatchString(m.Key); measured != want {
				t.Fatalf("%s: %s measured = %t, want %t; warnings: %q", contender.Label, m.Key, measured, want, r.Warnings)
			}
		}
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
}
