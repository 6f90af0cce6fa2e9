package consume

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/protocol/adminrpc"
)

// The pause between two questions about the object store doubles from the first of these to the second.
const minStorePause, maxStorePause = time.Second, 8 * time.Second

// storeWatch tells the user when tiered records cannot be read. Clients retry that error silently.
type storeWatch struct {
	failing atomic.Pointer[[]adminrpc.TieredPartition]
	stop    func()
}

// watchStore asks the leaders of those topics that are tiered, until stop is called.
func (f *consumeFlags) watchStore(cmd *cobra.Command, topics []string) (*storeWatch, error) {
	client, err := f.conn.NewClient()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(cmd.Context())
	var wg sync.WaitGroup
	w := &storeWatch{stop: func() { cancel(); wg.Wait() }}
	w.failing.Store(new([]adminrpc.TieredPartition))
	wg.Go(func() {
		defer client.Close()
		for pause := minStorePause; len(topics) > 0 && sleep.OrError(ctx, pause) == nil; pause = min(2*pause, maxStorePause) {
			var failing []adminrpc.TieredPartition
			topics, failing = failingTiers(ctx, client, topics)
			if before := w.failing.Swap(&failing); len(failing) > 0 && len(*before) == 0 {
				p := failing[0]
				cli.Warnf(cmd, "reads of %s-%d before offset %d may have to wait for the object store: %s", p.Topic, p.Partition, p.LocalStart, cli.Printable(p.Error))
			}
		}
	})
	return w, nil
}

// failingTiers returns the topics that may be tiered, and their partitions that report an error.
func failingTiers(ctx context.Context, client *kgo.Client, topics []string) (tiered []string, failing []adminrpc.TieredPartition) {
	details, err := kadm.NewClient(client).ListTopics(ctx, topics...)
	if err != nil {
		return topics, nil // the consumer meets the same error
	}
	for _, topic := range topics {
		leaders := map[int32]int32{}
		for id, p := range details[topic].Partitions {
			leaders[id] = p.Leader
		}
		all, err := adminclient.AskTiered(ctx, topic, leaders, func(id int) kmsg.Requestor { return client.Broker(id) })
		if err != nil || len(all) > 0 {
			tiered = append(tiered, topic)
		}
		failing = append(failing, slices.DeleteFunc(all, func(p adminrpc.TieredPartition) bool { return p.Error == "" || p.LocalStart == 0 })...)
	}
	return tiered, failing
}

// blocks returns an error if a drain needs records from a store that fails.
func (w *storeWatch) blocks(d *drain) error {
	for _, p := range *w.failing.Load() {
		if s := d.spans[adminclient.PartitionID{Topic: p.Topic, Partition: p.Partition}]; s.next < min(s.end, p.LocalStart) {
			return fmt.Errorf("consume %s-%d: cannot read offset %d from the object store: %s", p.Topic, p.Partition, s.next, cli.Printable(p.Error))
		}
	}
	return nil
}
