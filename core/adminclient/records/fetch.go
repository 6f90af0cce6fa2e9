package records

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/protocol/record"
)

// errEnough ends a read at the request of its visitor.
var errEnough = errors.New("enough records")

// read calls visit for the records from offset from up to, but not including, offset to, until it returns false. It
// returns the first offset that it has not covered. If the partition fails, read sets p.Err and returns no error.
func (r *Reader) read(ctx context.Context, p *Partition, from, to int64, visit func(*Record) bool) (next int64, err error) {
	for next = from; next < to && p.Err == nil && err == nil; {
		if err = r.budget.pause(ctx); err == nil {
			next, err = r.readOnce(ctx, p, next, to, visit)
		}
	}
	if errors.Is(err, errEnough) {
		err = nil
	}
	return min(next, to), err
}

// readOnce is read for a single fetch.
func (r *Reader) readOnce(ctx context.Context, p *Partition, from, to int64, visit func(*Record) bool) (next int64, err error) {
	// Only read_committed reveals which transactions were aborted, and it ends at the last stable offset.
	isolation := int8(readCommitted)
	if from >= p.Stable {
		isolation = readUncommitted
	}
	fetched, err := r.fetch(ctx, p, from, isolation)
	if errors.Is(err, kerr.NotLeaderForPartition) && r.followLeader(ctx, p) {
		fetched, err = r.fetch(ctx, p, from, isolation)
	}
	switch {
	case ctx.Err() != nil:
		return from, context.Cause(ctx)
	case isFatal(err):
		return from, clienterror.Of("read topic "+r.Scope.Topic, err)
	case errors.Is(err, kerr.OffsetOutOfRange) && fetched != nil && fetched.LogStartOffset > from:
		p.Start = fetched.LogStartOffset
		r.skipped.add(p.ID, from, min(p.Start, to)-1, "the start of the log was deleted meanwhile")
		return p.Start, nil
	case err != nil:
		p.Err = r.blameStore(ctx, p, from, err)
		return from, nil // Notes reports it, and the other partitions are still read
	case fetched == nil:
		return from, nil // the budget waits for the quota
	}
	next, err = r.readBatches(ctx, p, fetched, from, to, visit)
	if next == from && err == nil {
		p.Err = fmt.Errorf("the leader returned nothing at offset %d", from)
	}
	return next, err
}

func (r *Reader) readBatches(ctx context.Context, p *Partition, fetched *kmsg.FetchResponseTopicPartition, next, to int64, visit func(*Record) bool) (int64, error) {
	aborted := abortedIn(fetched)
	for batch, cut := range record.Split(fetched.RecordBatches) {
		if cut != nil || next >= to {
			break // a response may end within a batch
		}
		kind := aborted.kindOf(batch, p.Stable)
		if batch.LastOffset() < next {
			continue
		}
		if r.Scope.Committed && kind != Plain && kind != Committed {
			next = batch.LastOffset() + 1
			continue
		}
		var stopped error
		size, err := r.decoder.each(ctx, batch, func(rec *Record) bool {
			if rec.Offset < next || rec.Offset >= to {
				return true
			}
			rec.Partition, rec.Kind = p.ID, kind
			if stopped = r.decodeContents(ctx, rec); stopped != nil {
				return false
			}
			next = rec.Offset + 1
			return visit(rec)
		})
		r.budget.spend(size)
		switch {
		case stopped != nil:
			return next, stopped
		case errors.Is(err, record.ErrTooLarge):
			r.skipped.add(p.ID, batch.BaseOffset(), batch.LastOffset(), fmt.Sprintf("the batch decompresses to more than %d MiB; read it with quorate consume", MaxBatchBytes>>20))
		case errors.Is(err, record.ErrMalformed):
			r.skipped.add(p.ID, batch.BaseOffset(), batch.LastOffset(), "the batch is damaged")
		case err != nil:
			return next, err
		}
		next = batch.LastOffset() + 1
		if next < to {
			if err := r.budget.pause(ctx); err != nil {
				return next, err
			}
		}
	}
	return next, nil
}

// fetch sends one request that does not wait for records. It returns nil if a quota withheld the answer.
func (r *Reader) fetch(ctx context.Context, p *Partition, offset int64, isolation int8) (*kmsg.FetchResponseTopicPartition, error) {
	if err := r.silent[p.Leader]; err != nil {
		return nil, err
	}
	asked := kmsg.NewFetchRequestTopicPartition()
	asked.Partition, asked.FetchOffset, asked.PartitionMaxBytes = p.ID, offset, r.budget.fetchBytes()
	req := kmsg.NewPtrFetchRequest()
	req.IsolationLevel = isolation
	req.Topics = []kmsg.FetchRequestTopic{{Topic: r.Scope.Topic, TopicID: r.topicID, Partitions: []kmsg.FetchRequestTopicPartition{asked}}}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	resp, err := req.RequestWith(ctx, r.client.Broker(int(p.Leader)))
	if err != nil {
		r.silent[p.Leader] = noAnswer(p.Leader, err)
		return nil, r.silent[p.Leader]
	}
	r.budget.throttle(time.Duration(resp.ThrottleMillis) * time.Millisecond)
	switch {
	case resp.ErrorCode != 0:
		return nil, clienterror.ExplainCode(resp.ErrorCode, nil)
	case len(resp.Topics) == 1 && len(resp.Topics[0].Partitions) == 1:
		fetched := &resp.Topics[0].Partitions[0]
		return fetched, clienterror.ExplainCode(fetched.ErrorCode, nil)
	case resp.ThrottleMillis > 0:
		return nil, nil
	}
	return nil, noAnswer(p.Leader, nil)
}

// followLeader reports whether the partition has another leader, which it notes.
func (r *Reader) followLeader(ctx context.Context, p *Partition) bool {
	topic, err := lookUp(ctx, r.client, r.Scope.Topic)
	if err != nil || int(p.ID) >= len(topic.Partitions) {
		return false
	}
	leader := topic.Partitions[p.ID].Leader
	if leader < 0 || leader == p.Leader {
		return false
	}
	p.Leader = leader
	return true
}

// Get calls use with the record at an offset of the first partition in the scope.
func (r *Reader) Get(ctx context.Context, offset int64, use func(*Record)) error {
	p, found := &r.Partitions[0], false
	if offset >= p.Start && offset < r.end(p) {
		if _, err := r.read(ctx, p, offset, offset+1, func(rec *Record) bool {
			use(rec)
			found = true
			return false
		}); err != nil {
			return err
		}
	}
	switch {
	case found:
		return nil
	case p.Err != nil:
		return clienterror.New(fmt.Sprintf("partition %d cannot be read: %v", p.ID, p.Err), kerr.LeaderNotAvailable)
	case offset < p.Start:
		return absent("offset %d has been deleted; partition %d starts at offset %d", offset, p.ID, p.Start)
	case offset >= r.end(p):
		return absent("partition %d has no offset %d yet; its next record gets offset %d", p.ID, offset, p.End)
	case len(r.skipped.notes) > 0:
		return absent("%s", r.skipped.notes[0])
	}
	return absent("compaction has removed the record at offset %d of partition %d", offset, p.ID)
}

// ErrAbsent is returned when there is no record to show at an offset.
var ErrAbsent = errors.New("no such record")

func absent(format string, args ...any) error {
	return clienterror.New(fmt.Sprintf(format, args...), ErrAbsent)
}
