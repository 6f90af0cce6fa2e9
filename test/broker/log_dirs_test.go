package broker_test

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/broker"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/test/must"
)

func TestLogDirs(t *testing.T) {
	var dir string
	b := startBroker(t, func(c *broker.Config) { dir = c.DataDir })
	ctx := within(t, time.Minute)
	client := b.client(t, kgo.ProducerBatchCompression(kgo.NoCompression()))
	_, err := kadm.NewClient(client).CreateTopics(ctx, 2, 1, nil, "orders", "other")
	must.NoError(t, err)
	must.NoError(t, client.ProduceSync(ctx, &kgo.Record{Topic: "orders", Value: make([]byte, 1000)}).FirstErr())

	describe := func(topics []kmsg.DescribeLogDirsRequestTopic) kmsg.DescribeLogDirsResponseDir {
		t.Helper()
		req := kmsg.NewPtrDescribeLogDirsRequest()
		req.Version, req.Topics = 5, topics
		dirs := raw(t, b.addr, req).(*kmsg.DescribeLogDirsResponse).Dirs
		if len(dirs) != 1 || dirs[0].ErrorCode != 0 || dirs[0].Dir != dir || !filepath.IsAbs(dir) {
			t.Fatalf("directories %+v, want %s", dirs, dir)
		}
		return dirs[0]
	}
	all := describe(nil)
	if all.TotalBytes <= 0 || all.UsableBytes <= 0 || all.UsableBytes > all.TotalBytes {
		t.Errorf("%d of %d bytes are usable", all.UsableBytes, all.TotalBytes)
	}
	if len(all.Topics) != 2 || len(all.Topics[0].Partitions) != 2 || all.Topics[1].Topic != "other" {
		t.Fatalf("got replicas %+v, want 2 topics with 2 partitions each", all.Topics)
	}
	size := all.Topics[0].Partitions[0].Size + all.Topics[0].Partitions[1].Size
	if size < 1000 || size > 2000 || all.Topics[1].Partitions[0].Size != 0 {
		t.Errorf("got sizes %+v, want 1000 to 2000 bytes in orders and none in other", all.Topics)
	}
	some := describe([]kmsg.DescribeLogDirsRequestTopic{{Topic: "orders", Partitions: []int32{1, 7}}, {Topic: "none", Partitions: []int32{0}}})
	if len(some.Topics) != 1 || len(some.Topics[0].Partitions) != 1 || some.Topics[0].Partitions[0].Partition != 1 {
		t.Errorf("got replicas %+v, want only orders-1", some.Topics)
	}

	for _, tt := range []struct {
		name, dir, topic string
		partition        int32
		want             protocol.ErrorCode
	}{
		{"same directory", dir + "/", "orders", 0, protocol.None},
		{"another directory", dir + "2", "orders", 0, protocol.LogDirNotFound},
		{"no such partition", dir, "orders", 2, protocol.ReplicaNotAvailable},
		{"no such topic", dir, "none", 0, protocol.ReplicaNotAvailable},
	} {
		req := kmsg.NewPtrAlterReplicaLogDirsRequest()
		req.Version = 2
		req.Dirs = []kmsg.AlterReplicaLogDirsRequestDir{{Dir: tt.dir, Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: tt.topic, Partitions: []int32{tt.partition}}}}}
		got := raw(t, b.addr, req).(*kmsg.AlterReplicaLogDirsResponse).Topics[0].Partitions[0]
		if protocol.ErrorCode(got.ErrorCode) != tt.want {
			t.Errorf("%s: got %v, want %v", tt.name, protocol.ErrorCode(got.ErrorCode), tt.want)
		}
	}
}
