//go:build integration

package security

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
	"go.yaml.in/yaml/v3"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/consensus/consensustest/ports"
	"github.com/quorate/quorate/test/must"
)

type section = map[string]any

// cluster has three nodes, each with one listener for all SASL mechanisms and another for
// client certificates. The user alice may write to the topic orders, and nothing else.
type cluster struct {
	*lab.Cluster
	mutual []string // the addresses of the mutual TLS listeners
}

func (c *cluster) file(path string) string { return filepath.Join(c.Dir, path) }

func newCluster(t *testing.T, backend string, session time.Duration) *cluster {
	t.Helper()
	dir := t.TempDir()
	provider := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		http.ServeFile(w, r, dir+"/right/keys.json")
	}))
	t.Cleanup(provider.Close)
	trusted := filepath.Join(t.TempDir(), "provider.pem")
	must.NoError(t, os.WriteFile(trusted, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: provider.Certificate().Raw}), 0o600))
	nodes, err := lab.New(lab.Options{Binary: binary, Dir: dir, Env: []string{"SSL_CERT_FILE=" + trusted}, Backend: backend, Nodes: 3, ClusterTLS: true, Kafka: section{
		"authorizer.enable": true, "super.users": "User:admin",
		"ssl.principal.mapping.rules":        "RULE:^CN=(.*)$/$1/L",
		"sasl.oauthbearer.jwks.endpoint.url": provider.URL,
		"sasl.oauthbearer.expected.issuer":   issuer,
		"sasl.oauthbearer.expected.audience": "kafka",
		"connections.max.reauth.ms":          session.Milliseconds(),
		"broker.session.timeout.ms":          9000, // a starting JVM may take all CPUs
	}})
	must.NoError(t, err)
	reserved, err := ports.Reserve(3)
	must.NoError(t, err)
	c := &cluster{Cluster: nodes}
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(c.Logs(15))
		}
		must.NoError(t, c.Close())
		must.NoError(t, reserved.Release())
	})
	for _, port := range reserved.Numbers {
		c.mutual = append(c.mutual, fmt.Sprintf("127.0.0.1:%d", port))
	}
	writeCredentials(t, c.file("right"))
	writeCredentials(t, c.file("wrong"))
	must.NoError(t, os.WriteFile(c.file("wrong/alice/ca.pem"), []byte(read(t, c.file("right/alice/ca.pem"))), 0o600))
	c.secureConfigs(t)
	return c
}

func startCluster(t *testing.T, backend string, session time.Duration) *cluster {
	t.Helper()
	c := newCluster(t, backend, session)
	must.NoError(t, c.Start(step(t)))
	c.admin(t, "cluster", "health", "--wait")
	founders := 0
	for _, n := range c.Nodes() {
		log, err := n.Log()
		must.NoError(t, err)
		founders += strings.Count(log, "created the first user")
	}
	if founders > 1 {
		t.Errorf("%d nodes created the first user, and each failed the logins that were under way", founders)
	}
	c.admin(t, "user", "create", "alice", "--new-password-file", c.file("right/alice/password"))
	c.admin(t, "acl", "add", "--user", "alice", "--operation", "write", "--topic", "orders")
	c.admin(t, "topic", "create", "orders", "-p", "3") // waits for every broker
	return c
}

// writeCredentials writes a CA, an identity provider's keys, and a directory with alice's
// password, token and certificate.
func writeCredentials(t *testing.T, dir string) {
	run(t, "", binary, "init", dir)
	run(t, "", binary, "certificate", "client", dir+"/alice", "Alice", "--authority", dir+"/authority")
	private, err := rsa.GenerateKey(rand.Reader, 2048)
	must.NoError(t, err)
	key := jose.JSONWebKey{Key: private, KeyID: "one"}
	keys, err := json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{key.Public()}})
	must.NoError(t, err)
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.RS256, Key: key}, nil)
	must.NoError(t, err)
	token, err := jwt.Signed(signer).Claims(section{"sub": "alice", "iss": issuer, "aud": "kafka", "exp": time.Now().Add(time.Hour).Unix()}).Serialize()
	must.NoError(t, err)
	for name, content := range map[string]string{"keys.json": string(keys), "alice/token": token, "alice/password": rand.Text()} {
		must.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
	}
}

