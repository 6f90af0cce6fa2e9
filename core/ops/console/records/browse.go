package records

import (
	"context"
	"fmt"
	"slices"

	"github.com/quorate/quorate/core/adminclient/records"
	"github.com/quorate/quorate/core/ops/console/frame"
)

type browsePage struct {
	selection
	Rows        rows
	NewestFirst bool
	// Older, Newer, Oldest, Newest and OtherPartitions are addresses, or empty.
	Older, Newer, Oldest, Newest, OtherPartitions string

	Extent    string   // what the partitions hold
	Window    string   // which partitions are shown, if they had to be limited
	Notes     []string // what is missing
	Remarks   []string // what may surprise
	Undecoded reasons
	Vacant    int64
	Unused    bool // no record was ever written
}

func (s *section) browse(ctx context.Context, r *frame.Request) error {
	chosen, err := selectionOf(r)
	data := &browsePage{selection: chosen}
	if err != nil {
		return r.Render(page(r, "browse", data, err))
	}
	if chosen.Searches() {
		return r.Redirect(beside(r, "search"))
	}
	if chosen.Until != "" {
		data.Remarks = append(data.Remarks, "this list continues past Until, which applies only to its download")
	}
	scope := chosen.scope
	if scope.Count == 0 || scope.Count > pagePartitions {
		scope.Count = pagePartitions
	}
	reader, err := s.openBriefly(ctx, r, scope)
	if err != nil {
		return err
	}
	if err := chosen.checkOffsets(reader); err != nil {
		return r.Render(page(r, "browse", data, err))
	}
	s.list(reader, chosen)
	at, dir, err := data.position(ctx, r, reader)
	if err != nil {
		return err
	}
	found, err := reader.Page(ctx, at, dir, pageRecords)
	if err != nil {
		return err
	}
	data.show(r, found)
	data.describe(r, reader, found)
	p := page(r, "browse", data, nil)
	p.Actions = []frame.Link{{Text: "Download", URL: data.download(ctx, r, reader, found)}}
	return r.Render(p)
}

// download returns the address of the form for a file with the listed records. That is the form for the chosen range,
// unless the person has turned the page out of it.
func (p *browsePage) download(ctx context.Context, r *frame.Request, reader *records.Reader, found records.Page) string {
	address := beside(r, "records", "download")
	turned := r.Value("before") != "" || r.Value("after") != ""
	if !turned || p.From == "" {
		return address
	}
	start := reader.Locate(ctx, p.of.From)
	isEarlier := func(e records.Excerpt) bool { return e.Offset < start[e.Partition-reader.Partitions[0].ID] }
	if !slices.ContainsFunc(found.Records, isEarlier) {
		return address
	}
	from, to := reader.Edges(found)
	return frame.Query(address, "from", "", "until", "", pageFromParameter, from, pageToParameter, to)
}

// position returns where the page begins: at the edge of another page, at the position that was typed, or at the end.
func (p *browsePage) position(ctx context.Context, r *frame.Request, reader *records.Reader) (records.Cursor, records.Direction, error) {
	p.NewestFirst = p.From == "" || p.of.From.IsLatest()
	edge, dir := r.Value("before"), records.Backward
	if edge == "" {
		edge, dir = r.Value("after"), records.Forward
	}
	if edge != "" {
		at, err := records.ParseCursor(edge)
		if err != nil {
			return nil, dir, invalid("the address is damaged: %w", err)
		}
		return at, dir, nil
	}
	if p.NewestFirst {
		return nil, records.Backward, nil
	}
	if offset, ok := p.of.From.Offset(); ok && len(reader.Partitions) == 1 && offset < reader.Partitions[0].Start {
		p.Remarks = append(p.Remarks, fmt.Sprintf("the records before offset %d have been deleted", reader.Partitions[0].Start))
	}
	return reader.Locate(ctx, p.of.From), records.Forward, nil
}

func (p *browsePage) show(r *frame.Request, found records.Page) {
	if p.NewestFirst {
		slices.Reverse(found.Records)
	}
	p.Rows, p.Vacant = p.rows(found.Records), found.Vacant
	for _, e := range found.Records {
		p.Undecoded.add(e.Key.Form, e.Value.Form)
	}
	if found.Older != nil {
		p.Older, p.Oldest = r.Self("before", found.Older, "after", ""), r.Self("from", "earliest", "before", "", "after", "")
	}
	if found.Newer != nil {
		p.Newer, p.Newest = r.Self("after", found.Newer, "before", ""), r.Self("from", "", "before", "", "after", "")
	}
}

func (p *browsePage) describe(r *frame.Request, reader *records.Reader, found records.Page) {
	p.Notes = reader.Notes()
	if found.Limit != nil {
		p.Notes = append(p.Notes, fmt.Sprintf("the page may skip some partitions, because %v; turn the page to continue, or choose one partition", found.Limit))
	}
	if open := reader.OpenTransactions(); open != "" {
		p.Remarks = append(p.Remarks, open)
	}
	var held, written, readable int64
	for _, partition := range reader.Partitions {
		if partition.Err == nil {
			held, written, readable = held+partition.End-partition.Start, written+partition.End, readable+1
		}
	}
	p.Unused = written == 0 && len(p.Notes) == 0
	first, count := reader.Partitions[0], len(reader.Partitions)
	p.Extent = frame.Plural(held, "offset") + " in " + frame.Plural(readable, "partition")
	if count == 1 && held > 0 {
		p.Extent = fmt.Sprintf("Partition %d has the offsets %d to %d", first.ID, first.Start, first.End-1)
	}
	if next := int(first.ID) + count; count == pagePartitions && reader.Total > count {
		p.Window = fmt.Sprintf("These are the partitions %d to %d of %s.", first.ID, next-1, frame.FormatNumber(int64(reader.Total)))
		if next < reader.Total {
			p.OtherPartitions = r.Self("partition", fmt.Sprintf("%d-%d", next, min(next+pagePartitions, reader.Total)-1), "before", "", "after", "")
		}
	}
}
