package restore

import (
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/ops/backup/repository"
	"github.com/quorate/quorate/core/replication/mirror/source"
	"github.com/quorate/quorate/core/storage/remotelog"
	"github.com/quorate/quorate/protocol/record"
)

// partition is a partition to restore.
type partition struct {
	topic  *Topic
	number int32
	saved  repository.Partition

	end    int64 // saved.End, or an earlier offset with Options.Until
	size   int64 // of the chunks before end
	local  int64 // how much of that a broker's disk must hold
	oldest int64 // the timestamp of the first record, which retention deletes first, or math.MaxInt64
}

func (p *partition) key() source.Key { return source.Key{Topic: p.topic.Name, Number: p.number} }

// measure checks that the chunks exist, and sets end, size, local and oldest.
func (p *partition) measure(ctx context.Context, at *repository.Location, until time.Time, config metadata.TopicConfig) error {
	chunks, err := at.Readable(ctx, p.saved.Chain)
	if err != nil {
		return err
	}
	p.end, p.size, p.oldest = p.saved.End, 0, math.MaxInt64
	if !until.IsZero() {
		if p.end, _, err = p.firstSince(ctx, at, chunks, until.UnixMilli()+1); err != nil {
			return err
		}
	}
	if _, p.oldest, err = p.firstSince(ctx, at, chunks, 0); err != nil {
		return err
	}
	chunks = slices.DeleteFunc(chunks, func(e remotelog.Entry) bool { return e.Base >= p.end })
	for _, e := range chunks {
		p.size += e.Bytes
	}
	p.local = localBytes(chunks, config)
	return nil
}

// localBytes returns how much of the chunks stays on a disk. Of a tiered topic, that is what local retention keeps, and the
// active segment.
func localBytes(chunks []remotelog.Entry, config metadata.TopicConfig) int64 {
	limits := config.Tiering()
	var all, recent int64
	for _, e := range chunks {
		all += e.Bytes
		if limits.LocalRetentionMillis < 0 || e.MaxTime < 0 || time.Now().UnixMilli()-e.MaxTime <= limits.LocalRetentionMillis { //nolint:forbidigo // compared with a record's timestamp
			recent += e.Bytes
		}
	}
	if !limits.Enabled || limits.CopyDisabled {
		return all
	}
	if limits.LocalRetentionBytes >= 0 {
		recent = min(recent, limits.LocalRetentionBytes)
	}
	return min(all, recent+config.SegmentBytes())
}

var errFound = errors.New("found")

// firstSince returns the first record whose timestamp is at least since, or else p.end and math.MaxInt64.
func (p *partition) firstSince(ctx context.Context, at *repository.Location, chunks []remotelog.Entry, since int64) (offset, timestamp int64, _ error) {
	search := func(batches []record.Batch, _ []byte) error {
		for _, b := range batches {
			if b.IsControl() || p.saved.Omits(b) || b.MaxTimestamp() < since {
				continue
			}
			o, t, found, err := b.FirstSince(p.saved.Start, since, record.DefaultDecompressLimits())
			if err != nil { // the producer wrote unreadable records, so use the header, as a broker's log does
				o, t, found = max(b.BaseOffset(), p.saved.Start), b.MaxTimestamp(), true
			}
			if found && o < p.end {
				offset, timestamp = o, t
				return errFound
			}
		}
		return nil
	}
	for _, e := range chunks {
		if e.MaxTime < since {
			continue
		}
		switch err := at.Read(ctx, p.saved.Folder, e, p.saved.Start, p.end, search); {
		case errors.Is(err, errFound):
			return offset, timestamp, nil
		case err != nil:
			return 0, 0, err
		}
	}
	return p.end, math.MaxInt64, nil
}

// trim removes the batches of open transactions, and the records from p.end on.
func (p *partition) trim(batches []record.Batch) ([]record.Batch, error) {
	batches = slices.DeleteFunc(batches, p.saved.Omits)
	last := len(batches) - 1
	if last < 0 || batches[last].LastOffset() < p.end {
		return batches, nil
	}
	shorter, err := batches[last].AppendBefore(nil, p.end, record.DefaultDecompressLimits())
	if shorter == nil {
		return batches[:last], err
	}
	return append(batches[:last], shorter), nil
}
