package conformance

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/consensus"
)

// sampleReport has one result of every kind.
func sampleReport() *Report {
	began := time.Date(2026, 11, 23, 12, 0, 0, 0, time.UTC)
	return &Report{
		Backend: "my-raft", Version: "0.3 <beta>", Contract: "1.0", Front: "binary", SHA256: strings.Repeat("ab", 32), Level: 3, Quick: true, Seed: 7,
		Capabilities: []consensus.Capability{consensus.CapMultiGroup, consensus.CapTLSReload, consensus.CapJointConsensus},
		Members:      3, Limits: consensus.Limits{MaxMembers: 3, MaxGroups: 16, MaxProposalBytes: 4 << 20}, Started: began, Finished: began.Add(90 * time.Second),
		Results: []Result{
			{Case: Case{Number: 4, Name: "sizes", Level: 1, Nodes: 1, Rules: []string{"P7", "P3"}}, Duration: 1500 * time.Millisecond, Carried: Carried{Members: 1, Groups: 1, ProposalBytes: 4<<20 - 64}},
			{
				Case: Case{Number: 28, Name: "performance card, one replica", Level: 1, Nodes: 1, Rules: []string{"P3"}}, Duration: time.Second,
				Figures: map[string]float64{"commit_p99_ms": 3.25, "commit_p50_ms": 1},
			},
			{Case: Case{Number: 9, Name: "elections", Level: 2, Nodes: 3, Rules: []string{"T1", "T2", "T5"}}, Duration: 4 * time.Second, Times: []Timed{{"T5", "stepping down", 0.31, 0.4}}},
			{Case: Case{Number: 26, Name: "an upgrade in place", Level: 1, Nodes: 1, Rules: []string{"V5", "P3"}}, Skipped: "no earlier version was given"},
		},
		TopicResults: []Result{{Case: topicCases[0], Duration: 2 * time.Second}},
	}
}

// failedReport is sampleReport with a rule broken twice.
func failedReport() *Report {
	r := sampleReport()
	r.Results[2].Findings = []Finding{{Rule: "T2", What: `replicas 1 & 2 both lead in term "3" <again>`}, {Rule: "kit", What: "a panic\nof two lines"}}
	r.Results[2].LastWords = []string{"replica 2: WARN no quorum term=3"}
	r.Results[2].Timeline = []Event{{0.25, "replica 1 is killed"}, {1.5, "T2 is broken"}}
	r.Results[2].Repeat = "quorate plugin verify ./my-raft --seed 7 --only '09 elections'"
	r.TopicResults[0].Findings = []Finding{{Rule: "G1", What: "group 2: no leader was ready for 30s"}}
	return r
}

func TestCertificateOf(t *testing.T) {
	tests := []struct {
		name    string
		change  func(*Report)
		level   int
		notRun  int
		wantErr string
	}{
		{name: "passed", change: func(*Report) {}, level: 3, notRun: 1},
		{name: "a single-node backend", change: func(r *Report) {
			r.Members = 1
			r.Results[2].Skipped = "it needs 3 replicas"
		}, level: 1, notRun: 1},
		{name: "a case failed", change: func(r *Report) { *r = *failedReport() }, wantErr: "not every case passed"},
		{name: "a selection", change: func(r *Report) { r.Partial = true }, wantErr: "not every case of the level was run"},
		{name: "nothing was run", change: func(r *Report) { r.Results = r.Results[3:] }, wantErr: "not every case passed"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			r := sampleReport()
			tt.change(r)
			c, err := r.Certificate()
			if tt.wantErr != "" {
				if err == nil || !strings.Contains(err.Error(), tt.wantErr) {
					t.Fatalf("got %v, want %q", err, tt.wantErr)
				}
				return
			}
			if err != nil || c.Level != tt.level || len(c.NotRun) != tt.notRun || c.Date != "2026-11-23T12:01:30Z" || c.Seed != 7 {
				t.Errorf("got %+v, %v; want level %d and %d that were not run", c, err, tt.level, tt.notRun)
			}
			if got := strings.Join(c.NotOffered, " "); got != "leader-transfer learners" {
				t.Errorf("the certificate lists %q as not offered, want leader-transfer and learners", got)
			}
		})
	}
}

