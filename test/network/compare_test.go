//go:build integration && linux

package network

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/cmd/quorate/compare"
	"github.com/quorate/quorate/test/must"
)

const (
	comparedRoundTrip = 10 * time.Millisecond
	// ownTopic is the user's. Its name begins like those of a comparison.
	ownTopic = "quorate-compare-notes"
)

// usersCluster stands for a cluster that a user runs: each node has its own host, and every listener has TLS and logins.
type usersCluster struct {
	*lab.Cluster
	certificates *lab.Certificates
	password     string // of every user
	passwordFile string
	admin        *kadm.Client
}

// `quorate compare` measures on such a cluster with a login that may use only its own topics. It leaves no topic behind,
// also after Ctrl-C, and touches nothing else.
//
//test:long
func TestCompareOnExistingCluster(t *testing.T) {
	needSite(t)
	c := startUsersCluster(t)
	c.administer(t, "topic create "+ownTopic+" --partitions 1 --replicas 3")
	c.administer(t, "produce "+ownTopic+" hello")
	c.administer(t, "user create tester --new-password-file "+c.passwordFile)
	c.administer(t, "acl add --user tester --operation create,write,read --topic quorate-compare- --prefix")
	unchanged := c.watch(t)

	refused := func(want string, backends ...string) {
		t.Helper()
		out, err := c.compare(t, backends...).CombinedOutput()
		if err == nil || !strings.Contains(string(out), want) {
			t.Errorf("got %v, want an error with %q:\n%s", err, want, out)
		}
		unchanged(t)
	}
	refused("the login needs Create, Write, Read and Delete", "etcd-raft", "hashicorp-raft")
	c.administer(t, "acl add --user tester --operation delete --topic quorate-compare- --prefix")
	refused("would refuse a topic on no-such-raft", "etcd-raft", "no-such-raft")

	t.Run("to its end", func(t *testing.T) {
		r := resultOf(t, c.compare(t, "etcd-raft", "hashicorp-raft", "--rounds", "1", "--rate", "200,1k"), func() {})
		unchanged(t)
		if r.Interrupted || r.Cluster == nil || r.Cluster.Brokers != Nodes || len(r.Faults)+len(r.Fallbacks) > 0 {
			t.Errorf("got %+v", r)
		}
		const columns, figures = 3, 3 + 2*2 // throughput, two latencies, and those at each rate
		if len(r.Samples) != columns*figures {
			t.Errorf("got %d samples, want %d; warnings: %q", len(r.Samples), columns*figures, r.Warnings)
		}
		for _, s := range r.Samples {
			if !strings.HasSuffix(s.Measure, "records_mb") && s.Value < float64(comparedRoundTrip.Milliseconds()) {
				t.Errorf("%+v is less than a round trip between the nodes", s)
			}
		}
		if !strings.Contains(r.Command, "--user tester") || strings.Contains(r.Command, c.password) {
			t.Errorf("the command %q must repeat the login, without its password", r.Command)
		}
	})

	t.Run("Ctrl-C", func(t *testing.T) {
		cmd := c.compare(t, "etcd-raft", "hashicorp-raft", "--rounds", "20")
		r := resultOf(t, cmd, func() {
			c.awaitRecordsInRound(t, 2)
			must.NoError(t, cmd.Process.Signal(os.Interrupt))
		})
		unchanged(t)
		if !r.Interrupted || r.Rounds == 0 {
			t.Errorf("got %d rounds, and interrupted: %t; want the finished rounds of an interrupted run", r.Rounds, r.Interrupted)
		}
	})
}

func startUsersCluster(t *testing.T) *usersCluster {
	lan, err := site.NewLAN()
	must.NoError(t, err)
	t.Cleanup(func() { must.NoError(t, lan.Close()) })
	stop, err := lan.Delay(comparedRoundTrip)
	must.NoError(t, err)
	t.Cleanup(func() { must.NoError(t, stop()) })

	secrets := t.TempDir()
	c := &usersCluster{password: rand.Text(), passwordFile: filepath.Join(secrets, "password")}
	must.NoError(t, os.WriteFile(c.passwordFile, []byte(c.password), 0o600))
	c.certificates, err = lab.NewCertificates(secrets)
	must.NoError(t, err)
	for id, host := range lan.Hosts() {
		must.NoError(t, c.certificates.Issue(fmt.Sprint(id), host))
	}
	c.Cluster, err = lab.New(lab.Options{
		Binary: binary, Dir: t.ArtifactDir(), Backend: "etcd-raft", Nodes: Nodes, Hosts: lan.Hosts(), Amend: c.secure, Login: c.administrator(t),
		Kafka: map[string]any{"authorizer.enable": true, "super.users": "User:admin", "wal.segment.bytes": 16 << 20, "wal.size.bytes": 64 << 20},
	})
	must.NoError(t, err)
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(c.Logs(30))
		}
		must.NoError(t, c.Close())
	})
	must.NoError(t, lan.Start(within(t, time.Minute), c.Cluster))
	client, err := c.Connect(c.Bootstrap()...)
	must.NoError(t, err)
	t.Cleanup(client.Close)
	c.admin = kadm.NewClient(client)
	return c
}

