package main

import (
	"context"
	"io"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/test/quoratetest"
)

// session runs command lines in this process, against a broker of its own.
type session struct {
	t      *testing.T
	ctx    context.Context
	server string
	stdin  string    // of the next command
	stdout io.Writer // of the next command, if not nil
	stderr string    // of the last command
}

func newSession(t *testing.T, settings ...string) *session {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	t.Cleanup(cancel)
	cfg := quoratetest.Config{Settings: map[string]string{"offsets.topic.num.partitions": "1"}}
	for _, s := range settings {
		name, value, _ := strings.Cut(s, "=")
		cfg.Settings[name] = value
	}
	return &session{t: t, ctx: ctx, server: quoratetest.Start(t, cfg).Addrs()[0]}
}

// run splits line at blanks, and returns the command's output and exit code.
func (s *session) run(line string, more ...string) (string, int) {
	var stdout, stderr strings.Builder
	root := rootFor(nil)
	root.SetArgs(append(append(strings.FieldsFunc(line, func(r rune) bool { return r == ' ' }), more...), "--bootstrap", s.server))
	root.SetIn(strings.NewReader(s.stdin))
	root.SetOut(&stdout)
	if s.stdout != nil {
		root.SetOut(s.stdout)
	}
	root.SetErr(&stderr)
	code := cli.ExitCode(root.ExecuteContext(s.ctx), &stderr)
	s.stdin, s.stdout, s.stderr = "", nil, stderr.String()
	return stdout.String(), code
}

// ok runs a command that must succeed and print something that matches want. Runs of blanks count as one.
func (s *session) ok(want, line string, more ...string) string {
	s.t.Helper()
	out, code := s.run(line, more...)
	if code != 0 || s.ctx.Err() != nil || !regexp.MustCompile(want).MatchString(blanks.ReplaceAllString(out, " ")) {
		s.t.Fatalf("%q %q: exit code %d, %v, want 0 and %q:\n%.2000s%s", line, more, code, s.ctx.Err(), want, out, s.stderr)
	}
	return out
}

var blanks = regexp.MustCompile(` +`)

// fails runs a command that must exit with this code and say this.
func (s *session) fails(code int, want, line string, more ...string) {
	s.t.Helper()
	if out, got := s.run(line, more...); got != code || !strings.Contains(s.stderr, want) {
		s.t.Fatalf("%q %q: exit code %d, want %d and %q:\n%.2000s%s", line, more, got, code, want, out, s.stderr)
	}
}

// warned checks the standard error of the last command.
func (s *session) warned(want string) {
	s.t.Helper()
	if !strings.Contains(s.stderr, "warning: ") || !strings.Contains(s.stderr, want) {
		s.t.Fatalf("got %q, want a warning with %q", s.stderr, want)
	}
}

// await repeats a command until its output matches.
func (s *session) await(want, line string) {
	s.t.Helper()
	var out string
	if !kafka.PollUntil(s.ctx, func() bool {
		out, _ = s.run(line)
		return regexp.MustCompile(want).MatchString(blanks.ReplaceAllString(out, " "))
	}) {
		s.t.Fatalf("%q: want %q:\n%s%s", line, want, out, s.stderr)
	}
}

func (s *session) client(opts ...kgo.Opt) *kgo.Client {
	s.t.Helper()
	client, err := kgo.NewClient(append(opts, kgo.SeedBrokers(s.server), kgo.MetadataMinAge(50*time.Millisecond))...)
	s.must(err)
	s.t.Cleanup(client.Close)
	return client
}

// transaction leaves a transaction with these values open, and returns the function that ends it.
func (s *session) transaction(id, topic string, values ...string) (end func(kgo.TransactionEndTry)) {
	s.t.Helper()
	producer := s.client(kgo.TransactionalID(id), kgo.DefaultProduceTopic(topic), kgo.TransactionTimeout(5*time.Minute))
	s.must(producer.BeginTransaction())
	for _, v := range values {
		s.must(producer.ProduceSync(s.ctx, kgo.StringRecord(v)).FirstErr())
	}
	return func(how kgo.TransactionEndTry) { s.must(producer.EndTransaction(s.ctx, how)) }
}

func (s *session) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}
