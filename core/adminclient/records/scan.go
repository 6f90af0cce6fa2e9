package records

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/quorate/quorate/core/adminclient"
)

// Place is an offset in a partition.
type Place struct {
	Partition int32
	Offset    int64
}

// String returns the form that ParsePlace reads.
func (p Place) String() string { return fmt.Sprintf("%d.%d", p.Partition, p.Offset) }

// ParsePlace reads a partition and an offset that are separated by a dot.
func ParsePlace(text string) (Place, error) {
	before, after, _ := strings.Cut(text, ".")
	partition, err1 := strconv.ParseUint(before, 10, 31)
	offset, err2 := strconv.ParseUint(after, 10, 63)
	if err1 != nil || err2 != nil {
		return Place{}, fmt.Errorf("%q is not a partition and an offset, such as 2.1500", text)
	}
	return Place{int32(partition), int64(offset)}, nil
}

// Range is a part of each partition.
type Range struct {
	From adminclient.ResetTarget // the zero value is the start
	// Until is the last offset, or the time before which the range ends. If it is nil, the range has no end.
	Until *adminclient.ResetTarget
	// Resume skips what an earlier scan of the same range has covered.
	Resume Place
}

// Scan reads a range partition by partition, so that one Place says where to resume it.
type Scan struct {
	// Done and Total count offsets.
	Done, Total int64
	// Next is the first place that has not been covered.
	Next Place

	reader   *Reader
	from, to Cursor
}

// Scan prepares to read a range.
func (r *Reader) Scan(ctx context.Context, of Range) *Scan {
	return r.scanBetween(r.Locate(ctx, of.From), r.endOf(ctx, of), of.Resume)
}

// ScanNewest is like Scan, for the page with the newest records of the range. It ignores of.From.
func (r *Reader) ScanNewest(ctx context.Context, of Range, size int) (*Scan, error) {
	to := r.endOf(ctx, of)
	page, err := r.Page(ctx, to, Backward, size)
	if err != nil {
		return nil, err
	}
	if page.Limit != nil {
		return nil, page.Limit
	}
	from := page.Older
	if from == nil {
		from = r.Locate(ctx, adminclient.ResetTarget{})
	}
	return r.scanBetween(from, to, of.Resume), nil
}

// Edges returns the narrowest cursors around the records of a page that this reader has read.
func (r *Reader) Edges(page Page) (from, to Cursor) {
	from, to = make(Cursor, len(r.Partitions)), make(Cursor, len(r.Partitions))
	for _, e := range page.Records {
		i := e.Partition - r.Partitions[0].ID
		if to[i] == 0 || e.Offset < from[i] {
			from[i] = e.Offset
		}
		to[i] = max(to[i], e.Offset+1)
	}
	return from, to
}

// ScanEdges is like Scan, for what is left between the results of Edges. It skips partitions beyond the cursors.
func (r *Reader) ScanEdges(from, to Cursor, resume Place) *Scan {
	low, high := make(Cursor, len(r.Partitions)), make(Cursor, len(r.Partitions))
	for i := range min(len(from), len(to), len(r.Partitions)) {
		p := &r.Partitions[i]
		low[i], high[i] = max(from[i], p.Start), min(to[i], r.end(p))
	}
	return r.scanBetween(low, high, resume)
}

// endOf returns the offsets before which a range ends.
func (r *Reader) endOf(ctx context.Context, of Range) Cursor {
	if of.Until != nil {
		return r.Locate(ctx, of.Until.Inclusive())
	}
	to := make(Cursor, len(r.Partitions))
	for i := range r.Partitions {
		to[i] = r.end(&r.Partitions[i])
	}
	return to
}

func (r *Reader) scanBetween(from, to Cursor, resume Place) *Scan {
	s := &Scan{reader: r, Next: resume, from: from, to: to}
	for i := range r.Partitions {
		p := &r.Partitions[i]
		if p.Err != nil || s.to[i] < s.from[i] {
			s.to[i] = s.from[i]
		}
		first := s.from[i]
		if p.ID < resume.Partition {
			s.from[i] = s.to[i]
		} else if p.ID == resume.Partition {
			s.from[i] = min(max(first, resume.Offset), s.to[i])
		}
		s.Done, s.Total = s.Done+s.from[i]-first, s.Total+s.to[i]-first
	}
	return s
}

// Run calls visit for each record other than a marker, until it returns false. It reports whether it has reached the
// end of the range. The Scan's fields are current during each call, and include that record.
func (s *Scan) Run(ctx context.Context, visit func(*Record) bool) (complete bool, err error) {
	wanted := true
	for i := range s.reader.Partitions {
		p, at := &s.reader.Partitions[i], s.from[i]
		if at == s.to[i] {
			continue
		}
		advance := func(next int64) { s.Done, s.Next, at = s.Done+next-at, Place{p.ID, next}, next }
		advance(at)
		if !wanted {
			return false, nil
		}
		next, err := s.reader.read(ctx, p, at, s.to[i], func(rec *Record) bool {
			advance(rec.Offset + 1)
			wanted = rec.Kind.IsControl() || visit(rec)
			return wanted
		})
		advance(next)
		if err != nil || next < s.to[i] && p.Err == nil {
			return false, err
		}
	}
	return true, nil
}
