//go:build integration

package cluster

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// The coordinators lose their records, as with a power cut and a dead plugin. After the restore, a transaction that they had
// known is aborted on both kinds of topic. One that is alive outlasts it, and commits.
//
//test:gate
func TestRestoreLeavesNoTransactionHanging(t *testing.T) {
	c := tally{start(t, lab.Options{Backend: backends[0], Nodes: 3, Kafka: map[string]any{"transaction.state.log.num.partitions": coordinatorPartitions}}), t, nil}
	ctx, topics := within(t, 2*time.Minute), []string{"plain", "carried"}
	for _, topic := range topics {
		must.NoError(t, c.CreateTopicOn(ctx, topic, 1, c.Nodes()...))
	}
	must.NoError(t, c.Move(ctx, backends[0], "carried"))
	begin := func(id string) *kgo.Client {
		client, err := lab.ClientWith([]kgo.Opt{kgo.TransactionalID(id), kgo.TransactionTimeout(10 * time.Minute)}, c.Bootstrap()...)
		must.NoError(t, err)
		t.Cleanup(client.Close)
		must.NoError(t, client.BeginTransaction())
		for _, topic := range topics {
			must.NoError(t, client.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte(id)}).FirstErr())
		}
		return client
	}
	begin("forgotten")
	stopTogether(ctx, t, c.Cluster)
	for _, n := range c.Nodes() {
		dirs, err := filepath.Glob(filepath.Join(n.DataDir(), "__transaction_state-*"))
		must.NoError(t, err)
		for _, dir := range dirs {
			must.NoError(t, os.RemoveAll(dir))
		}
	}
	offline(ctx, t, c.Nodes(), 0, "Restored", "snapshot", "restore")
	must.NoError(t, c.Start(ctx))

	alive := begin("alive")
	awaitOutput(ctx, t, c.Cluster, []string{"cluster", "health", "-b", c.Node(1).Client}, "from offset 0", "its coordinator had forgotten it")
	must.NoError(t, alive.EndTransaction(ctx, kgo.TryCommit))

	reader, err := lab.ClientWith([]kgo.Opt{kgo.ConsumeTopics(topics...), kgo.FetchIsolationLevel(kgo.ReadCommitted())}, c.Bootstrap()...)
	must.NoError(t, err)
	defer reader.Close()
	var got []string
	for len(got) < len(topics) && ctx.Err() == nil {
		reader.PollFetches(ctx).EachRecord(func(r *kgo.Record) { got = append(got, r.Topic+" "+string(r.Value)) })
	}
	slices.Sort(got)
	if want := []string{"carried alive", "plain alive"}; !slices.Equal(got, want) {
		t.Errorf("read_committed gets %q, want %q", got, want)
	}
}
