package compaction

import (
	"fmt"
	"maps"
	"math"
	"time"

	"github.com/quorate/quorate/protocol/record"
)

// Config configures a pass.
type Config struct {
	// MapBytes is the memory for the keys of the dirty part, 24 bytes each.
	// Kafka: log.cleaner.dedupe.buffer.size.
	MapBytes int
	// Now and Reached are when the pass begins. New delete horizons count from Now, and those up to Reached have passed.
	Now, Reached time.Time
	// DeleteRetention is how long tombstones and markers stay. Kafka: delete.retention.ms. With the longest
	// duration, the pass leaves the horizons to a later one, because they could never be shortened.
	DeleteRetention time.Duration
	// LastOfProducer reports whether b may be the last committed batch of a live producer, and so
	// carries its sequence number. It is called only for batches with a producer ID.
	LastOfProducer func(b record.Batch) bool
	// Live reports whether the log still remembers a producer, whose last marker then carries its
	// epoch. If it is nil, all producers are live.
	Live func(producerID int64) bool
	// ProducerExpiry is how long an idle producer stays live.
	ProducerExpiry time.Duration
	// KeepMarkersBefore is the offset before which markers stay even after their delete horizon.
	KeepMarkersBefore int64
	// KeepTombstones makes all tombstones stay even after their delete horizon.
	KeepTombstones bool
	// Aborted reports whether b belongs to an aborted transaction, whose records are removed. It may
	// be nil.
	Aborted func(b record.Batch) bool
	// Erased is called with the offset of each expired tombstone that Filter removes. It may be nil.
	Erased func(offset int64)
	// Limits bounds decompression.
	Limits record.DecompressLimits
}

// Pass is one compaction of a log. Not for concurrent use.
type Pass struct {
	cfg          Config
	now, reached int64
	latest       *Offsets
	end          int64
	stats        Stats

	partial bool // see Skip

	lastMarkers map[int64]Garbage // of live producers; Bytes is 0 unless a later marker would make it garbage
	traces      map[int64]trace   // by producer
	hasMarkers  bool
	markers     Markers
}

// Stats summarizes a pass.
type Stats struct {
	Keys                     int   // in the dirty part
	RecordsRead, RecordsKept int64 // counted by Filter
	BytesRead, BytesKept     int64 // counted by Filter
}

// NewPass allocates the memory for the keys.
func NewPass(cfg Config) *Pass {
	return &Pass{
		cfg: cfg, now: cfg.Now.UnixMilli(), reached: cfg.Reached.UnixMilli(), latest: NewOffsets(cfg.MapBytes),
		lastMarkers: map[int64]Garbage{}, traces: map[int64]trace{},
	}
}

// Collect records the keys of a batch in the dirty part. Batches must arrive in offset order and be
// below the last stable offset. If a key does not fit, Collect returns false and the dirty part ends
// before this batch, at [Pass.End]. Keys already recorded from that batch are harmless, because their
// records stay in the log.
func (p *Pass) Collect(b record.Batch) (room bool, err error) {
	if !b.IsControl() && !p.aborted(b) {
		for r, err := range b.Records(p.cfg.Limits) {
			if err != nil {
				return false, fmt.Errorf("collect keys at offset %d: %w", b.BaseOffset(), err)
			}
			if r.Key != nil && !p.latest.Put(r.Key, r.Offset) {
				return false, nil
			}
		}
	}
	p.end = b.LastOffset() + 1
	return true, nil
}

// End returns the offset after the last batch whose keys were all collected.
func (p *Pass) End() int64 { return p.end }

// Skip tells the pass that earlier batches stay as they are. They may hold older values of deleted keys, and open
// transactions. From here on, Filter therefore removes only superseded and aborted records: no tombstone or marker expires,
// and none starts to.
func (p *Pass) Skip() { p.partial = true }

// Partial reports whether Skip has been called.
func (p *Pass) Partial() bool { return p.partial }

