package records

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/protocol/record"
)

// AnyPartition lets Produce choose: by the key as Kafka's clients do, or at random if there is none.
const AnyPartition = -1

// Draft is a record to write. A nil slice is Kafka's null.
type Draft struct {
	Partition  int32
	Key, Value []byte
	Headers    []record.Header
}

// Produce writes a record with the client's acks and timeout. It tries once, so that the record is never stored twice.
// Retention goes by the timestamp, so a node must pass the cluster's time as now.
func Produce(ctx context.Context, client *kgo.Client, topic string, d Draft, now time.Time) (Place, error) {
	details, err := lookUp(ctx, client, topic)
	if err != nil {
		return Place{}, err
	}
	id := d.partitionIn(details)
	if id < 0 || int(id) >= len(details.Partitions) {
		return Place{}, adminclient.NoSuchPartition(topic, id, len(details.Partitions))
	}
	what, leader := fmt.Sprintf("write to partition %d", id), details.Partitions[id].Leader
	if leader < 0 {
		return Place{}, clienterror.Of(what, clienterror.New(errNoLeader.Error(), kerr.LeaderNotAvailable))
	}
	batch := record.NewBuilder()
	batch.Add(now.UnixMilli(), d.Key, d.Value, d.Headers...)
	req := kmsg.NewPtrProduceRequest()
	req.Topics = []kmsg.ProduceRequestTopic{{Topic: topic, TopicID: details.TopicID, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: id, Records: batch.Bytes()}}}}
	resp, err := req.RequestWith(ctx, client.Broker(int(leader)))
	const inDoubt = "; the record may be stored, so look for it before you send it again"
	if err != nil || len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return Place{}, fmt.Errorf("%s: %w%s", what, noAnswer(leader, err), inDoubt)
	}
	answer := resp.Topics[0].Partitions[0]
	switch err := clienterror.ExplainCode(answer.ErrorCode, answer.ErrorMessage); answer.ErrorCode {
	case 0:
		return Place{id, answer.BaseOffset}, nil
	case kerr.RequestTimedOut.Code, kerr.NotEnoughReplicasAfterAppend.Code, kerr.NotLeaderForPartition.Code:
		return Place{}, fmt.Errorf("%s: %w%s", what, err, inDoubt)
	default:
		return Place{}, clienterror.Of(what, err)
	}
}

func (d Draft) partitionIn(topic kmsg.MetadataResponseTopic) int32 {
	switch {
	case d.Partition != AnyPartition || len(topic.Partitions) == 0:
		return d.Partition
	case d.Key != nil:
		return int32(kgo.StickyKeyPartitioner(nil).ForTopic("").Partition(&kgo.Record{Key: d.Key}, len(topic.Partitions)))
	}
	for _, i := range rand.Perm(len(topic.Partitions)) {
		if topic.Partitions[i].Leader >= 0 {
			return int32(i)
		}
	}
	return 0
}
