//go:build integration

package compat

import (
	"encoding/json"
	"io"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/test/must"
)

// startDev runs serve --dev on free ports until the test ends.
func startDev(t *testing.T) (bootstrap, admin string) {
	t.Helper()
	cmd := exec.CommandContext(within(t, time.Minute), binary, "serve", "--dev", "--port=0", "--output=json", "--log-level=warn")
	cmd.Stderr, cmd.WaitDelay = t.Output(), time.Minute
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	out, err := cmd.StdoutPipe()
	must.NoError(t, err)
	must.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // it reports the end of the test's context
	var serving struct{ Bootstrap, Admin string }
	must.NoError(t, json.NewDecoder(out).Decode(&serving))
	return serving.Bootstrap, serving.Admin
}

// One refusal can cost librdkafka's first group three seconds.
func TestDevNodeRefusesNoFirstClient(t *testing.T) {
	for name, read := range map[string]func(t *testing.T, bootstrap string) []string{
		"librdkafka": func(t *testing.T, bootstrap string) []string {
			need(t, "kcat", "apt-get install kcat")
			got, err := command(within(t, time.Minute), nil, "kcat", "-q", "-b", bootstrap, "-c", "1", "-X", "auto.offset.reset=earliest", "-G", "billing", "orders")
			must.NoError(t, err)
			return got
		},
		"franz-go": func(t *testing.T, bootstrap string) []string {
			client, err := kgo.NewClient(kgo.SeedBrokers(bootstrap), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"))
			must.NoError(t, err)
			defer client.Close()
			fetches := client.PollRecords(within(t, time.Minute), 1)
			must.NoError(t, fetches.Err())
			return []string{string(fetches.Records()[0].Value)}
		},
	} {
		t.Run(name, func(t *testing.T) {
			bootstrap, admin := startDev(t)
			produceInTransaction(t, bootstrap, &kgo.Record{Topic: "orders", Value: []byte("one lamp")})
			same(t, read(t, bootstrap), []string{"one lamp"})

			resp, err := http.Get("http://" + admin + "/metrics")
			must.NoError(t, err)
			defer resp.Body.Close()
			metrics, err := io.ReadAll(resp.Body)
			must.NoError(t, err)
			if !regexp.MustCompile(`quorate_requests_total\{api="JoinGroup",error="NONE".* [1-9]`).Match(metrics) {
				t.Errorf("no JoinGroup is counted in:\n%s", metrics)
			}
			if refused := regexp.MustCompile(`quorate_requests_total\{.*error="\w*(COORDINATOR|CONCURRENT).*\} [1-9].*`).FindAll(metrics, -1); refused != nil {
				t.Errorf("got %s, want no such errors", refused)
			}
		})
	}
}

func produceInTransaction(t *testing.T, bootstrap string, record *kgo.Record) {
	t.Helper()
	ctx := within(t, time.Minute)
	client, err := kgo.NewClient(kgo.SeedBrokers(bootstrap), kgo.TransactionalID("shop"), kgo.AllowAutoTopicCreation())
	must.NoError(t, err)
	defer client.Close()
	must.NoError(t, client.BeginTransaction())
	must.NoError(t, client.ProduceSync(ctx, record).FirstErr())
	must.NoError(t, client.EndTransaction(ctx, kgo.TryCommit))
}
