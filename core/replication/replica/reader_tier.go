package replica

import (
	"errors"
	"fmt"
	"slices"

	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/core/storage/remotelog"
	"github.com/quorate/quorate/protocol"
)

// readRecords reads from the tier that has the offset. It starts over if local retention overtakes it.
func (rd *reader) readRecords(r ReadRequest) (ReadResult, error) {
	for range readAttempts {
		if b := rd.bounds(); b.remote(r.Offset) {
			if r.Replica != nil {
				return rd.result(nil), rd.movedToTier(r)
			}
			if res, done, err := rd.readTiered(r, b); done {
				return res, err
			}
			r.Offset = b.local
		}
		res, err := rd.readLog(r)
		if !rd.bounds().remote(r.Offset) {
			return res, err
		}
		if res.Records != nil {
			res.Records.Release()
		}
	}
	return rd.noRecords(r), nil
}

func (rd *reader) movedToTier(r ReadRequest) error {
	return protocol.Errorf(protocol.OffsetMovedToTieredStorage, "offset %d of %s is in the object store", r.Offset, rd.replica)
}

// readTiered serves a consumer from the store, without waiting. done is false if its next record is in the local log.
func (rd *reader) readTiered(r ReadRequest, b bounds) (res ReadResult, done bool, err error) {
	if r.MaxBytes <= 0 && !r.MinOne || r.blocks >= rd.cfg.blocksPerResponse() {
		return rd.noRecords(r), true, nil
	}
	task, end := rd.tier.task.Load(), rd.readable(r)
	q := remotelog.Query{From: r.Offset, UpTo: min(end, b.local), MaxBytes: r.MaxBytes, MinOne: r.MinOne, MaxOffsets: r.MaxOffsets, SkipEmpty: true}
	x, err := task.Reader().Read(task.Chain(b.pointer), q, rd.waiter)
	if x == nil && err == nil && b.local >= end { // no record follows, so the empty batches take the consumer to the end
		q.SkipEmpty = false
		x, err = task.Reader().Read(task.Chain(b.pointer), q, rd.waiter)
	}
	if x == nil && err == nil {
		err = b.checkComplete()
	}
	res = rd.noRecords(r)
	switch {
	case errors.Is(err, remotelog.ErrPending):
		res.Downloading = true
	case err != nil:
		return res, true, rd.tierError(err)
	case x == nil:
		return res, false, nil
	case len(x.Batches) == 0:
		x.Release()
	default:
		res.Records, res.tiered = log.SpanOf(x.Batches, x.End, x.Release), true
		if r.Isolation == ReadCommitted {
			res.Aborted = x.Aborted
		}
	}
	return res, true, nil
}

// copyTiered is ReadLocal for the store.
func (rd *reader) copyTiered(b bounds, from int64, maxBytes int) ([]byte, error) {
	task := rd.tier.task.Load()
	x, err := task.Reader().Read(task.Chain(b.pointer), remotelog.Query{From: from, UpTo: b.local, MaxBytes: maxBytes, MinOne: true}, rd.waiter)
	if err != nil {
		return nil, rd.tierError(err)
	}
	if x == nil {
		return nil, nil
	}
	defer x.Release()
	return slices.Clone(x.Batches), nil
}

func (rd *reader) noRecords(r ReadRequest) ReadResult {
	res := rd.result(nil)
	if r.Isolation == ReadCommitted {
		res.Aborted = []log.AbortedTransaction{}
	}
	return res
}

// tierError converts an error of the store into one that clients retry. It never fails the partition.
func (rd *reader) tierError(err error) error {
	if errors.Is(err, remotelog.ErrPending) {
		return ErrDownloading
	}
	rd.tier.task.Load().ReadFailed(err)
	return protocol.Errorf(protocol.KafkaStorageError, "cannot read %s from the object store; see quorate cluster health", rd.replica)
}

// blocksPerResponse returns how many downloaded blocks one response may hold. A client that stops reading keeps them until
// its connection times out.
func (c *Config) blocksPerResponse() int {
	const share = 16 // of the cache
	return max(1, int(c.Tiering.CacheBytes/share)/c.Tiering.BlockBytes)
}

// checkComplete returns an error if the chunks do not reach the local log. The leader is then searching the store.
func (b bounds) checkComplete() error {
	if b.pointer.End < b.local {
		return fmt.Errorf("offsets %d to %d have not been found yet", b.pointer.End, b.local-1)
	}
	return nil
}
