//go:build integration

package security

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/consensus/consensustest/ports"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/test/must"
	"github.com/quorate/quorate/test/openports"
)

var every = flag.Int("combinations.every", 1, "start only every nth of the combinations that are accepted")

// A choice is one way to write a part of a config file.
type choice struct {
	name  string
	apply func(file section)
}

// vault is a node whose topics hold a secret, and on which the user alice has no ACL.
type vault struct {
	*cluster
	node   *lab.Node
	topics kadm.TopicDetails
	second string // the address of a second listener
	absent string // the address of a peer that does not run
	open   []byte // the config file without any security
}

// newVault fills the node's data while it has no security.
func newVault(t *testing.T, backend string) *vault {
	nodes, err := lab.New(lab.Options{Binary: binary, Dir: t.TempDir(), Backend: backend, Nodes: 1, Joinable: true})
	must.NoError(t, err)
	reserved, err := ports.Reserve(2)
	must.NoError(t, err)
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(nodes.Logs(15))
		}
		must.NoError(t, errors.Join(nodes.Close(), reserved.Release()))
	})
	v := &vault{cluster: &cluster{Cluster: nodes}, node: nodes.Node(1), second: fmt.Sprintf("127.0.0.1:%d", reserved.Numbers[0])}
	v.absent = fmt.Sprintf("127.0.0.1:%d", reserved.Numbers[1])
	v.open = []byte(read(t, v.node.ConfigFile()))
	writeCredentials(t, v.file("right"))
	must.NoError(t, v.Start(step(t)))
	quorate := func(args ...string) { run(t, "", append(append([]string{binary}, args...), "-b", v.node.Client)...) }
	quorate("user", "create", "alice", "--new-password-file", v.file("right/alice/password"))
	quorate("user", "create", "admin", "--new-password-file", v.file("right/admin/password"))
	for i, replication := range []string{"isr", backend} {
		must.NoError(t, v.CreateTopic(step(t), v.node, secretTopics[i], 1, 1, map[string]*string{lab.ReplicationSetting: &replication}))
		quorate("produce", secretTopics[i], secret)
	}
	client, err := v.Connect(v.node.Client)
	must.NoError(t, err)
	defer client.Close()
	v.topics, err = kadm.NewClient(client).ListTopics(step(t), secretTopics...)
	must.NoError(t, errors.Join(err, v.node.Stop(step(t))))
	return v
}

// parts lists the choices for each part of a file. None of them accepts a risk by name.
func (v *vault) parts() [][]choice {
	certificates := func(ca, clientAuth string) section {
		dir := v.file("right/node-1/")
		return section{"ca": dir + "/" + ca, "cert": dir + "/node.pem", "key": dir + "/node.key", "client_auth": clientAuth}
	}
	peerTLS := func(ca string) section {
		tls := certificates(ca, "")
		delete(tls, "client_auth")
		return tls
	}
	set := func(name, part string, values section) choice {
		return choice{name, func(file section) { maps.Copy(file[part].(section), values) }}
	}
	listeners := func(name string, all ...section) choice {
		return choice{name, func(file section) {
			var list []section
			for i, l := range all {
				l = maps.Clone(l)
				l["name"], l["bind"] = fmt.Sprint("listener", i), []string{v.node.Client, v.second}[i]
				list = append(list, l)
			}
			file["listeners"] = list
		}}
	}
	tokens := func(name string, claims section) choice {
		l := listeners(name, section{"sasl": "OAUTHBEARER"})
		claims["sasl.oauthbearer.jwks.endpoint.url"] = v.file("right/keys.json")
		return choice{name, func(file section) {
			l.apply(file)
			maps.Copy(file["kafka"].(section), claims)
		}}
	}
	scram, mutual := section{"sasl": "SCRAM-SHA-512"}, section{"tls": certificates("listener-ca.pem", "require")}
	return [][]choice{
		{
			listeners("scram", scram),
			listeners("plain", section{"sasl": "PLAIN", "tls": certificates("listener-ca.pem", "none")}),
			listeners("mutual", mutual),
			listeners("optional-certificate", section{"tls": certificates("listener-ca.pem", "request")}),
			listeners("scram+open", scram, section{}),
			listeners("mutual+open", mutual, section{}),
			tokens("tokens", section{"sasl.oauthbearer.expected.issuer": issuer, "sasl.oauthbearer.expected.audience": "kafka"}),
			tokens("any-token", section{}),
		},
		{
			set("acls", "kafka", section{"authorizer.enable": true}),
			set("undecided", "kafka", nil),
		},
		{
			set("alone", "cluster", nil),
			set("peers", "cluster", section{"peers": map[int]string{1: v.node.Broker, 2: v.absent}}),
		},
		{
			set("no-peer-tls", "cluster", nil),
			set("peer-tls", "cluster", section{"tls": peerTLS("ca.pem")}),
			set("one-authority", "cluster", section{"tls": peerTLS("listener-ca.pem")}),
			{"backend-tls", func(file section) { file["consensus"].(section)["peer"].(section)["tls"] = peerTLS("ca.pem") }},
		},
		{
			set("admin-auto", "admin", nil),
			set("admin-users", "admin", section{"auth": "users"}),
		},
		{
			set("http", "admin", nil),
			set("https", "admin", section{"tls": certificates("listener-ca.pem", "none")}),
			set("https-optional", "admin", section{"tls": certificates("listener-ca.pem", "request")}),
			set("https-mutual", "admin", section{"tls": certificates("listener-ca.pem", "require")}),
		},
	}
}

