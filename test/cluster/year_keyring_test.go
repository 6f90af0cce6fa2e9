//go:build integration && linux

package cluster

import (
	"context"
	cryptorand "crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// bootstrapName stands for a DNS name that leads to the current brokers, wherever they have moved.
const bootstrapName = "brokers.invalid:9092"

// keyring holds the certificates and passwords of a secure cluster, and connects clients to it.
type keyring struct {
	t         *testing.T
	dir       string
	authority string // the output of quorate init whose authority signs
	passwords map[string]string
	serial    int // for the names of directories

	// Clients read these.
	roots   atomic.Pointer[x509.CertPool]
	brokers atomic.Pointer[[]string]
}

func newKeyring(t *testing.T) *keyring {
	k := &keyring{t: t, dir: clusterDir(t), passwords: map[string]string{}}
	for _, user := range []string{adminUser, shopUser, strangerUser} {
		k.passwords[user] = cryptorand.Text()
		must.NoError(t, os.WriteFile(k.passwordFile(user), []byte(k.passwords[user]), 0o600))
	}
	k.newAuthority()
	k.trust(k.authority)
	return k
}

func (k *keyring) passwordFile(user string) string { return filepath.Join(k.dir, user+".password") }

func (k *keyring) caFile() string { return filepath.Join(k.dir, "ca.pem") }

func (k *keyring) nodeDir(id int) string { return filepath.Join(k.dir, fmt.Sprint("node-", id)) }

// generate runs a command whose first argument is a new directory, and returns that.
func (k *keyring) generate(command string, args ...string) (dir string) {
	k.serial++
	dir = filepath.Join(k.dir, strconv.Itoa(k.serial))
	runProgram(k.t, binary, slices.Concat(strings.Fields(command), []string{dir}, args)...)
	return dir
}

func runProgram(t *testing.T, program string, args ...string) {
	t.Helper()
	if out, err := exec.CommandContext(t.Context(), program, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s %s: %v\n%s", program, args, err, out)
	}
}

func (k *keyring) newAuthority() { k.authority = k.generate("init") }

// trust makes nodes and clients trust exactly the given authorities.
func (k *keyring) trust(authorities ...string) {
	var bundle []byte
	for _, dir := range authorities {
		ca, err := os.ReadFile(filepath.Join(dir, "node-1", "ca.pem"))
		must.NoError(k.t, err)
		bundle = append(bundle, ca...)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(bundle)
	k.roots.Store(roots)
	must.NoError(k.t, errors.Join(os.WriteFile(k.caFile()+".new", bundle, 0o600), os.Rename(k.caFile()+".new", k.caFile())))
}

// issue gives a node a new certificate by swapping a symbolic link, as Kubernetes does.
func (k *keyring) issue(id int, host string) {
	dir, link := k.generate("certificate node", host, "--authority", filepath.Join(k.authority, "authority")), k.nodeDir(id)
	must.NoError(k.t, errors.Join(os.Symlink(dir, link+".new"), os.Rename(link+".new", link)))
}

// secure puts TLS and authentication on every listener in a config file.
func (k *keyring) secure(n *lab.Node, file map[string]any) {
	type section = map[string]any
	certificate := section{"ca": k.caFile(), "cert": k.nodeDir(n.ID) + "/node.pem", "key": k.nodeDir(n.ID) + "/node.key"}
	file["listeners"] = []section{{"name": "clients", "bind": n.Client, "tls": certificate, "sasl": []string{"SCRAM-SHA-512"}}}
	file["admin"] = section{"bind": n.Admin, "tls": certificate, "auth": "users"}
	file["first_user"] = section{"name": adminUser, "password_file": k.passwordFile(adminUser)}
	cluster := file["cluster"].(section)
	cluster["tls"] = certificate
	delete(cluster, "insecure_peers")
}

func (k *keyring) dialBroker(ctx context.Context, network, address string) (net.Conn, error) {
	switch brokers := *k.brokers.Load(); {
	case address == bootstrapName:
		address = brokers[rand.N(len(brokers))]
	case !slices.Contains(brokers, address): // timeouts at former addresses would stall the clients for minutes
		return nil, &net.OpError{Op: "dial", Net: network, Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}
	}
	return k.dialTLS(ctx, network, address)
}

func (k *keyring) dialTLS(ctx context.Context, network, address string) (net.Conn, error) {
	dialer := tls.Dialer{NetDialer: &net.Dialer{Timeout: 2 * time.Second}, Config: &tls.Config{RootCAs: k.roots.Load()}}
	return dialer.DialContext(ctx, network, address)
}

// application returns a slow application that logs in as a user.
func (k *keyring) application(user string) application {
	login := scram.Auth{User: user, Pass: k.passwords[user]}.AsSha512Mechanism()
	return application{bootstrap: []string{bootstrapName}, dial: k.dialBroker, sasl: []sasl.Mechanism{login}, pace: 3 * time.Second}
}

func (k *keyring) administrator() lab.Login {
	return lab.Login{
		Kafka: k.application(adminUser).login(),
		Admin: asAdministrator{&http.Transport{DialContext: k.dialTLS}, k.passwords[adminUser]},
		Env:   []string{"QUORATE_TLS_CA=" + k.caFile(), "QUORATE_USER=" + adminUser, "QUORATE_PASSWORD_FILE=" + k.passwordFile(adminUser)},
	}
}

type asAdministrator struct {
	transport http.RoundTripper
	password  string
}

func (a asAdministrator) RoundTrip(req *http.Request) (*http.Response, error) {
	req = req.Clone(req.Context())
	req.SetBasicAuth(adminUser, a.password)
	return a.transport.RoundTrip(req)
}
