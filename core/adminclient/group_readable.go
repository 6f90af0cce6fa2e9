package adminclient

import (
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/protocol/adminrpc"
	"github.com/quorate/quorate/protocol/grouplag"
)

// readablePatience is how long a leader that hangs may delay the lag.
const readablePatience = 5 * time.Second

// addReadable asks the leaders which offsets the groups can get in the partitions in which they are behind. Without an
// answer, as from Kafka or without the permission to describe the cluster, every offset counts.
func addReadable(ctx context.Context, client *kgo.Client, topics kadm.TopicDetails, logs map[string][]grouplag.Log, groups map[string]groupProgress) {
	ctx, cancel := context.WithTimeout(ctx, readablePatience)
	defer cancel()
	byLeader := map[int32][]adminrpc.Reader{}
	for name, p := range groups {
		for topic := range p.topics {
			for i, log := range logs[topic] {
				id := PartitionID{topic, int32(i)}
				if leader := topics[topic].Partitions[id.Partition].Leader; leader >= 0 && p.lagIn(id, log).Records > 0 {
					at := p.position(id)
					byLeader[leader] = append(byLeader[leader], adminrpc.Reader{Group: name, Share: at.Share, Topic: topic, Partition: id.Partition, Offset: at.Next(log)})
				}
			}
		}
	}
	var mu sync.Mutex
	var asking sync.WaitGroup
	for leader, readers := range byLeader {
		asking.Go(func() {
			answers, err := adminrpc.DescribeReadable.Do(ctx, client.Broker(int(leader)), readers)
			mu.Lock()
			defer mu.Unlock()
			for i := 0; err == nil && i < min(len(readers), len(answers)); i++ {
				if r := readers[i]; answers[i].End != grouplag.None {
					groups[r.Group].readable[PartitionID{r.Topic, r.Partition}] = answers[i]
				}
			}
		})
	}
	asking.Wait()
}