// secure puts TLS and logins on every listener in a config file.
func (c *usersCluster) secure(n *lab.Node, file map[string]any) {
	type section = map[string]any
	name := fmt.Sprint(n.ID)
	certificate := section{"ca": c.certificates.CA(), "cert": c.certificates.Cert(name), "key": c.certificates.Key(name)}
	file["listeners"] = []section{{"name": "clients", "bind": n.Client, "tls": certificate, "sasl": []string{"SCRAM-SHA-512"}}}
	file["admin"] = section{"bind": n.Admin, "tls": certificate, "auth": "users"}
	file["first_user"] = section{"name": "admin", "password_file": c.passwordFile}
	cluster := file["cluster"].(section)
	cluster["tls"] = certificate
	delete(cluster, "insecure_peers")
}

func (c *usersCluster) administrator(t *testing.T) lab.Login {
	authority, err := os.ReadFile(c.certificates.CA())
	must.NoError(t, err)
	secure := &tls.Config{RootCAs: x509.NewCertPool()}
	secure.RootCAs.AppendCertsFromPEM(authority)
	return lab.Login{
		Kafka: []kgo.Opt{kgo.DialTLSConfig(secure), kgo.SASL(scram.Auth{User: "admin", Pass: c.password}.AsSha512Mechanism())},
		Admin: &http.Transport{DialContext: (&tls.Dialer{Config: secure}).DialContext}, // the probes need no login
		Env:   []string{"QUORATE_TLS_CA=" + c.certificates.CA(), "QUORATE_USER=admin", "QUORATE_PASSWORD_FILE=" + c.passwordFile},
	}
}

// administer runs a command as the administrator.
func (c *usersCluster) administer(t *testing.T, command string) {
	t.Helper()
	if _, problem, err := c.Run(within(t, time.Minute), append(strings.Fields(command), "--bootstrap", c.Bootstrap()[0])...); err != nil {
		t.Fatalf("%s: %v\n%s", command, err, problem)
	}
}

// compare returns a comparison that logs in as the tester.
func (c *usersCluster) compare(t *testing.T, args ...string) *exec.Cmd {
	connection := []string{"--bootstrap", c.Bootstrap()[0], "--tls-ca", c.certificates.CA(), "--user", "tester", "--password-file", c.passwordFile}
	return exec.CommandContext(within(t, 2*time.Minute), binary, slices.Concat([]string{"compare", "-o", "json"}, args, connection)...)
}

// resultOf runs a comparison, and calls meanwhile once it has started.
func resultOf(t *testing.T, cmd *exec.Cmd, meanwhile func()) (r compare.Result) {
	t.Helper()
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	must.NoError(t, cmd.Start())
	meanwhile()
	if err := cmd.Wait(); err != nil {
		t.Fatalf("%v\n%s", err, &stderr)
	}
	must.NoError(t, json.Unmarshal(stdout.Bytes(), &r))
	var report strings.Builder
	must.NoError(t, r.PrintTable(&report))
	t.Log(&stderr, &report)
	return r
}

// watch returns a function that checks that the cluster still has the same topics, records, groups and brokers.
func (c *usersCluster) watch(t *testing.T) (unchanged func(*testing.T)) {
	state := func(t *testing.T) string {
		ctx := within(t, time.Minute)
		metadata, err := c.admin.Metadata(ctx) // with the internal topics
		must.NoError(t, err)
		ends, err := c.admin.ListEndOffsets(ctx, ownTopic)
		must.NoError(t, err)
		groups, err := c.admin.ListGroups(ctx)
		must.NoError(t, err)
		var pids []int
		for _, n := range c.Nodes() {
			pids = append(pids, n.PID())
		}
		return fmt.Sprintf("topics %v, end offset %d, groups %v, brokers %v", metadata.Topics.Names(), ends[ownTopic][0].Offset, groups.Groups(), pids)
	}
	before := state(t)
	return func(t *testing.T) {
		t.Helper()
		if now := state(t); now != before {
			t.Errorf("the cluster had %s, and now has %s", before, now)
		}
	}
}

// awaitRecordsInRound waits until a comparison writes to a topic of a round, or of a later one.
func (c *usersCluster) awaitRecordsInRound(t *testing.T, round int) {
	must.NoError(t, lab.Await(within(t, time.Minute), fmt.Sprint("records in round ", round), func(ctx context.Context) (bool, string) {
		ends, err := c.admin.ListEndOffsets(ctx)
		for topic, partitions := range ends {
			parts := strings.Split(topic, "-") // it ends with the round and the column
			if now, _ := strconv.Atoi(parts[len(parts)-2]); now >= round && partitions[0].Offset > 0 {
				return true, ""
			}
		}
		return false, fmt.Sprint(len(ends), " topics, ", err)
	}))
}
