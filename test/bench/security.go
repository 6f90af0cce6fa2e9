package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/quorate/quorate/cmd/quorate/bench"
	"github.com/quorate/quorate/test/lab"
)

// The variants of the security row. Encryption is separate because it costs per byte, while users
// and ACLs cost per request.
const (
	unsecured = "open"
	withUsers = "SCRAM and ACLs"
	withTLS   = "SCRAM, ACLs and TLS"
)

// securityLoads are the usual batches, and the worst case for checks per request.
var securityLoads = []struct{ name, partitions, batch string }{
	{"64 KiB batches", "12", "64KiB"},
	{"one record per request", "1", "1000"},
}

// securityCost measures what authentication and authorization cost a producer that is not
// a super user.
func securityCost(ctx context.Context, r *runner) ([]figure, error) {
	t := table{}
	err := r.interleave(ctx, []string{unsecured, withUsers, withTLS}, func(variant string) error { return r.produceSecurely(ctx, t, variant) })
	if err != nil {
		return nil, err
	}
	var out []figure
	for _, load := range securityLoads {
		for _, variant := range []string{withUsers, withTLS} {
			secured, open := variant+", "+load.name, unsecured+", "+load.name
			out = append(out, shown("produce 1 KB, "+secured, fmt.Sprintf("%.0f %% of an open listener, at %.0f %% of its CPU per GB: %s",
				100*t.ratio(secured, open, "MB/s"), 100*t.ratio(secured, open, "CPU-s/GB"), t.line(secured)), t))
		}
	}
	return out, nil
}

func (r *runner) produceSecurely(ctx context.Context, t table, variant string) error {
	if err := r.fillMemory(); err != nil {
		return err
	}
	c, err := r.cluster(1, settings(r.modes[0]))
	if err != nil {
		return err
	}
	defer r.discard(c)
	login, err := startSecured(ctx, c, variant)
	if err != nil {
		return fmt.Errorf("%w\n%s", err, c.Logs(20))
	}
	s := &server{bootstrap: c.Bootstrap(), pids: pidsOf(c), cluster: c}
	for _, load := range securityLoads {
		var got bench.ProduceResult
		args := slices.Concat(r.throughputArgs(1, 1000, "-p", load.partitions, "--batch-size", load.batch, "-r", "1"), login)
		if err := r.load(ctx, s, &got, "produce", "load-"+load.partitions, args...); err != nil {
			return err
		}
		name := variant + ", " + load.name
		t.add(name, "MB/s", got.BytesPerSecond/1e6)
		t.add(name, "CPU-s/GB", got.Server.CPUSecondsPerGB)
		fmt.Fprintf(r.log, "%-45s %7.1f MB/s, server %.2f CPU-s/GB\n", name, got.BytesPerSecond/1e6, got.Server.CPUSecondsPerGB)
	}
	return nil
}

// startSecured starts a node configured for the variant, and returns the producer's flags.
func startSecured(ctx context.Context, c *lab.Cluster, variant string) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	if variant == unsecured {
		return nil, c.Start(ctx)
	}
	password := filepath.Join(c.Dir, "password")
	if err := os.WriteFile(password, []byte(rand.Text()), 0o600); err != nil {
		return nil, err
	}
	flags := []string{"--password-file", password}
	c.Env = append(c.Env, "QUORATE_LISTENERS__0__SASL=SCRAM-SHA-512", "QUORATE_ADMIN__AUTH=none",
		"QUORATE_FIRST_USER__NAME=admin", "QUORATE_FIRST_USER__PASSWORD_FILE="+password,
		"QUORATE_KAFKA__AUTHORIZER_ENABLE=true", "QUORATE_KAFKA__SUPER_USERS=User:admin")
	if variant == withTLS {
		certs, err := lab.NewCertificates(filepath.Join(c.Dir, "tls"))
		if err == nil {
			err = certs.Issue("node")
		}
		if err != nil {
			return nil, err
		}
		c.Env = append(c.Env, "QUORATE_LISTENERS__0__TLS__CERT="+certs.Cert("node"), "QUORATE_LISTENERS__0__TLS__KEY="+certs.Key("node"))
		flags = append(flags, "--tls-ca", certs.CA())
	}
	if err := c.Start(ctx); err != nil {
		return nil, err
	}
	grant := []string{"acl", "add", "--user", "producer", "--operation", "all"}
	for i := range 1000 { // a realistic number of ACLs to search
		grant = append(grant, "--topic", "load-"+strconv.Itoa(i))
	}
	for _, command := range [][]string{{"user", "create", "producer", "--new-password-file", password}, grant} {
		if _, stderr, err := c.Run(ctx, slices.Concat(command, flags, []string{"--login", "admin", "-b", c.Node(1).Client})...); err != nil {
			return nil, fmt.Errorf("quorate %s: %w: %s", command[0], err, stderr)
		}
	}
	return append(flags, "--user", "producer"), nil
}
