//go:build integration

package security

import (
	"context"
	"crypto/tls"
	"fmt"
	"net/http"
	"os"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// startWithCertificatesOnly starts a node with ACLs and no passwords, whose super user is CN=root.
// It returns the node, and the directory with the certificates of root and bob.
func startWithCertificatesOnly(t *testing.T, backend string) (n *lab.Node, dir string) {
	dir = t.TempDir() + "/secure"
	run(t, "", binary, "init", dir)
	for _, user := range []string{"root", "bob"} {
		run(t, "", binary, "certificate", "client", dir+"/"+user, user, "--authority", dir+"/authority")
	}
	c, err := lab.New(lab.Options{Binary: binary, Dir: t.TempDir(), Backend: backend, Nodes: 1, Kafka: section{
		"authorizer.enable": true, "super.users": "User:CN=root",
	}})
	must.NoError(t, err)
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(c.Logs(15))
		}
		must.NoError(t, c.Close())
	})
	certificate := func(clientAuth string) section {
		return section{"ca": dir + "/node-1/listener-ca.pem", "cert": dir + "/node-1/node.pem", "key": dir + "/node-1/node.key", "client_auth": clientAuth}
	}
	n = c.Node(1)
	var file section
	must.NoError(t, yaml.Unmarshal([]byte(read(t, n.ConfigFile())), &file))
	file["listeners"] = []section{{"name": "mutual", "bind": n.Client, "tls": certificate("require")}}
	file["admin"] = section{"bind": n.Admin, "tls": certificate("request")}
	content, err := yaml.Marshal(file)
	must.NoError(t, err)
	must.NoError(t, os.WriteFile(n.ConfigFile(), content, 0o600))
	must.NoError(t, n.Start())
	return n, dir
}

func TestAdminListenerObeysACLsWithCertificatesOnly(t *testing.T) {
	for _, backend := range backends {
		t.Run(backend, func(t *testing.T) {
			n, dir := startWithCertificatesOnly(t, backend)
			nobody := trusting(t, dir+"/root/ca.pem")
			root, bob := presenting(t, nobody, dir+"/root/client"), presenting(t, nobody, dir+"/bob/client")
			ask := func(as *tls.Config, method, path string) string {
				req, err := http.NewRequestWithContext(step(t), method, "https://"+n.Admin+path, http.NoBody)
				must.NoError(t, err)
				resp, err := (&http.Transport{TLSClientConfig: as, DisableKeepAlives: true}).RoundTrip(req)
				if err != nil {
					return err.Error()
				}
				defer resp.Body.Close()
				return fmt.Sprint(resp.StatusCode)
			}
			want := func(status string, as *tls.Config, method string, paths ...string) {
				t.Helper()
				for _, path := range paths {
					if got := ask(as, method, path); got != status {
						t.Errorf("%s %s: got %s, want %s", method, path, got, status)
					}
				}
			}
			must.NoError(t, lab.Await(step(t), "the node serves its metadata", func(context.Context) (bool, string) {
				got := ask(nobody, "GET", "/readyz") + ask(root, "GET", "/consensus/snapshot") + ask(bob, "GET", "/consensus")
				return got == "200200403", got
			}))
			grant := func(operation string) {
				run(t, "",
					binary, "acl", "add", "--user", "CN=bob", "--cluster", "-b", n.Client, "--timeout", "2m",
					"--tls-ca", dir+"/root/ca.pem", "--tls-cert", dir+"/root/client.pem", "--tls-key", dir+"/root/client.key", "--operation", operation)
			}
			for _, as := range []*tls.Config{nobody, bob} {
				want("200", as, "GET", "/livez", "/metrics")
				want("403", as, "GET", "/consensus", "/consensus/snapshot", "/debug/pprof/")
				want("403", as, "POST", "/consensus/members", "/consensus/transfer-leader")
			}
			grant("describe")
			want("200", bob, "GET", "/consensus")
			want("403", bob, "GET", "/consensus/snapshot")
			grant("alter")
			want("200", bob, "GET", "/consensus/snapshot")
		})
	}
}
