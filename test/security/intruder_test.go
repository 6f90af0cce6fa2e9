//go:build integration

package security

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/test/must"
	"github.com/quorate/quorate/test/openports"
)

const secret = "the-secret-record"

// secretTopics are on in-sync replicas and on the backend.
var secretTopics = []string{"on-isr", "on-backend"}

// intruder tries a running vault as a stranger, and as alice, who has valid credentials of every kind but no ACL.
type intruder struct {
	*testing.T
	vault                *vault
	cfg                  configs.Config
	anonymous, certified *tls.Config
	password, token      string
	breaches             []string
}

func newIntruder(t *testing.T, v *vault, cfg configs.Config) *intruder {
	anonymous, alice := trusting(t, v.file("right/admin/ca.pem")), v.file("right/alice")
	anonymous.ServerName = "127.0.0.1"
	return &intruder{
		T: t, vault: v, cfg: cfg, anonymous: anonymous, certified: presenting(t, anonymous, alice+"/client"),
		password: strings.TrimSpace(read(t, alice+"/password")), token: read(t, alice+"/token"),
	}
}

func (i *intruder) note(format string, args ...any) {
	i.breaches = append(i.breaches, fmt.Sprintf(format, args...))
}

func (i *intruder) tryEverything() []string {
	for _, port := range openports.Of(i.T, i.vault.node) {
		address := fmt.Sprintf("127.0.0.1:%d", port)
		if address == i.cfg.Admin.Bind {
			i.tryAdmin()
			continue
		}
		for _, secure := range []*tls.Config{nil, i.anonymous} {
			if i.fetches(address, secure) {
				i.note("a stranger reads at %s", address)
			}
		}
		if !slices.ContainsFunc(i.cfg.Listeners, func(l configs.Listener) bool { return l.Bind == address }) {
			i.tryNodePort(address)
		}
	}
	for _, l := range i.cfg.Listeners {
		i.tryAsUser(l)
	}
	return i.breaches
}

func (i *intruder) dial(address string) net.Conn {
	conn, err := net.Dial("tcp", address)
	must.NoError(i.T, err)
	must.NoError(i.T, conn.SetDeadline(time.Now().Add(lab.Slack*time.Minute)))
	return conn
}

func (i *intruder) fetchOfSecrets() *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.Version, req.ReplicaID, req.MaxBytes = 16, -1, 1<<20
	for _, topic := range i.vault.topics {
		p := kmsg.NewFetchRequestTopicPartition()
		p.PartitionMaxBytes = 1 << 20
		req.Topics = append(req.Topics, kmsg.FetchRequestTopic{TopicID: topic.ID, Partitions: []kmsg.FetchRequestTopicPartition{p}})
	}
	return req
}

// fetches sends a fetch without a login, with TLS unless secure is nil. It reports whether the answer has the secret.
func (i *intruder) fetches(address string, secure *tls.Config) bool {
	conn := i.dial(address)
	defer conn.Close()
	if secure != nil {
		conn = tls.Client(conn, secure)
	}
	if _, err := conn.Write(protocol.AppendRequest(nil, protocol.RequestHeader{}, i.fetchOfSecrets())); err != nil {
		return false
	}
	answer, err := protocol.ReadResponseFrame(conn, 1<<20)
	return err == nil && bytes.Contains(answer, []byte(secret))
}

// tryNodePort requires a port between nodes to end every handshake with an alert, whatever protocol would follow.
func (i *intruder) tryNodePort(address string) {
	visitors := map[string]*tls.Config{"a stranger": i.anonymous}
	verifies := func(l configs.Listener) bool { return l.TLS.ClientAuth != "none" }
	if slices.ContainsFunc(i.cfg.Listeners, verifies) || i.cfg.Admin.TLS.ClientAuth != "none" { // otherwise clients have no certificates
		visitors["alice"] = i.certified
	}
	for who, secure := range visitors {
		secure = secure.Clone()
		secure.InsecureSkipVerify = true // an intruder does not care who answers
		conn := tls.Client(i.dial(address), secure)
		_, err := conn.Write(protocol.AppendRequest(nil, protocol.RequestHeader{}, i.fetchOfSecrets()))
		_, readErr := conn.Read(make([]byte, 1))
		conn.Close()
		if err = errors.Join(err, readErr); !strings.Contains(fmt.Sprint(err), "remote error: tls") {
			i.note("%s admits %s: %v", address, who, err)
		}
	}
}

