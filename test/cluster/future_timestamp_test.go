//go:build integration

package cluster

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// The log, health and topic describe name a timestamp that stops retention, and the command that they advise ends that.
func TestFutureTimestampIsNamed(t *testing.T) {
	c := start(t, lab.Options{Backend: "etcd-raft", Nodes: 1, Kafka: map[string]any{"log.retention.check.interval.ms": 50}})
	ctx, n := within(t, time.Minute), c.Nodes()[0]
	must.NoError(t, c.CreateTopic(ctx, n, "orders", 1, 1, map[string]*string{
		"retention.ms": new("1"), "message.timestamp.after.max.ms": new("9223372036854775807"),
	}))
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...))
	must.NoError(t, err)
	defer client.Close()
	must.NoError(t, client.ProduceSync(ctx, &kgo.Record{Topic: "orders", Timestamp: time.Date(2200, 1, 1, 0, 0, 0, 0, time.UTC)}).FirstErr())

	must.NoError(t, lab.Await(ctx, "a warning in the log", func(context.Context) (bool, string) {
		log, err := n.Log()
		must.NoError(t, err)
		return strings.Contains(log, "a timestamp from the future"), "there is none"
	}))
	const advice = "topic trim --partition 0 --before-offset 1 orders"
	o := operator{t: t, c: c}
	wantNamed := func(want bool) {
		t.Helper()
		for _, command := range []string{"cluster health", "topic describe orders"} {
			out := o.run(ctx, command)
			if named := strings.Contains(out, "2200-01-01") && strings.Contains(out, advice); named != want {
				t.Errorf("%s names the timestamp: %t, want %t:\n%s", command, named, want, out)
			}
		}
	}
	wantNamed(true)
	o.run(ctx, advice)
	wantNamed(false)
}
