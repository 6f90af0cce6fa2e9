package broker_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/broker"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/test/must"
)

func TestDescribeTopicPartitions(t *testing.T) {
	client := startBroker(t, func(c *broker.Config) { c.Static = metadata.Static{"max.request.partition.size.limit": "4"} }).client(t)
	ctx := within(t, 30*time.Second)
	_, err := kadm.NewClient(client).CreateTopics(ctx, 3, 1, nil, "c", "a")
	must.NoError(t, err)
	type cursor = kmsg.DescribeTopicPartitionsRequestCursor
	for _, tt := range []struct {
		name, topics string
		limit        int32
		cursor       *cursor
		want         string
	}{
		{"the broker's limit", "", 100, nil, "a 0 1 2 c 0 next=c-1"},
		{"the last page", "", 100, &cursor{Topic: "c", Partition: 1}, "c 1 2"},
		{"a page that ends with its topic", "c a a", 3, nil, "a 0 1 2 next=c-0"},
		{"exactly one page", "c", 3, nil, "c 0 1 2"},
		{"no limit", "c", 0, nil, "c 0 next=c-1"},
		{"the cursor's topic was deleted", "", 100, &cursor{Topic: "b", Partition: 2}, "c 0 1 2"},
		{"a cursor beyond its topic", "", 100, &cursor{Topic: "a", Partition: 9}, "a c 0 1 2"},
		{"missing topics", "b b/", 100, nil, "b UNKNOWN_TOPIC_OR_PARTITION b/ INVALID_TOPIC_EXCEPTION"},
		{"a cursor on another topic", "a", 100, &cursor{Topic: "c"}, "a INVALID_REQUEST"},
		{"a negative cursor", "a", 100, &cursor{Topic: "a", Partition: -1}, "a INVALID_REQUEST"},
	} {
		req := &kmsg.DescribeTopicPartitionsRequest{ResponsePartitionLimit: tt.limit, Cursor: tt.cursor}
		for name := range strings.FieldsSeq(tt.topics) {
			req.Topics = append(req.Topics, kmsg.DescribeTopicPartitionsRequestTopic{Topic: name})
		}
		resp, err := req.RequestWith(ctx, client)
		must.NoError(t, err)
		var words []string
		for _, topic := range resp.Topics {
			words = append(words, *topic.Topic)
			if topic.ErrorCode != 0 {
				words = append(words, protocol.ErrorCode(topic.ErrorCode).String())
			}
			for _, p := range topic.Partitions {
				words = append(words, fmt.Sprint(p.Partition))
			}
		}
		if next := resp.NextCursor; next != nil {
			words = append(words, fmt.Sprintf("next=%s-%d", next.Topic, next.Partition))
		}
		if got := strings.Join(words, " "); got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}
