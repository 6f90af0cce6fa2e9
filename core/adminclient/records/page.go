package records

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// unknown stands in a Cursor for a partition that could not be read.
const unknown = -1

// Cursor is a position between records: an offset for each partition of a scope. Where it has none, a page begins at
// the end of the partition that it reads away from.
type Cursor []int64

// String returns the form that ParseCursor reads.
func (c Cursor) String() string {
	parts := make([]string, len(c))
	for i, offset := range c {
		parts[i] = strconv.FormatInt(offset, 10)
	}
	return strings.Join(parts, ".")
}

// ParseCursor reads offsets that are separated by dots.
func ParseCursor(text string) (c Cursor, err error) {
	for part := range strings.SplitSeq(text, ".") {
		offset, err := strconv.ParseInt(part, 10, 64)
		if err != nil || offset < unknown {
			return nil, fmt.Errorf("%q is not an offset", part)
		}
		c = append(c, offset)
	}
	return c, nil
}

// Direction says which way a page reads from its cursor.
type Direction bool

// The directions.
const (
	Backward Direction = false
	Forward  Direction = true
)

// Page holds consecutive records of each partition, merged by time.
type Page struct {
	Records []Excerpt // oldest first
	// Older and Newer are the page's edges, or nil if nothing lies beyond. Paging from edge to edge yields each record
	// exactly once, whatever the timestamps are.
	Older, Newer Cursor
	// Vacant counts the offsets between the edges that hold nothing to show.
	Vacant int64
	// Limit is set if the budget ended the page early.
	Limit *LimitError
}

// Page reads at most size records next to a cursor.
func (r *Reader) Page(ctx context.Context, at Cursor, dir Direction, size int) (Page, error) {
	lanes := make([]*lane, len(r.Partitions))
	for i := range lanes {
		from := int64(unknown)
		if i < len(at) {
			from = at[i]
		}
		lanes[i] = newLane(r, &r.Partitions[i], from, dir)
	}
	var page Page
	for len(page.Records) < size {
		var best *lane
		for _, l := range lanes {
			if page.Limit == nil {
				if err := l.fill(ctx, size-len(page.Records)); err != nil && !errors.As(err, &page.Limit) {
					return Page{}, err
				}
			}
			if len(l.ahead) > 0 && (best == nil || l.precedes(best)) {
				best = l
			}
		}
		if best == nil {
			break
		}
		page.Records, best.ahead = append(page.Records, best.ahead[0]), best.ahead[1:]
	}
	if dir == Backward {
		slices.Reverse(page.Records)
	}
	page.setEdges(lanes)
	return page, nil
}

func (page *Page) setEdges(lanes []*lane) {
	var older, newer bool
	page.Vacant = -int64(len(page.Records))
	for _, l := range lanes {
		low, high := min(l.origin, l.position()), max(l.origin, l.position())
		page.Older, page.Newer = append(page.Older, low), append(page.Newer, high)
		page.Vacant += high - low
		if l.partition.Err == nil {
			older, newer = older || low > l.partition.Start, newer || high < l.reader.end(l.partition)
		}
	}
	if !older {
		page.Older = nil
	}
	if !newer {
		page.Newer = nil
	}
}

// A lane reads firstWindow offsets at first, and windowGrowth times more whenever that was not enough. A log can only
// be read forward, and compaction may have left any number of offsets vacant.
const firstWindow, windowGrowth = 8, 4

// lane supplies a page with the records of one partition.
type lane struct {
	reader          *Reader
	partition       *Partition
	dir             Direction
	origin, scanned int64     // the offsets between them have been read
	ahead           []Excerpt // read but not yet on the page, in the order of dir
	window          int64
}

func newLane(r *Reader, p *Partition, from int64, dir Direction) *lane {
	if p.Err == nil {
		if from == unknown && dir == Backward {
			from = r.end(p)
		}
		from = min(max(from, p.Start), r.end(p))
	}
	return &lane{reader: r, partition: p, dir: dir, origin: from, scanned: from, window: firstWindow}
}

// position returns where the next page begins.
func (l *lane) position() int64 {
	switch {
	case len(l.ahead) == 0:
		return l.scanned
	case l.dir == Forward:
		return l.ahead[0].Offset
	}
	return l.ahead[0].Offset + 1
}

// precedes reports whether l's next record comes before that of an earlier lane.
func (l *lane) precedes(other *lane) bool {
	return (l.ahead[0].Timestamp < other.ahead[0].Timestamp) == (l.dir == Forward)
}

// fill reads until the lane has a record or is exhausted. It keeps no more than most records.
func (l *lane) fill(ctx context.Context, most int) (err error) {
	for p := l.partition; len(l.ahead) == 0 && p.Err == nil && err == nil; l.window = min(l.window*windowGrowth, 1<<56) {
		switch {
		case l.dir == Forward && l.scanned < l.reader.end(p):
			l.scanned, err = l.reader.read(ctx, p, l.scanned, l.reader.end(p), func(rec *Record) bool {
				l.ahead = append(l.ahead, rec.row())
				return int64(len(l.ahead)) < min(int64(most), l.window)
			})
		case l.dir == Backward && l.scanned > p.Start:
			err = l.readBack(ctx, most)
		default:
			return nil
		}
	}
	return err
}

func (l *lane) readBack(ctx context.Context, most int) error {
	from := max(l.scanned-l.window, l.partition.Start)
	covered := from
	var found []Excerpt
	next, err := l.reader.read(ctx, l.partition, from, l.scanned, func(rec *Record) bool {
		if found = append(found, rec.row()); len(found) > most {
			found = found[1:]
			covered = found[0].Offset
		}
		return true
	})
	if next == l.scanned { // otherwise records are missing between these and the page
		slices.Reverse(found)
		l.ahead, l.scanned = found, covered
	}
	return err
}
