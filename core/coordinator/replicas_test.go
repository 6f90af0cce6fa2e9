package coordinator

import (
	"log/slog"
	"testing"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/record"
)

type fixedImage struct{ *metadata.Image }

func (i fixedImage) Current() *metadata.Image { return i.Image }

func TestReplicaAppendsAreFencedByEpoch(t *testing.T) {
	delta, id := metadata.NewDelta(metadata.Empty()), metadata.UUID{1}
	if err := delta.ReplayAll([]metadata.Record{
		metadata.TopicRecord{Name: "state", ID: id},
		metadata.PartitionRecord{TopicID: id, Replicas: []int32{1}, ISR: []int32{1}, Leader: 1},
	}); err != nil {
		t.Fatal(err)
	}
	images, cfg := fixedImage{delta.Image(1, 1, consensus.Gate{})}, replica.DefaultConfig()
	cfg.BrokerID, cfg.DataDir = 1, t.TempDir()
	m := replica.NewManager(cfg, images, nil, nil, nil, slog.New(slog.DiscardHandler), nil)
	m.OnImage(nil, images.Image)
	done := make(chan error)
	go func() { done <- m.Run(t.Context()) }()
	t.Cleanup(func() { wantCode(t, "Run", <-done, protocol.None) })

	_, err := Replicas(images, m, "other").Partition(0)
	wantCode(t, "unknown topic", err, protocol.UnknownTopicOrPartition)
	_, err = Replicas(images, m, "state").Partition(1)
	wantCode(t, "unknown partition", err, protocol.UnknownTopicOrPartition)
	p, err := Replicas(images, m, "state").Partition(0)
	if err != nil {
		t.Fatal(err)
	}
	batch := record.NewBuilder()
	batch.Add(1, []byte("a"), nil)
	for epoch, want := range []protocol.ErrorCode{protocol.None, protocol.NotLeaderOrFollower} {
		_, err = p.Append(int32(epoch), batch.Bytes(), nil)
		wantCode(t, "append", err, want)
		wantCode(t, "commit", p.AwaitCommitted(t.Context(), int32(epoch), 1), want)
	}
	if start, end := p.Bounds(); start != 0 || end != 1 {
		t.Errorf("the log has [%d, %d), want [0, 1)", start, end)
	}
}
