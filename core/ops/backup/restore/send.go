package restore

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/ops/backup/clusterclient"
	"github.com/quorate/quorate/core/ops/backup/repository"
	"github.com/quorate/quorate/core/replication/mirror/copier"
	"github.com/quorate/quorate/protocol/adminrpc"
	"github.com/quorate/quorate/protocol/adminrpc/backups"
	"github.com/quorate/quorate/protocol/record"
)

func (r *run) sendAll(ctx context.Context) error {
	var partitions []*partition
	var left int64
	for _, t := range r.unfinished() {
		partitions, left = append(partitions, t.parts...), left+t.Offsets
	}
	r.cluster.Meter.Expect(left)
	disks := &brake{cluster: r.cluster, allowed: map[int32]int64{}}
	return repository.Each(ctx, partitions, func(ctx context.Context, p *partition) error {
		s := &sender{cluster: r.cluster, at: r.at, disks: disks, partition: p, leader: p.topic.created.Partitions[p.number].Leader, counted: p.saved.Start}
		return r.cluster.Retry(ctx, func(advanced func()) error {
			s.advanced = advanced
			if err := s.send(ctx); err != nil {
				s.leader = metadata.NoLeader
				return fmt.Errorf("restore %v: %w", p.key(), err)
			}
			return nil
		})
	})
}

// sender appends one partition's batches.
type sender struct {
	*partition
	cluster  *clusterclient.Cluster
	at       *repository.Location
	disks    *brake
	advanced func()

	leader   int32
	position int64 // the end of the leader's log
	counted  int64 // the offset up to which progress has been reported
}

// send appends the batches that the leader's log still lacks.
func (s *sender) send(ctx context.Context) error {
	if s.end == 0 {
		return nil
	}
	if err := s.settle(ctx); err != nil {
		return err
	}
	if s.position < s.saved.Start { // placeholders fill the log up to its start, and are then deleted
		if err := s.append(ctx, nil, nil, s.saved.Start); err != nil {
			return err
		}
		if err := s.settle(ctx); err != nil {
			return err
		}
	}
	chunks, err := s.at.Chunks(ctx, s.saved.Chain)
	if err != nil {
		return err
	}
	for _, e := range chunks {
		err := s.at.Read(ctx, s.saved.Folder, e, s.position, s.end, func(batches []record.Batch, buffer []byte) error {
			return s.append(ctx, batches, buffer, 0)
		})
		if err != nil {
			return err
		}
	}
	return s.append(ctx, nil, nil, s.end)
}

// settle makes the leader commit its log and delete the placeholders before the saved start. It sets position to the log's end.
func (s *sender) settle(ctx context.Context) (err error) {
	id := s.topic.created.ID
	if s.leader == metadata.NoLeader {
		found, err := s.cluster.Locate(ctx, id, s.key())
		if err != nil {
			return err
		}
		s.leader = found.Leader
	}
	s.position, err = backups.Settle.Do(ctx, s.cluster.Broker(s.leader), backups.Position{Topic: id, Partition: s.number, Offset: s.saved.Start})
	return err
}

// append sends batches, and placeholders for the offsets between them and before upTo.
func (s *sender) append(ctx context.Context, batches []record.Batch, buffer []byte, upTo int64) error {
	batches, err := s.trim(batches)
	if err != nil {
		return clusterclient.Final(err)
	}
	data, end, err := copier.Continue(s.position, upTo, batches, buffer)
	if err != nil {
		return clusterclient.Final(err)
	}
	if len(data) > 0 {
		if err := s.disks.admit(ctx, s.topic.created.Partitions[s.number].Replicas, int64(len(data))); err != nil {
			return err
		}
		if err := s.produce(ctx, data); err != nil {
			return err
		}
		s.advanced()
	}
	s.cluster.Meter.Count(ctx, len(data), end-s.counted)
	s.position, s.counted = end, end
	return nil
}

func (s *sender) produce(ctx context.Context, data []byte) error {
	req := &kmsg.ProduceRequest{TransactionID: new(backups.RestoreID), Acks: -1, TimeoutMillis: int32(backups.CallTimeout.Milliseconds())}
	req.Topics = []kmsg.ProduceRequestTopic{{
		Topic: s.topic.Name, TopicID: s.topic.created.ID, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: s.number, Records: data}},
	}}
	resp, err := req.RequestWith(ctx, s.cluster.Broker(s.leader))
	if err != nil {
		return err
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return fmt.Errorf("broker %d has left the partition out of its answer", s.leader)
	}
	answer := resp.Topics[0].Partitions[0]
	switch code := kerr.ErrorForCode(answer.ErrorCode); {
	case code == nil || answer.ErrorMessage == nil:
		return code
	case errors.Is(code, kerr.InvalidRecord): // an earlier attempt arrived late; drop the code, so that a retry reads the end again
		return errors.New(*answer.ErrorMessage)
	default:
		return &adminrpc.Refusal{Code: code, Message: *answer.ErrorMessage}
	}
}