func combine(parts [][]choice) [][]choice {
	all := [][]choice{nil}
	for _, choices := range parts {
		var longer [][]choice
		for _, begun := range all {
			for _, c := range choices {
				longer = append(longer, append(slices.Clone(begun), c))
			}
		}
		all = longer
	}
	return all
}

// configure writes the node's file, and loads it as config validate does.
func (v *vault) configure(t *testing.T, choices []choice) (configs.Config, error) {
	must.NoError(t, os.WriteFile(v.node.ConfigFile(), v.open, 0o600))
	must.NoError(t, v.node.Edit(func(file section) {
		delete(file["consensus"].(section), "peers")
		file["kafka"] = section{"super.users": "User:admin;User:CN=quorate-node"}
		for _, c := range choices {
			c.apply(file)
		}
	}))
	return configs.Load(configs.Source{Path: v.node.ConfigFile()})
}

// try starts the node, and returns what a stranger and alice could do.
func (v *vault) try(t *testing.T, cfg configs.Config) (breaches []string) {
	for _, guards := range []string{"secured-with", "restricted-by"} { // the previous combination may have had more
		must.NoError(t, os.RemoveAll(v.node.DataDir()+"/"+guards))
	}
	must.NoError(t, v.node.Start())
	defer func() { must.NoError(t, v.node.Stop(step(t))) }()
	i := newIntruder(t, v, cfg)
	must.NoError(t, lab.Await(step(t), "the node to be ready", func(context.Context) (bool, string) {
		status, body := i.askAdmin(i.certified, "", "GET /readyz")
		const others = 3 // for operators, and of the plugins for metadata and for topics
		want := len(cfg.Listeners) + others
		if cfg.Joinable() {
			want++
		}
		return status == http.StatusOK && len(openports.Of(t, v.node)) >= want, body
	}))
	return i.tryEverything()
}

// Whatever a file with logins or ACLs says, it is refused, or it keeps strangers and users without ACLs out of every port.
//
//test:gate -combinations.every=37
//test:long
func TestAcceptedFilesAreClosed(t *testing.T) {
	for b, backend := range backends {
		t.Run(backend, func(t *testing.T) {
			t.Parallel()
			v, accepted := newVault(t, backend), 0
			for _, choices := range combine(v.parts()) {
				cfg, err := v.configure(t, choices)
				if err != nil {
					continue
				}
				hasLogins := cfg.HasLogins() || cfg.AdminNeedsUser() || cfg.Admin.TLS.ClientAuth == "require"
				if !hasLogins && !slices.Contains(cfg.Guards(), configs.GuardACLs) { // it asks for no security
					continue
				}
				accepted++
				if accepted%*every != 0 || accepted / *every % len(backends) != b {
					continue
				}
				var names []string
				for _, c := range choices {
					names = append(names, c.name)
				}
				for _, breach := range v.try(t, cfg) {
					t.Errorf("%s: %s", strings.Join(names, " "), breach)
				}
			}
			t.Logf("%d combinations are accepted", accepted)
		})
	}
}

// The intruder finds each way in that a file accepts by name, so it would notice one that is open by accident.
func TestIntruderFindsOpenWays(t *testing.T) {
	v := newVault(t, backends[0])
	cfg, err := v.configure(t, []choice{named(v.parts(), "scram+open"), {"open", func(file section) {
		file["kafka"].(section)["authorizer.enable"] = false
		file["listeners"].([]section)[1]["allow_plaintext"] = true
		file["cluster"].(section)["insecure_peers"] = true
		file["admin"].(section)["auth"] = "none"
	}}})
	must.NoError(t, err)
	found := strings.Join(v.try(t, cfg), "\n")
	for _, want := range []string{
		"a stranger reads at " + v.second, v.node.Broker + " admits a stranger", v.node.Raft + " admits a stranger",
		"a stranger may GET /consensus/snapshot", "a stranger reads in the console", "alice reads in the console",
		"alice reads at " + v.node.Client, "alice may write", "alice may change a password",
	} {
		if !strings.Contains(found, want) {
			t.Errorf("got\n%s\nwant %q", found, want)
		}
	}
}

// Until the last node's file has an issuer, the cluster has none. A node then goes by its own file.
func TestTokensOfAnotherIssuerAreRefusedBeforeTheFilesAgree(t *testing.T) {
	const setting = "sasl.oauthbearer.expected.issuer"
	v := newVault(t, backends[0])
	must.NoError(t, v.Start(step(t)))
	run(t, "", binary, "broker", "config", "set", setting+"=", "-b", v.node.Client)
	must.NoError(t, v.node.Stop(step(t)))
	parts := v.parts()
	cfg, err := v.configure(t, []choice{named(parts, "tokens"), named(parts, "acls"), {"another issuer", func(file section) {
		file["kafka"].(section)[setting] = "https://other.example"
	}}})
	must.NoError(t, err)
	must.NoError(t, v.Start(step(t)))
	client := newIntruder(t, v, cfg).logIn(cfg.Listeners[0])
	defer client.Close()
	if err := client.Ping(step(t)); !errors.Is(err, kerr.SaslAuthenticationFailed) {
		t.Errorf("got %v, want the token refused", err)
	}
}

func named(parts [][]choice, name string) choice {
	all := slices.Concat(parts...)
	return all[slices.IndexFunc(all, func(c choice) bool { return c.name == name })]
}
