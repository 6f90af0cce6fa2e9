package main

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/quorate/quorate/cmd/lab"
)

// securityCost measures what a login, ACLs and TLS cost an application that is not a super user.
func securityCost(ctx context.Context, r *runner) (rows []row, err error) {
	c := &contest{runner: r, nodes: 1}
	defer c.close()
	for _, start := range []func() (*server, error){
		func() (*server, error) { return r.start(ctx, r.options(1)) },
		func() (*server, error) { return r.startSecured(ctx, "SCRAM and ACLs", false) },
		func() (*server, error) { return r.startSecured(ctx, "SCRAM, ACLs and TLS", true) },
	} {
		s, err := start()
		if err != nil {
			return nil, err
		}
		c.servers = append(c.servers, s)
		if err := warm(ctx, s, fullSpeed); err != nil {
			return nil, err
		}
	}
	once := fullSpeed
	once.noisy = false // six turns of three more servers would add minutes
	outcomes, err := c.run(ctx, once)
	if err != nil {
		return nil, err
	}
	for _, s := range c.servers[1:] {
		for _, f := range fullSpeed.figures {
			rows = append(rows, row{
				name: fmt.Sprintf("one node with %s, full speed: %s", s.name, f.name), format: f.format,
				ours: f.values(outcomes[s.name]), reference: "an open listener", theirs: f.values(outcomes[r.binary]),
			})
		}
	}
	return rows, nil
}

// startSecured starts a node whose clients log in as an ordinary user.
func (r *runner) startSecured(ctx context.Context, name string, encrypted bool) (*server, error) {
	c, err := r.configure(r.options(1))
	if err != nil {
		return nil, err
	}
	password, passwordFile := rand.Text(), filepath.Join(c.Dir, "password")
	if err := os.WriteFile(passwordFile, []byte(password), 0o600); err != nil {
		return nil, err
	}
	c.Env = append(c.Env, "QUORATE_LISTENERS__0__SASL=SCRAM-SHA-512", "QUORATE_ADMIN__AUTH=none",
		"QUORATE_FIRST_USER__NAME=admin", "QUORATE_FIRST_USER__PASSWORD_FILE="+passwordFile,
		"QUORATE_KAFKA__AUTHORIZER_ENABLE=true", "QUORATE_KAFKA__SUPER_USERS=User:admin")
	flags := []string{"--login", "admin", "--password-file", passwordFile, "-b", c.Node(1).Client}
	login := []kgo.Opt{kgo.SASL(scram.Auth{User: "shop", Pass: password}.AsSha512Mechanism())}
	if encrypted {
		ca, config, err := encrypt(c)
		if err != nil {
			return nil, err
		}
		flags, login = append(flags, "--tls-ca", ca), append(login, kgo.DialTLSConfig(config))
	}
	s, err := r.serve(ctx, c)
	if err != nil {
		return nil, err
	}
	s.name, s.login = name, login
	others := []string{"acl", "add", "--user", "shop", "--operation", "all"}
	for i := range 1000 { // a realistic number of ACLs to search
		others = append(others, "--topic", "other-"+strconv.Itoa(i))
	}
	for _, command := range [][]string{
		{"user", "create", "shop", "--new-password-file", passwordFile},
		{"acl", "add", "--user", "shop", "--operation", "all", "--topic", "*"},
		others,
	} {
		if _, stderr, err := c.Run(ctx, slices.Concat(command, flags)...); err != nil {
			s.stop()
			return nil, fmt.Errorf("quorate %s: %w: %s", command[0], err, stderr)
		}
	}
	return s, nil
}

// encrypt gives a cluster's client listener a certificate.
func encrypt(c *lab.Cluster) (caFile string, client *tls.Config, err error) {
	certs, err := lab.NewCertificates(filepath.Join(c.Dir, "tls"))
	if err != nil {
		return "", nil, err
	}
	if err := certs.Issue("node"); err != nil {
		return "", nil, err
	}
	c.Env = append(c.Env, "QUORATE_LISTENERS__0__TLS__CERT="+certs.Cert("node"), "QUORATE_LISTENERS__0__TLS__KEY="+certs.Key("node"))
	pem, err := os.ReadFile(certs.CA())
	client = &tls.Config{RootCAs: x509.NewCertPool()}
	client.RootCAs.AppendCertsFromPEM(pem)
	return certs.CA(), client, err
}