// Fork returns a copy of a pass that has collected its keys. Filtering with one does not affect the other.
func (p *Pass) Fork() *Pass {
	fork := *p
	fork.traces = maps.Clone(p.traces)
	return &fork
}

// Filter appends the surviving part of b, if any, to dst. If header is set, a batch with the offsets of b
// survives, if only as a placeholder. On error dst is unchanged. Batches must arrive in offset order,
// from the start of the log, and what is left of them must replace them in that order too.
//
// Everything from End on survives, because a tombstone there may be the only evidence that an older
// value was deleted.
func (p *Pass) Filter(dst []byte, b record.Batch, header bool) ([]byte, error) {
	out, kept, err := p.filter(dst, b, header)
	if err != nil {
		return dst, fmt.Errorf("compact at offset %d: %w", b.BaseOffset(), err)
	}
	p.stats.RecordsRead += int64(b.Count())
	p.stats.RecordsKept += int64(kept)
	p.stats.BytesRead += int64(len(b))
	p.stats.BytesKept += int64(len(out) - len(dst))
	return out, nil
}

func (p *Pass) filter(dst []byte, b record.Batch, header bool) (out []byte, kept int32, err error) {
	switch {
	case b.LastOffset() < p.end && isMarker(b):
		return p.filterMarker(dst, b, header)
	case b.LastOffset() < p.end && b.IsCopiedMarker() && !header:
		return dst, 0, nil
	case b.LastOffset() >= p.end || b.IsControl():
		return append(dst, b...), b.Count(), nil
	case b.IsSkip(): // as a gap it would tell a broker with the last good copy that compaction has removed the records
		return append(dst, b...), 0, nil
	}
	aborted := p.aborted(b)
	out, kept, err = b.Filter(dst, record.Filter{
		Keep:          func(r record.Record) bool { return !aborted && p.stays(b, r) },
		DeleteHorizon: p.horizon(),
		KeepEmpty:     p.lastOfProducer(b),
		NoHorizon:     !p.assignsHorizons(),
	}, p.cfg.Limits)
	if err != nil {
		return dst, 0, err
	}
	if b.IsTransactional() {
		p.traces[b.ProducerID()] |= batchRead
		if len(out) > len(dst) {
			p.traces[b.ProducerID()] |= batchKept
		}
	}
	if header && len(out) == len(dst) {
		out = b.AppendPlaceholder(dst)
	}
	return out, kept, nil
}

// assignsHorizons reports whether batches without a delete horizon get one.
func (p *Pass) assignsHorizons() bool { return !p.partial && p.cfg.DeleteRetention < math.MaxInt64 }

// horizon returns the delete horizon that this pass assigns, in milliseconds since 1970.
func (p *Pass) horizon() int64 { return p.now + p.cfg.DeleteRetention.Milliseconds() }

// stays reports whether a record survives. Records without a key date from before the topic was
// compacted and are removed, as in Kafka.
func (p *Pass) stays(b record.Batch, r record.Record) bool {
	if r.Key == nil {
		return false
	}
	latest, dirty := p.latest.Latest(r.Key)
	if dirty && latest > r.Offset {
		return false
	}
	// A tombstone can arrive from the leader with its horizon. It still outlives the pass that removes its key's values,
	// because a reader that began during that pass may have one of them.
	if dirty || p.cfg.KeepTombstones {
		return true
	}
	horizon, set := b.DeleteHorizon()
	expired := r.Value == nil && set && p.reached >= horizon && !p.partial
	if expired && p.cfg.Erased != nil {
		p.cfg.Erased(r.Offset)
	}
	return !expired
}

func (p *Pass) aborted(b record.Batch) bool {
	return b.IsTransactional() && p.cfg.Aborted != nil && p.cfg.Aborted(b)
}

func (p *Pass) lastOfProducer(b record.Batch) bool {
	return b.HasProducerID() && p.cfg.LastOfProducer(b)
}

// Stats returns the totals so far.
func (p *Pass) Stats() Stats {
	s := p.stats
	s.Keys = p.latest.Len()
	return s
}
