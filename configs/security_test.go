package configs

import (
	"slices"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/txtar"
)

func TestSecurity(t *testing.T) {
	cfg, err := Load(source(t, txtar.Parse([]byte(`
-- quorate.yaml --
listeners:
  - { name: a, bind: 127.0.0.1:9092, sasl: "scram-sha-512, SCRAM-SHA-256" }
cluster: { bind: 10.0.0.1:7001, insecure_peers: true }
kafka:
  super.users: ["User:admin", "User:CN=a,O=b"]
`))))
	if err != nil {
		t.Fatal(err)
	}
	if got := cfg.Listeners[0].SASL; !slices.Equal(got, []string{"SCRAM-SHA-512", "SCRAM-SHA-256"}) {
		t.Errorf("got mechanisms %q, want SCRAM-SHA-512 and SCRAM-SHA-256", got)
	}
	if got := cfg.Kafka.SuperUsers(); !slices.Equal(got, []string{"User:admin", "User:CN=a,O=b"}) {
		t.Errorf("got super users %q, want the two in the file", got)
	}
	if dev := Dev(); !cfg.AdminNeedsUser() || dev.AdminNeedsUser() {
		t.Error("the admin listener must need a user if, and only if, a listener has SASL")
	}
	for _, want := range []string{"set kafka/authorizer.enable", "set cluster/tls"} {
		if !strings.Contains(strings.Join(cfg.Warnings, "\n"), want) {
			t.Errorf("got warnings %q, want %q", cfg.Warnings, want)
		}
	}
}
