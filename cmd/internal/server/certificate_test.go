package server

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/internal/checksum"
	"github.com/quorate/quorate/consensus/consensustest/conformance"
	"github.com/quorate/quorate/consensus/host"
)

func TestWarnUncertified(t *testing.T) {
	plugin := filepath.Join(t.TempDir(), "my-raft-1.2")
	if err := os.WriteFile(plugin, []byte("a plugin"), 0o700); err != nil {
		t.Fatal(err)
	}
	sum, err := checksum.File(plugin)
	if err != nil {
		t.Fatal(err)
	}
	good := conformance.Certificate{Backend: "my-raft", SHA256: sum, Level: 3, Durability: "judged", KitVersion: conformance.Version}
	tests := []struct {
		name        string
		certificate *conformance.Certificate
		backend     string
		want        string
	}{
		{"no certificate", nil, "external", "level=WARN msg=\"the consensus plugin is not certified\""},
		{"for another executable", &conformance.Certificate{Backend: "my-raft", SHA256: strings.Repeat("00", 32), Level: 3}, "external", "another executable"},
		{"a low level", &conformance.Certificate{Backend: "my-raft", SHA256: sum, Level: 1}, "external", "certified only to a low level"},
		{"from a kit without durability checks", &conformance.Certificate{Backend: "my-raft", SHA256: sum, Level: 3}, "external", "does not cover durability"},
		{"from a kit without attacks", &conformance.Certificate{Backend: "my-raft", SHA256: sum, Level: 3, Durability: "judged"}, "external", "predates the attacks"},
		{"valid", &good, "external", "level=INFO msg=\"the consensus plugin is certified\""},
		{"a built-in backend", nil, "etcd-raft", ""},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if tt.certificate != nil {
				if err := tt.certificate.Write(conformance.CertificatePath(plugin, "my-raft")); err != nil {
					t.Fatal(err)
				}
			}
			var logged bytes.Buffer
			warnUncertified(host.Spec{Name: tt.backend, Path: plugin}, "my-raft", slog.New(slog.NewTextHandler(&logged, nil)))
			if !strings.Contains(logged.String(), tt.want) || (tt.want == "") != (logged.Len() == 0) {
				t.Errorf("got %q, want %q", logged.String(), tt.want)
			}
		})
	}
}
