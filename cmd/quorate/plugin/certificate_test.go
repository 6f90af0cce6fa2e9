package plugin

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/internal/plugincatalog"
	"github.com/quorate/quorate/consensus/consensustest/conformance"
)

func TestListShowsTheCertifiedLevel(t *testing.T) {
	plugin, sum := filepath.Join(t.TempDir(), "my-raft-1.2"), strings.Repeat("ab", 32)
	tests := []struct {
		name        string
		certificate *conformance.Certificate
		level       string
		explained   bool
	}{
		{"no certificate", nil, "-", false},
		{"for another executable", &conformance.Certificate{Backend: "my-raft", SHA256: strings.Repeat("00", 32), Level: 3}, "-", true},
		{"a low level", &conformance.Certificate{Backend: "my-raft", SHA256: sum, Level: 1}, "1", false},
		{"from a kit without durability checks", &conformance.Certificate{Backend: "my-raft", SHA256: sum, Level: 3}, "3", false},
		{"valid", &conformance.Certificate{Backend: "my-raft", SHA256: sum, Level: 3, Durability: "judged"}, "3", false},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if tt.certificate != nil {
				if err := tt.certificate.Write(certificateIn(filepath.Dir(plugin), plugin, "my-raft")); err != nil {
					t.Fatal(err)
				}
			}
			if l := listed(plugincatalog.Plugin{Name: "my-raft", SHA256: sum, Executable: plugin}, false); l.Level != tt.level || (l.NoLevel != "") != tt.explained {
				t.Errorf("listed with level %q, %q; want %q", l.Level, l.NoLevel, tt.level)
			}
		})
	}
}

func TestListShowsWhetherAPluginCarriesTopics(t *testing.T) {
	sum := strings.Repeat("ab", 32)
	certified := func(topics conformance.TopicsVerdict) *conformance.Certificate {
		return &conformance.Certificate{Backend: "my-raft", SHA256: sum, Level: 3, Topics: topics}
	}
	tests := []struct {
		name        string
		unfit       string
		certificate *conformance.Certificate
		cell, why   string
	}{
		{"one group", "it has one group", nil, "no", "it has one group"},
		{"no certificate", "", nil, "declared", "no certificate"},
		{"a certificate without the verdict", "", certified(conformance.TopicsVerdict{}), "declared", "predates"},
		{"a broken rule", "", certified(conformance.TopicsVerdict{Answer: conformance.TopicsNo, Why: "it breaks G4"}), "no", "G4"},
		{"earned", "", certified(conformance.TopicsVerdict{Answer: conformance.TopicsYes}), "yes", ""},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			p := plugincatalog.Plugin{Name: "my-raft", SHA256: sum, Executable: filepath.Join(t.TempDir(), "my-raft"), UnfitForTopics: tt.unfit}
			if tt.certificate != nil {
				if err := tt.certificate.Write(conformance.CertificatePath(p.Executable, p.Name)); err != nil {
					t.Fatal(err)
				}
			}
			l := listed(p, false)
			if row := l.row(); row[len(row)-1] != tt.cell || !strings.Contains(l.Topics.Why, tt.why) {
				t.Errorf("listed as %q because %q; want %q because of %q", row[len(row)-1], l.Topics.Why, tt.cell, tt.why)
			}
		})
	}
}
