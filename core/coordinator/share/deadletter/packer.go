package deadletter

import (
	"fmt"
	"strconv"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/coordinator/share/statestore"
	"github.com/quorate/quorate/protocol/adminrpc"
	"github.com/quorate/quorate/protocol/record"
)

// batchBytes is the size up to which dead letters share a batch.
const batchBytes = 1 << 20

// packer turns the first due records into one batch of dead letters.
type packer struct {
	img    *metadata.Image
	due    Due
	source string // the topic of the records
	to     destination
	copies bool // letters have the key and value of their records
	// relays is set if the records may be dead letters themselves, so that their letters continue their trails.
	relays bool

	bare    bool // the key and value have turned out to be too large
	letters int  // in the last batch
}

func newPacker(img *metadata.Image, due Due, source string, to destination) *packer {
	return &packer{
		img: img, due: due, source: source, to: to,
		copies: img.GroupConfig(due.Group, metadata.BrokerConfig{}).CopiesDeadLetters(), relays: takesLetters(img, source),
	}
}

// packed covers the due records below end.
type packed struct {
	batch []byte
	end   int64
	tally tally
}

// pack stops before a letter that does not fit or whose record cannot be read. That is an obstacle only if it is the first.
func (p *packer) pack(now time.Time) (out packed, _ *Obstacle) {
	reader := &originals{log: p.due.Log, epoch: p.due.LeaderEpoch}
	batch, room := record.NewBuilder(), min(batchBytes, p.to.maxBytes)
	var codec record.Codec // of the last letter's record
	for offset, r := range p.offsets {
		l, err := p.letterFor(reader, offset, r)
		if err != nil && out.end == 0 {
			return out, obstacleOf(adminrpc.LettersUnreadable, p.source, err)
		}
		if err != nil || batch.Count() > 0 && batch.Len()+l.maxSize() > room {
			break
		}
		batch.Add(now.UnixMilli(), l.key, l.value, l.headers...)
		codec = reader.codec
		out.end = offset + 1
		out.tally[l.result]++
	}
	p.letters = batch.Count()
	var obstacle *Obstacle
	out.batch, obstacle = p.fit(batch.Bytes(), codec, out.end-1)
	return out, obstacle
}

// shrink makes the next batch smaller than the last, which was too large. It reports false if that was a single letter
// with nothing but Kafka's headers.
func (p *packer) shrink() bool {
	switch {
	case p.letters > 1: // the first one may fit alone
	case p.copies && !p.bare:
		p.bare = true
	case p.relays:
		p.relays = false
	default:
		return false
	}
	first := p.due.Ranges[0]
	first.Last = first.First
	p.due.Ranges = []statestore.Range{first}
	return true
}

// offsets yields each due offset with its range.
func (p *packer) offsets(yield func(int64, statestore.Range) bool) {
	for _, r := range p.due.Ranges {
		for offset := r.First; offset <= r.Last; offset++ {
			if !yield(offset, r) {
				return
			}
		}
	}
}

func (p *packer) letterFor(reader *originals, offset int64, r statestore.Range) (l letter, err error) {
	var o original
	found, whole := false, p.copies && !p.bare
	if whole || p.relays {
		if o, found, err = reader.at(offset); err != nil {
			return l, err
		}
	}
	var passed trail
	if p.relays {
		passed = trailOf(o, p.img)
	}
	l.headers = passed.appendHeader([]record.Header{
		{Key: TopicHeader, Value: []byte(p.source)},
		{Key: PartitionHeader, Value: strconv.AppendInt(nil, int64(p.due.Partition), 10)},
		{Key: OffsetHeader, Value: strconv.AppendInt(nil, offset, 10)},
		{Key: GroupHeader, Value: []byte(p.due.Group)},
		{Key: DeliveriesHeader, Value: strconv.AppendInt(nil, int64(r.Deliveries), 10)},
		{Key: MessageHeader, Value: messages[r.Reason]},
	})
	switch {
	case whole && found:
		l.key, l.value = o.key, o.value
	case p.copies:
		l.result = incomplete
	}
	if l.key == nil && p.to.config.Compacts() { // such a topic needs a key; this one replaces no other letter
		l.key = fmt.Appendf(nil, "%s/%d/%d/%s", p.source, p.due.Partition, offset, p.due.Group)
		if l.value == nil { // it would be a tombstone
			l.value = []byte{}
		}
	}
	return l, nil
}

// fit compresses a batch that is too large, and so has only one letter, with the codec of its record. A record often
// fits into its own topic only because it is compressed.
func (p *packer) fit(batch record.Batch, codec record.Codec, offset int64) ([]byte, *Obstacle) {
	if len(batch) <= p.to.maxBytes {
		return batch, nil
	}
	if codec != record.None {
		how := record.Recompression{Codec: codec, MaxBatchBytes: p.to.maxBytes, Limits: record.DefaultDecompressLimits()}
		if codec != record.Snappy { // which has no levels
			how.Level = p.to.config.CompressionLevel(codec.String())
		}
		if smaller, _, err := batch.Recompress(how); err == nil {
			return smaller, nil
		}
	}
	detail := fmt.Sprintf("the letter for offset %d of partition %d has %d bytes, and the limit is %d", offset, p.due.Partition, len(batch), p.to.maxBytes)
	return nil, &Obstacle{Cause: adminrpc.LettersTooLarge, Topic: p.to.name, Detail: detail}
}