// secureConfigs edits the config files that package lab has written.
func (c *cluster) secureConfigs(t *testing.T) {
	certificate := func(clientAuth string) section {
		dir := c.file("right/node-1")
		return section{"ca": dir + "/listener-ca.pem", "cert": dir + "/node.pem", "key": dir + "/node.key", "client_auth": clientAuth}
	}
	for i, n := range c.Nodes() {
		var file section
		must.NoError(t, yaml.Unmarshal([]byte(read(t, n.ConfigFile())), &file))
		file["first_user"] = section{"name": "admin", "password_file": c.file("right/node-1/admin.password")}
		file["listeners"] = []section{
			{"name": "sasl", "bind": n.Client, "tls": certificate("none"), "sasl": mechanisms},
			{"name": "mutual", "bind": c.mutual[i], "tls": certificate("require")},
		}
		content, err := yaml.Marshal(file)
		must.NoError(t, err)
		must.NoError(t, os.WriteFile(n.ConfigFile(), content, 0o600))
	}
}

// admin runs a quorate command as the first user.
func (c *cluster) admin(t *testing.T, args ...string) string {
	t.Helper()
	return run(t, "", append(append([]string{binary}, args...),
		"--profile", c.file("right/admin/profile.yaml"), "-b", strings.Join(c.Bootstrap(), ","), "--timeout", "2m")...)
}

var mechanisms = []string{"SCRAM-SHA-256", "SCRAM-SHA-512", "PLAIN", "OAUTHBEARER"}

const (
	byCertificate = "certificate"
	issuer        = "https://login.example"
)

// connect returns a client that logs in with the credentials in a directory named after the user.
func (c *cluster) connect(t *testing.T, address, mechanism, dir string, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	secure := trusting(t, c.file("right/admin/ca.pem"))
	user, password := filepath.Base(dir), strings.TrimSpace(read(t, dir+"/password"))
	var login []sasl.Mechanism
	switch mechanism {
	case "SCRAM-SHA-256":
		login = append(login, scram.Auth{User: user, Pass: password}.AsSha256Mechanism())
	case "SCRAM-SHA-512":
		login = append(login, scram.Auth{User: user, Pass: password}.AsSha512Mechanism())
	case "PLAIN":
		login = append(login, plain.Auth{User: user, Pass: password}.AsMechanism())
	case "OAUTHBEARER":
		login = append(login, oauth.Auth{Token: read(t, dir+"/token")}.AsMechanism())
	case byCertificate:
		secure = presenting(t, secure, dir+"/client")
	}
	opts = append(opts, kgo.SeedBrokers(address), kgo.DialTLSConfig(secure), kgo.SASL(login...), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	client, err := kgo.NewClient(opts...)
	must.NoError(t, err)
	t.Cleanup(client.Close)
	return client
}

// produce writes a record to each partition of orders, and so to each broker.
func produce(ctx context.Context, client *kgo.Client, value string) error {
	var records []*kgo.Record
	for partition := range int32(3) {
		records = append(records, &kgo.Record{Topic: "orders", Partition: partition, Value: []byte(value)})
	}
	return client.ProduceSync(ctx, records...).FirstErr()
}

func trusting(t *testing.T, ca string) *tls.Config {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(read(t, ca)))
	return &tls.Config{RootCAs: roots}
}

// presenting adds the certificate in path.pem and path.key to a copy of cfg.
func presenting(t *testing.T, cfg *tls.Config, path string) *tls.Config {
	pair, err := tls.LoadX509KeyPair(path+".pem", path+".key")
	must.NoError(t, err)
	cfg = cfg.Clone()
	cfg.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil } // sent even if the server asks for another CA
	return cfg
}