// A report does not claim durability unless a case could observe it.
func TestDurabilityNotJudged(t *testing.T) {
	const why = "syncs cannot be held back here: EPERM"
	killed := Result{Case: durabilityCases[1]} // it tests S1 with a kill, which the page cache survives
	seen, unseen := Result{Case: diskCases[0]}, Result{Case: diskCases[0], Skipped: why}
	for _, tt := range []struct {
		name    string
		results []Result
		verdict string
	}{
		{"seen", []Result{killed, seen}, "ok, 2 cases"},
		{"the machine does not allow it", []Result{killed, unseen}, "not judged: " + why},
		{"not asked for", []Result{killed}, "not judged: only the cases numbered 29 check whether data is on disk, and none of them was selected"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r := sampleReport()
			r.Results = tt.results
			for _, rule := range r.Rules() {
				if rule.Rule == "S1" && (rule.Verdict() != tt.verdict || rule.Judged > 0 != (tt.name == "seen")) {
					t.Errorf("got %q, judged %d times, want %q", rule.Verdict(), rule.Judged, tt.verdict)
				}
			}
			c, err := r.Certificate()
			if err != nil || c.Durable() != (tt.name == "seen") || !c.Durable() && c.Durability != tt.verdict {
				t.Errorf("the certificate says %q, %v", c.Durability, err)
			}
			for name, write := range map[string]func(io.Writer) error{"json": r.WriteJSON, "junit": r.WriteJUnit, "html": r.WriteHTML} {
				var out strings.Builder
				reason, _ := strings.CutPrefix(tt.verdict, "not judged: ")
				if err := write(&out); err != nil || !c.Durable() && !strings.Contains(out.String(), reason) {
					t.Errorf("%s does not say that S1 is not judged: %v\n%s", name, err, out.String())
				}
			}
		})
	}
}

// A certificate from a kit without durability checks is readable, and does not cover durability.
func TestEarlierCertificate(t *testing.T) {
	path := filepath.Join(t.TempDir(), "certificate")
	sum := strings.Repeat("ab", 32)
	old := `{"backend": "my-raft", "version": "1", "sha256": "` + sum + `", "contract": "1.0", "level": 3, "quick": false, "seed": 7, "date": "2026-11-23T12:01:30Z"}`
	if err := os.WriteFile(path, []byte(old), 0o600); err != nil {
		t.Fatal(err)
	}
	if c, err := ReadCertificate(path, "my-raft", sum); err != nil || c.Grade() != "3" || c.Durable() {
		t.Errorf("got %+v, %v; want level 3 without durability", c, err)
	}
}

func TestReadCertificate(t *testing.T) {
	want, err := sampleReport().Certificate()
	if err != nil {
		t.Fatal(err)
	}
	path := CertificatePath(filepath.Join(t.TempDir(), "my-raft-bin"), "my-raft")
	if _, err := ReadCertificate(path, "my-raft", want.SHA256); !errors.Is(err, ErrNoCertificate) {
		t.Errorf("without a file: %v", err)
	}
	for range 2 { // a certificate replaces an older one
		if err := want.Write(path); err != nil {
			t.Fatal(err)
		}
	}
	if left, err := filepath.Glob(filepath.Join(filepath.Dir(path), "*.tmp")); err != nil || len(left) > 0 {
		t.Errorf("temporary files remain: %v, %v", left, err)
	}
	got, err := ReadCertificate(path, "my-raft", want.SHA256)
	if err != nil || got.Grade() != "3 (quick)" || got.Date != want.Date {
		t.Errorf("got %+v, %v", got, err)
	}
	for _, other := range [][2]string{{"your-raft", want.SHA256}, {"my-raft", strings.Repeat("00", 32)}} {
		if _, err := ReadCertificate(path, other[0], other[1]); err == nil || errors.Is(err, ErrNoCertificate) {
			t.Errorf("for %v: %v", other, err)
		}
	}
	for _, content := range []string{"", "[]", "{}", `{"level": 9}`} {
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if c, err := ReadCertificate(path, "", ""); err == nil {
			t.Errorf("reading %q: got %+v, want an error", content, c)
		}
	}
}