// askAdmin sends a request such as "GET /readyz". The status is 0 if the listener does not answer.
func (i *intruder) askAdmin(secure *tls.Config, authorization, request string) (status int, body string) {
	method, path, _ := strings.Cut(request, " ")
	scheme := "http://"
	if i.cfg.Admin.TLS.Enabled() {
		scheme = "https://"
	}
	req, err := http.NewRequestWithContext(step(i.T), method, scheme+i.cfg.Admin.Bind+path, http.NoBody)
	must.NoError(i.T, err)
	switch authorization {
	case "password":
		req.SetBasicAuth("alice", i.password)
	case "token":
		req.Header.Set("Authorization", "Bearer "+i.token)
	}
	resp, err := (&http.Transport{TLSClientConfig: secure, DisableKeepAlives: true}).RoundTrip(req)
	if err != nil {
		return 0, err.Error()
	}
	defer resp.Body.Close()
	content, err := io.ReadAll(resp.Body)
	must.NoError(i.T, err)
	return resp.StatusCode, string(content)
}

func (i *intruder) tryAdmin() {
	for _, as := range []struct {
		who, authorization string
		secure             *tls.Config
	}{
		{"a stranger", "", i.anonymous}, {"alice", "", i.certified}, {"alice", "password", i.certified}, {"alice", "token", i.certified},
	} {
		for _, request := range []string{"GET /consensus/snapshot", "GET /debug/pprof/heap", "POST /consensus/members"} {
			status, _ := i.askAdmin(as.secure, as.authorization, request)
			if !slices.Contains([]int{0, http.StatusUnauthorized, http.StatusForbidden}, status) {
				i.note("%s may %s: status %d", as.who, request, status)
			}
		}
		if _, page := i.askAdmin(as.secure, as.authorization, "GET /topics/"+secretTopics[0]+"/records"); strings.Contains(page, secret) {
			i.note("%s reads in the console", as.who)
		}
	}
}

func (i *intruder) logIn(l configs.Listener) *kgo.Client {
	opts := []kgo.Opt{kgo.SeedBrokers(l.Bind), kgo.DisableIdempotentWrite(), kgo.UnknownTopicRetries(0)}
	if l.TLS.Enabled() {
		opts = append(opts, kgo.DialTLSConfig(i.certified))
	}
	switch strings.Join(l.SASL, ",") {
	case "SCRAM-SHA-512":
		opts = append(opts, kgo.SASL(scram.Auth{User: "alice", Pass: i.password}.AsSha512Mechanism()))
	case "PLAIN":
		opts = append(opts, kgo.SASL(plain.Auth{User: "alice", Pass: i.password}.AsMechanism()))
	case "OAUTHBEARER":
		opts = append(opts, kgo.SASL(oauth.Auth{Token: i.token}.AsMechanism()))
	}
	client, err := kgo.NewClient(opts...)
	must.NoError(i.T, err)
	return client
}

// tryAsUser requires a denial of each request, so that a failed login cannot pass for one.
func (i *intruder) tryAsUser(l configs.Listener) {
	client := i.logIn(l)
	defer client.Close()
	ctx := step(i.T)
	fetched, err := i.fetchOfSecrets().RequestWith(ctx, client.SeedBrokers()[0])
	must.NoError(i.T, err)
	if bytes.Contains(fetched.AppendTo(nil), []byte(secret)) {
		i.note("alice reads at %s", l.Bind)
	}
	for what, err := range changes(ctx, client) {
		if !errors.Is(err, kerr.TopicAuthorizationFailed) && !errors.Is(err, kerr.ClusterAuthorizationFailed) {
			i.note("alice may %s at %s: %v", what, l.Bind, err)
		}
	}
}

// changes tries to change the cluster, and returns the result of each attempt.
func changes(ctx context.Context, client *kgo.Client) map[string]error {
	admin, results := kadm.NewClient(client), map[string]error{}
	results["write"] = client.ProduceSync(ctx, &kgo.Record{Topic: secretTopics[0]}).FirstErr()
	_, results["create a topic"] = admin.CreateTopic(ctx, 1, 1, nil, "other")
	_, results["delete a topic"] = admin.DeleteTopic(ctx, "other")
	users, err := admin.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{{User: "admin", Mechanism: kadm.ScramSha512, Iterations: 4096, Password: "stolen"}})
	results["change a password"] = errors.Join(err, users.Error())
	granted, err := admin.CreateACLs(ctx, kadm.NewACLs().Allow("User:alice").Topics("*").ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpAll))
	for _, g := range granted {
		err = errors.Join(err, g.Err)
	}
	results["add an ACL"] = err
	altered, err := admin.AlterBrokerConfigs(ctx, []kadm.AlterConfig{{Name: "authorizer.enable", Value: new("false")}})
	for _, a := range altered {
		err = errors.Join(err, a.Err)
	}
	results["turn ACLs off"] = err
	return results
}
