package aside

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/protocol/adminrpc"
	"github.com/quorate/quorate/protocol/record"
)

// eachBatch calls f with an entry's batches and its log start offset, and returns the number of damaged bytes.
func (e entry) eachBatch(ctx context.Context, f func(b record.Batch, start int64) error) (damaged int64, err error) {
	for at := (&adminrpc.Cursor{Name: e.Name}); at != nil && ctx.Err() == nil; {
		page, err := e.on.read(ctx, e.Aside, *at)
		if err != nil {
			return damaged, clienterror.Of(fmt.Sprintf("read from node %d", e.Node), err)
		}
		for b, err := range record.Split(page.Batches) {
			if err == nil {
				err = f(b, page.Start)
			}
			if err != nil {
				return damaged, err
			}
		}
		at, damaged = page.Next, damaged+page.Skipped
	}
	return damaged, ctx.Err()
}

// outcomes holds the transaction markers of an entry by producer, in order.
type outcomes map[int64][]outcome

type outcome struct {
	offset int64
	commit bool
}

func (e entry) outcomes(ctx context.Context) (outcomes, error) {
	all := outcomes{}
	_, err := e.eachBatch(ctx, func(b record.Batch, _ int64) error {
		if b.Count() == 0 {
			return nil // compaction has removed the marker with its transaction
		}
		m, ok, err := b.Marker()
		if ok {
			all[b.ProducerID()] = append(all[b.ProducerID()], outcome{b.BaseOffset(), m.Type == record.Commit})
		}
		return err
	})
	return all, err
}

// committed reports whether the first marker after a transactional batch commits it. Ask in the order of the log.
func (o outcomes) committed(b record.Batch) bool {
	markers := o[b.ProducerID()]
	next := slices.IndexFunc(markers, func(m outcome) bool { return m.offset > b.BaseOffset() })
	if next < 0 {
		return false
	}
	o[b.ProducerID()] = markers[next:]
	return markers[next].commit
}

// omitted counts what eachRecord has left out.
type omitted struct{ damagedBytes, uncommitted int64 }

// eachRecord calls f with an entry's records in order. It leaves out aborted and open transactions unless uncommitted is set.
func (e entry) eachRecord(ctx context.Context, uncommitted bool, f func(*kgo.Record) error) (left omitted, err error) {
	var ends outcomes // needs a pass of its own, which most entries are spared
	decompressor := kgo.DefaultDecompressor()
	left.damagedBytes, err = e.eachBatch(ctx, func(b record.Batch, start int64) (err error) {
		if b.IsTransactional() && !b.IsControl() && !uncommitted {
			if ends == nil {
				if ends, err = e.outcomes(ctx); err != nil {
					return err
				}
			}
			if !ends.committed(b) {
				left.uncommitted += int64(b.Count())
				return nil
			}
		}
		opts := kgo.ProcessFetchPartitionOpts{Offset: start, Topic: e.Topic, Partition: e.Partition}
		decoded, _ := kgo.ProcessFetchPartition(opts, &kmsg.FetchResponseTopicPartition{Partition: e.Partition, RecordBatches: b}, decompressor, nil)
		if decoded.Err != nil {
			return fmt.Errorf("decode the batch at offset %d: %w", b.BaseOffset(), decoded.Err)
		}
		for _, r := range decoded.Records {
			if err := f(r); err != nil {
				return err
			}
		}
		return nil
	})
	return left, err
}
