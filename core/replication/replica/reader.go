package replica

import (
	"fmt"

	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/core/storage/remotelog"
	"github.com/quorate/quorate/protocol"
)

// reader reads a replica's records and looks up its offsets, in the log and in the object store. It has no state and takes no
// lock, and it changes nothing. Partition checks the leadership before it calls the reader.
type reader struct {
	log           *log.Log
	tier          *tierState
	highWatermark *watermark
	cfg           *Config
	waiter        remotelog.Waiter // is told when a download has finished
	replica       interface {
		fmt.Stringer
		logError(doing string, err error) error
	}
}

// newReader returns the reader of a partition whose log is open.
func newReader(p *Partition) reader {
	return reader{log: p.log, tier: &p.tier, highWatermark: &p.highWatermark, cfg: &p.host.cfg, waiter: tierOwner{p}, replica: &p.localReplica}
}

func (rd *reader) bounds() bounds { return rd.tier.boundsOf(rd.log) }

// start returns the log start that clients see.
func (rd *reader) start() int64 { return rd.bounds().start }

// readLog reads from the local log.
func (rd *reader) readLog(r ReadRequest) (_ ReadResult, err error) {
	end := rd.readable(r)
	if r.Replica == nil {
		if r.Offset, err = rd.log.NextRecord(r.Offset, end); err != nil {
			return rd.result(nil), rd.replica.logError("read", err)
		}
	}
	records, err := rd.spanUpTo(r, end)
	if err != nil || r.Isolation != ReadCommitted || r.Replica != nil {
		return rd.result(records), err
	}
	return rd.readCommitted(r, records)
}

// readable returns the offset up to which a reader may read.
func (rd *reader) readable(r ReadRequest) int64 {
	if r.Replica != nil {
		return rd.log.End()
	}
	return rd.fetchable(r.Isolation)
}

// fetchable returns the offset up to which a consumer may read.
func (rd *reader) fetchable(isolation Isolation) int64 {
	mark := rd.highWatermark.Load()
	if isolation == ReadCommitted {
		return max(rd.log.LastStable(mark), min(rd.start(), mark))
	}
	return mark
}

func (rd *reader) spanUpTo(r ReadRequest, end int64) (*log.Span, error) {
	if r.Offset >= end || r.MaxBytes <= 0 && !r.MinOne {
		return nil, nil
	}
	if r.MaxOffsets > 0 {
		end = min(end, r.Offset+r.MaxOffsets)
	}
	find := (*log.Log).Span
	if r.unchecked {
		find = (*log.Log).Locate
	}
	span, err := find(rd.log, r.Offset, end, r.MaxBytes, r.MinOne)
	if err != nil {
		return nil, rd.replica.logError("read", err)
	}
	return span, nil
}

// result combines records with the current offsets.
func (rd *reader) result(records *log.Span) ReadResult {
	start := rd.start() // first, so that the last stable offset is not below it
	mark := rd.highWatermark.Load()
	return ReadResult{Records: records, HighWatermark: mark, LastStable: max(rd.log.LastStable(mark), min(start, mark)), LogStart: start}
}

// checkRange refuses offsets outside the log. As in Kafka, an offset above the high watermark is
// valid, because a new leader's high watermark may trail its predecessor's.
func (rd *reader) checkRange(offset int64) error {
	start, end := rd.start(), rd.log.End()
	if offset >= start && offset <= end {
		return nil
	}
	return protocol.Errorf(protocol.OffsetOutOfRange, "offset %d is outside of %s, [%d, %d]", offset, rd.replica, start, end)
}

// copyRecords implements Partition.ReadLocal.
func (rd *reader) copyRecords(from int64, maxBytes int) ([]byte, error) {
	if err := rd.checkRange(from); err != nil {
		return nil, err
	}
	if b := rd.bounds(); b.remote(from) {
		return rd.copyTiered(b, from, maxBytes)
	}
	end := rd.log.End()
	if from >= end {
		return nil, nil
	}
	records, err := rd.log.Read(from, end, maxBytes, true)
	if err != nil {
		return nil, rd.replica.logError("read", err)
	}
	return records, nil
}
