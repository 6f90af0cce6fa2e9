package configs

import (
	"errors"
	"os"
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
  authorizer.enable: false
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
	if len(cfg.Warnings) != 1 || !strings.Contains(cfg.Warnings[0], "super.users has no effect") {
		t.Errorf("got warnings %q, want one about super.users", cfg.Warnings)
	}
}

func TestMissingCertificateIsTheOnlyProblem(t *testing.T) {
	const config = `
-- quorate.yaml --
listeners:
  - { name: a, bind: 10.0.0.1:9092, sasl: PLAIN, tls: { cert: node.pem, key: node.key } }
  - { name: b, bind: 10.0.0.1:9093, tls: { ca: ca.pem, cert: node.pem, key: node.key, client_auth: require } }
admin: { bind: 10.0.0.1:9644, tls: { cert: node.pem, key: node.key } }
cluster: { bind: 10.0.0.1:7001, tls: { ca: ca.pem, cert: node.pem, key: node.key } }
consensus:
  backends:
    hashicorp-raft: { peer: { listen: 10.0.0.1:7400 }, topics: { listen: 10.0.0.1:7500 } }
kafka: { authorizer.enable: true }
`
	for name, present := range map[string][]string{
		"all":       nil,
		"key":       {"ca.pem", "node.pem"},
		"authority": {"node.pem", "node.key"},
	} {
		t.Run(name, func(t *testing.T) {
			src := source(t, txtar.Parse([]byte(config)))
			for _, file := range present {
				if err := os.WriteFile(file, nil, 0o600); err != nil {
					t.Fatal(err)
				}
			}
			_, err := Load(src)
			problems, ok := errors.AsType[*Problems](err)
			if !ok {
				t.Fatalf("got %v, want *Problems", err)
			}
			for _, p := range problems.List {
				if !strings.Contains(p.Key, "/tls/") {
					t.Errorf("got %+v, want only the missing files", p)
				}
			}
		})
	}
}

func TestPartialTLSIsTheOnlyProblem(t *testing.T) {
	for key, config := range map[string]string{
		"listeners/0/tls": "listeners: [{ name: a, bind: 10.0.0.1:9092, sasl: PLAIN, tls: { cert: quorate.yaml } }]\nkafka: { authorizer.enable: true }",
		"admin/tls":       "admin: { bind: 10.0.0.1:9644, tls: { key: quorate.yaml, client_auth: require } }",
		"cluster/tls":     "cluster: { bind: 10.0.0.1:7001, tls: { cert: quorate.yaml, key: quorate.yaml } }",
		"consensus/peer/tls": "consensus: { peer: { listen: 10.0.0.1:7101, tls: { ca: quorate.yaml } }, " +
			"backends: { hashicorp-raft: { peer: { listen: 10.0.0.1:7400 } } } }",
		"consensus/backends/hashicorp-raft/peer/tls": "consensus: { backends: { hashicorp-raft: { peer: { listen: 10.0.0.1:7400, tls: { ca: quorate.yaml } } } } }",
	} {
		t.Run(key, func(t *testing.T) {
			_, err := Load(source(t, txtar.Parse([]byte("-- quorate.yaml --\n"+config))))
			if problems, ok := errors.AsType[*Problems](err); !ok || len(problems.List) != 1 || problems.List[0].Key != key {
				t.Errorf("got %v, want only what the section lacks", err)
			}
		})
	}
}

func TestAdminFollowsTheAuthorizer(t *testing.T) {
	certificates := []Listener{{TLS: ListenerTLS{Cert: "c", Key: "k", ClientAuth: "require"}}}
	for _, tt := range []struct {
		name                    string
		change                  func(*Config)
		obeys, anonymous, warns bool
	}{
		{"no authorizer", func(c *Config) { c.Kafka = Kafka{} }, false, true, false},
		{"no logins", func(*Config) {}, true, true, false},
		{"certificates only", func(c *Config) { c.Listeners = certificates }, true, false, true},
		{"certificates without ACLs", func(c *Config) { c.Listeners, c.Kafka = certificates, Kafka{} }, true, false, true},
		{"certificates for admin too", func(c *Config) { c.Listeners, c.Admin.TLS = certificates, certificates[0].TLS }, true, false, false},
		{"turned off", func(c *Config) { c.Listeners, c.Admin.Auth = certificates, "none" }, false, false, false},
	} {
		c := Default()
		c.Kafka["authorizer.enable"] = "true"
		tt.change(&c)
		c.warnOfUnusableAdmin()
		if c.AdminObeysACLs() != tt.obeys || c.AdmitsAnonymous() != tt.anonymous || (len(c.Warnings) > 0) != tt.warns {
			t.Errorf("%s: got ACLs %v, anonymous clients %v, warnings %q; want %v, %v, %v", tt.name, c.AdminObeysACLs(), c.AdmitsAnonymous(), c.Warnings, tt.obeys, tt.anonymous, tt.warns)
		}
	}
}
