//go:build integration

package upgrade

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/quorate/quorate/test/must"
)

// checkLogins logs in as each user, and checks that the ACLs decide what that user may do.
func (s *sample) checkLogins(ctx context.Context, t *testing.T) {
	t.Helper()
	const password = "sample-password"
	alice := s.logIn(t, scram.Auth{User: "alice", Pass: password}.AsSha512Mechanism())
	defer alice.Close()
	topics, err := kadm.NewClient(alice).ListTopics(ctx)
	must.NoError(t, err)
	wantLines(t, "topics that alice sees", topics.Names(), "orders")
	alice.AddConsumeTopics("orders")
	must.NoError(t, alice.PollRecords(ctx, 1).Err())
	err = alice.ProduceSync(ctx, &kgo.Record{Topic: "orders"}).FirstErr()
	if !errors.Is(err, kerr.TopicAuthorizationFailed) {
		t.Errorf("alice writes to orders: got %v, want %v", err, kerr.TopicAuthorizationFailed)
	}

	bob := s.logIn(t, scram.Auth{User: "bob", Pass: password}.AsSha256Mechanism())
	defer bob.Close()
	topics, err = kadm.NewClient(bob).ListTopics(ctx)
	must.NoError(t, err)
	wantLines(t, "topics that bob sees", topics.Names(), s.topicsOfBob()...)

	stranger := s.logIn(t, scram.Auth{User: "bob", Pass: "another"}.AsSha256Mechanism())
	defer stranger.Close()
	if err := stranger.Ping(ctx); !errors.Is(err, kerr.SaslAuthenticationFailed) {
		t.Errorf("log in with a wrong password: got %v, want %v", err, kerr.SaslAuthenticationFailed)
	}
}

// logIn returns a client of a user. It is not idempotent, which would need a permission of its own.
func (s *sample) logIn(t *testing.T, user sasl.Mechanism) *kgo.Client {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(s.login), kgo.SASL(user), kgo.DisableIdempotentWrite(), kgo.MetadataMinAge(50*time.Millisecond))
	must.NoError(t, err)
	return client
}

// topicsOfBob returns all topics but ledger, which an ACL denies him.
func (s *sample) topicsOfBob() []string {
	topics := []string{"orders", "table"}
	for first, added := range map[release][]string{
		withLoglets:     {"jobs"},
		withTiering:     {"history", "copied", "promoted"},
		withBackups:     {"bulk"},
		withDeadLetters: {"chores", "dlq.chores"},
	} {
		if s.has(first) {
			topics = append(topics, added...)
		}
	}
	return topics
}

func (s *sample) checkACLsAndQuotas(ctx context.Context, t *testing.T) {
	t.Helper()
	all := kadm.NewACLs().AnyResource().ResourcePatternType(kadm.ACLPatternAny).Operations().Allow().AllowHosts().Deny().DenyHosts()
	results, err := s.admin.DescribeACLs(ctx, all)
	must.NoError(t, err)
	var acls []string
	for _, r := range results {
		must.NoError(t, r.Err)
		for _, a := range r.Described {
			acls = append(acls, fmt.Sprintf("%s %s from %s: %s %s %s %s", a.Permission, a.Principal, a.Host, a.Operation, a.Pattern, a.Type, a.Name))
		}
	}
	want := []string{
		"ALLOW User:alice from *: READ LITERAL TOPIC orders",
		"ALLOW User:alice from *: READ PREFIXED GROUP app-",
		"ALLOW User:bob from *: ALL LITERAL TOPIC *",
		"DENY User:bob from 127.0.0.1: ALL LITERAL TOPIC ledger",
	}
	if s.has(withBackups) {
		want = append(want, "ALLOW User:carol from 192.0.2.0/24: READ LITERAL TOPIC jobs")
	}
	wantLines(t, "ACLs", acls, want...)

	entities, err := s.admin.DescribeClientQuotas(ctx, false, nil)
	must.NoError(t, err)
	var quotas []string
	for _, e := range entities {
		for _, v := range e.Values {
			quotas = append(quotas, fmt.Sprintf("%s %s=%.0f", e.Entity, v.Key, v.Value))
		}
	}
	wantLines(t, "quotas", quotas, "{user=alice} producer_byte_rate=1048576")
}
