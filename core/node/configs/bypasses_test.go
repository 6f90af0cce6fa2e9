package configs

import (
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/txtar"

	"github.com/quorate/quorate/consensus/consensustest/testcert"
)

// signedBy returns an authority's certificate as another authority would issue it.
func signedBy(t *testing.T, a, parent *testcert.Authority) []byte {
	t.Helper()
	template := *a.Leaf
	template.SignatureAlgorithm = x509.UnknownSignatureAlgorithm
	der, err := x509.CreateCertificate(rand.Reader, &template, parent.Leaf, a.Leaf.PublicKey.(*ecdsa.PublicKey), parent.Pair().PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
}

// Each way around a file's logins is refused, and each remedy in the refusal is accepted.
func TestBypassesAreRefused(t *testing.T) {
	nodes := testcert.NewAuthority(testcert.Subject{CommonName: "nodes"})
	clients := testcert.NewAuthority(testcert.Subject{CommonName: "clients"})
	node := nodes.Issue(testcert.Subject{CommonName: "node", Names: []string{"node1"}})
	files := map[string][]byte{
		"node.pem": node.Cert, "node.key": node.Key, "nodes.pem": nodes.Cert, "clients.pem": clients.Cert,
		"copy.pem":         []byte(strings.ReplaceAll(string(nodes.Cert), "\n", "\r\n")),
		"both.pem":         testcert.Bundle(clients, nodes),
		"renewed.pem":      signedBy(t, nodes, nodes),
		"intermediate.pem": signedBy(t, clients, nodes),
	}
	const (
		scram = "listeners: [{name: a, bind: 127.0.0.1:9092, sasl: SCRAM-SHA-512}]\n"
		acls  = "kafka: {authorizer.enable: true}\n"
		peers = "peers: {1: 127.0.0.1:7001, 2: 127.0.0.1:7002}"
		pair  = "cert: node.pem, key: node.key"
		keys  = "kafka: {sasl.oauthbearer.jwks.endpoint.url: https://localhost/keys"
	)
	mutual := func(ca string) string {
		return "listeners: [{name: a, bind: 127.0.0.1:9092, tls: {client_auth: require, " + pair + ", ca: " + ca + "}}]\n"
	}
	beside := func(more string) string {
		return "listeners: [{name: a, bind: 127.0.0.1:9092, sasl: SCRAM-SHA-512}, {name: b, bind: 127.0.0.1:9093" + more + "}]\n"
	}
	cluster := func(tls string) string { return "cluster: {" + peers + ", tls: {" + pair + ", ca: " + tls + "}}\n" }
	const nodeIsSuper = "kafka: {authorizer.enable: true, super.users: User:CN=node}\n"
	for _, tt := range []struct{ name, file, refused string }{
		{"logins without a decision", scram, "kafka/authorizer.enable"},
		{"certificates without a decision", mutual("clients.pem"), "kafka/authorizer.enable"},
		{"an empty decision", scram + "kafka: {authorizer.enable: }", "kafka/authorizer.enable"},
		{"the reference file with logins", strings.Replace(File(), "sasl: []", "sasl: [SCRAM-SHA-512]", 1), "kafka/authorizer.enable"},
		{"ACLs", scram + acls, ""},
		{"no ACLs, by name", scram + "kafka: {authorizer.enable: false}", ""},
		{"logins for operators only", "admin: {auth: users}", "kafka/authorizer.enable"},
		{"an open listener without ACLs", beside("") + "kafka: {authorizer.enable: false}", "listeners/1"},
		{"an open listener under ACLs", beside("") + acls, ""},
		{"an open listener, by name", beside(", allow_plaintext: true") + "kafka: {authorizer.enable: false}", ""},
		{"client_auth without TLS", "listeners: [{name: a, bind: 127.0.0.1:9092, tls: {client_auth: require}}]", "listeners/0/tls/client_auth"},

		{"open ports on loopback", scram + acls + "cluster: {" + peers + "}", "cluster/bind"},
		{"open ports beside logins alone", scram + "kafka: {authorizer.enable: false}\ncluster: {" + peers + "}", "cluster/bind"},
		{"open ports beside ACLs alone", acls + "cluster: {" + peers + "}", "cluster/bind"},
		{"open ports of a joining node", scram + acls + "cluster: {join: true, bind: 127.0.0.1:7003, peers: {2: 127.0.0.1:7002}}", "cluster/bind"},
		{"TLS only for backends", scram + acls + "cluster: {" + peers + "}\nconsensus: {peer: {tls: {" + pair + ", ca: nodes.pem}}}", "cluster/bind"},
		{"open ports, by name", scram + acls + "cluster: {insecure_peers: true, " + peers + "}", ""},
		{"ACLs that restrict no client", "kafka: {authorizer.enable: true, super.users: User:ANONYMOUS}\ncluster: {" + peers + "}", ""},
		{"logins beside an anonymous super user", beside("") + "kafka: {authorizer.enable: true, super.users: User:ANONYMOUS}\ncluster: {" + peers + "}", ""},
		{"such a user without a listener", scram + "kafka: {authorizer.enable: true, super.users: User:ANONYMOUS}\ncluster: {" + peers + "}", "cluster/bind"},
		{"TLS between nodes", scram + acls + cluster("nodes.pem"), ""},

		{"one authority", mutual("nodes.pem") + acls + cluster("nodes.pem"), "listeners/0/tls/ca"},
		{"a copy of it", mutual("copy.pem") + nodeIsSuper + cluster("nodes.pem"), "listeners/0/tls/ca"},
		{"a renewal of it", mutual("renewed.pem") + acls + cluster("nodes.pem"), "listeners/0/tls/ca"},
		{"an authority below it", mutual("intermediate.pem") + acls + cluster("nodes.pem"), "listeners/0/tls/ca"},
		{"the root above it", mutual("nodes.pem") + acls + cluster("intermediate.pem"), "listeners/0/tls/ca"},
		{"a bundle with it", mutual("both.pem") + acls + cluster("nodes.pem"), "listeners/0/tls/ca"},
		{"nodes that trust the clients' authority", mutual("clients.pem") + acls + cluster("both.pem"), "listeners/0/tls/ca"},
		{"one bundle for both", mutual("both.pem") + nodeIsSuper + cluster("both.pem"), "listeners/0/tls/ca"},
		{"the admin listener", scram + acls + cluster("nodes.pem") + "admin: {tls: {client_auth: request, " + pair + ", ca: copy.pem}}", "admin/tls/ca"},
		{
			"a backend's own TLS",
			mutual("clients.pem") + acls + cluster("nodes.pem") + "consensus: {backends: {hashicorp-raft: {peer: {tls: {" + pair + ", ca: clients.pem}}}}}",
			"listeners/0/tls/ca",
		},
		{"two authorities", mutual("clients.pem") + acls + cluster("nodes.pem"), ""},
		{"the nodes' names", mutual("nodes.pem") + acls + cluster("nodes.pem, allowed_sans: [node1]"), ""},
		{"nodes that log in, as from quorate init", mutual("both.pem") + nodeIsSuper + cluster("nodes.pem"), ""},

		{"any token", keys + "}", "kafka/sasl.oauthbearer.expected.issuer kafka/sasl.oauthbearer.expected.audience"},
		{"any issuer", keys + ", sasl.oauthbearer.expected.audience: kafka}", "kafka/sasl.oauthbearer.expected.issuer"},
		{"no audience", keys + ", sasl.oauthbearer.expected.issuer: idp, sasl.oauthbearer.expected.audience: []}", "kafka/sasl.oauthbearer.expected.audience"},
		{"both claims", keys + ", sasl.oauthbearer.expected.issuer: idp, sasl.oauthbearer.expected.audience: kafka}", ""},
		{"no claims, by name", keys + ", sasl.oauthbearer.allow.unverified.issuer: true, sasl.oauthbearer.allow.unverified.audience: true}", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			src := source(t, txtar.Parse([]byte("-- quorate.yaml --\n"+tt.file)))
			for name, content := range files {
				if err := os.WriteFile(name, content, 0o600); err != nil {
					t.Fatal(err)
				}
			}
			_, err := Load(src)
			var got []string
			if problems, ok := errors.AsType[*Problems](err); ok {
				for _, p := range problems.List {
					got = append(got, p.Key)
				}
			}
			if !slices.Equal(got, strings.Fields(tt.refused)) {
				t.Errorf("got %v, want a refusal of %q", err, tt.refused)
			}
		})
	}
}

func TestOnlyARestartAppliesTheseKeys(t *testing.T) {
	changed := []string{"cluster/peers/4", "cluster/tls/ca", "consensus/backend", "consensus/options/log_store", "first_user/name", "kafka/authorizer.enable"}
	if got, want := AwaitingRestart(changed), []string{"cluster/tls/ca", "kafka/authorizer.enable"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
