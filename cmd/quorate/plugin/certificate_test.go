package plugin

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/catalog"
	"github.com/quorate/quorate/consensus/consensustest/kit"
)

func TestListShowsTheCertifiedLevel(t *testing.T) {
	plugin, sum := filepath.Join(t.TempDir(), "my-raft-1.2"), strings.Repeat("ab", 32)
	tests := []struct {
		name        string
		certificate *kit.Certificate
		level       string
		explained   bool
	}{
		{"no certificate", nil, "-", false},
		{"for another executable", &kit.Certificate{Backend: "my-raft", SHA256: strings.Repeat("00", 32), Level: 3}, "-", true},
		{"a low level", &kit.Certificate{Backend: "my-raft", SHA256: sum, Level: 1}, "1", false},
		{"from a kit without durability checks", &kit.Certificate{Backend: "my-raft", SHA256: sum, Level: 3}, "3", false},
		{"valid", &kit.Certificate{Backend: "my-raft", SHA256: sum, Level: 3, Durability: "judged"}, "3", false},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if tt.certificate != nil {
				if err := tt.certificate.Write(certificateIn(filepath.Dir(plugin), plugin, "my-raft")); err != nil {
					t.Fatal(err)
				}
			}
			if l := listed(catalog.Plugin{Name: "my-raft", SHA256: sum}, plugin, false); l.Level != tt.level || (l.NoLevel != "") != tt.explained {
				t.Errorf("listed with level %q, %q; want %q", l.Level, l.NoLevel, tt.level)
			}
		})
	}
}
