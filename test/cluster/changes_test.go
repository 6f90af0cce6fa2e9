//go:build integration

package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/test/must"
)

// changes is a client that changes the metadata again and again. Each change sets a quota for a new client id, so no
// later change can hide its loss.
type changes struct {
	stop func()

	mu       sync.Mutex
	acked    []string // client ids
	failures []error
	slowest  time.Duration
}

// startChanges starts the client. If topics is set, it also creates and deletes a topic with every tenth change; the
// cluster refuses both if it applies them twice.
func startChanges(ctx context.Context, t *testing.T, c *lab.Cluster, every time.Duration, topics bool) *changes {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.AlwaysRetryEOF(), kgo.MetadataMinAge(10*time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return 20 * time.Millisecond }), kgo.RequestRetries(1000))
	must.NoError(t, err)
	running, cancel := context.WithCancel(ctx)
	var done sync.WaitGroup
	ch := &changes{stop: func() {
		cancel()
		done.Wait()
	}}
	t.Cleanup(ch.stop)
	done.Go(func() {
		defer client.Close()
		admin := kadm.NewClient(client)
		for n := 0; running.Err() == nil; n++ {
			name := fmt.Sprint("change-", n)
			ch.do(running, name, func() error { return setQuota(running, admin, name) })
			if topics && n%10 == 0 {
				ch.do(running, "", func() error {
					_, err := admin.CreateTopic(running, 1, 1, nil, name)
					return err
				})
				ch.do(running, "", func() error {
					_, err := admin.DeleteTopic(running, name)
					return err
				})
			}
			sleep.For(running, every)
		}
	})
	return ch
}

func setQuota(ctx context.Context, admin *kadm.Client, clientID string) error {
	altered, err := admin.AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "client-id", Name: &clientID}},
		Ops:    []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 1 << 20}},
	}})
	if err != nil {
		return err
	}
	return altered[0].Err
}

// do makes one change and records its outcome. A change of a quota has a client id.
func (ch *changes) do(ctx context.Context, clientID string, change func() error) {
	begun := time.Now()
	err := change()
	ch.mu.Lock()
	defer ch.mu.Unlock()
	ch.slowest = max(ch.slowest, time.Since(begun))
	switch {
	case err == nil && clientID != "":
		ch.acked = append(ch.acked, clientID)
	case err != nil && ctx.Err() == nil:
		ch.failures = append(ch.failures, fmt.Errorf("metadata change at %s: %w", begun.UTC().Format("15:04:05.000"), err))
	}
}

// takeSlowest returns the duration of the slowest change since the last call.
func (ch *changes) takeSlowest() time.Duration {
	ch.mu.Lock()
	defer ch.mu.Unlock()
	slowest := ch.slowest
	ch.slowest = 0
	return slowest
}

// outcomes returns the client ids of the acknowledged changes, and the errors of the failed ones.
func (ch *changes) outcomes() ([]string, error) {
	ch.mu.Lock()
	defer ch.mu.Unlock()
	return slices.Clone(ch.acked), errors.Join(ch.failures...)
}

// awaitProgress waits for an acknowledged change that was requested after the call.
func (ch *changes) awaitProgress(ctx context.Context) error {
	before, _ := ch.outcomes()
	return lab.Await(ctx, "a change of the metadata", func(context.Context) (bool, string) {
		now, err := ch.outcomes()
		return len(now) >= len(before)+2, fmt.Sprintf("%d changes, failures: %v", len(now), err)
	})
}

// verify waits until every node shows every change that was acknowledged before the call.
func (ch *changes) verify(ctx context.Context, t *testing.T, c *lab.Cluster) {
	t.Helper()
	acked, _ := ch.outcomes()
	for _, n := range c.Nodes() {
		must.NoError(t, lab.Await(ctx, fmt.Sprintf("node %d to show %d changes", n.ID, len(acked)), func(ctx context.Context) (bool, string) {
			shown, err := quotasOn(ctx, n)
			lost := slices.DeleteFunc(slices.Clone(acked), func(id string) bool { return shown[id] })
			return len(lost) == 0, fmt.Sprintf("%d are missing, such as %v; %v", len(lost), lost[:min(3, len(lost))], err)
		}))
	}
}

// quotasOn returns the client ids that have a quota in one node's image.
func quotasOn(ctx context.Context, n *lab.Node) (map[string]bool, error) {
	client, err := lab.Client(n.Client)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	resp, err := kmsg.NewPtrDescribeClientQuotasRequest().RequestWith(ctx, client.SeedBrokers()[0]) // the client would ask any node
	if err != nil {
		return nil, err
	}
	ids := map[string]bool{}
	for _, e := range resp.Entries {
		ids[*e.Entity[0].Name] = true
	}
	return ids, kerr.ErrorForCode(resp.ErrorCode)
}
