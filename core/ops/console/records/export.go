package records

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"strings"
	"time"

	"github.com/quorate/quorate/core/adminclient/records"
	"github.com/quorate/quorate/core/ops/console/frame"
)

// These parameters limit a download to the records of a list's page. They are the cursors of Reader.Edges.
const pageFromParameter, pageToParameter = "page-from", "page-to"

// exportForm is the data of the template "export".
type exportForm struct {
	selection
	Limit, Newest    int64
	Carried          map[string]string // hidden fields for the times in the condition
	PageFrom, PageTo string
}

// exportPage returns the form. Fields that the person leaves alone keep the times that the page names.
func exportPage(r *frame.Request, chosen selection, problem error) frame.Page {
	chosen.From, chosen.Until = r.Pinned("from"), r.Pinned("until")
	return page(r, "export", exportForm{
		selection: chosen, Limit: exportBytes, Newest: pageRecords, Carried: r.Carry("where"),
		PageFrom: r.Value(pageFromParameter), PageTo: r.Value(pageToParameter),
	}, problem)
}

func (s *section) showExport(ctx context.Context, r *frame.Request) error {
	if _, err := s.checkReadable(ctx, r); err != nil {
		return err
	}
	chosen, problem := selectionOf(r)
	// A program that reads the file would overlook the labels of aborted records. A search keeps its own choice, so that
	// the file has the records that it has shown.
	chosen.Committed = chosen.Committed || !chosen.Searches()
	return r.Render(exportPage(r, chosen, problem))
}

// ending is the last line of a file that lacks something.
type ending struct {
	Incomplete []string `json:"incomplete,omitempty"`
	Resume     string   `json:"resume,omitempty"`
	Empty      string   `json:"empty,omitempty"` // why a file that had already begun has no records
}

// export sends the file. As long as that has not begun, a problem leads back to the form.
func (s *section) export(ctx context.Context, r *frame.Request) error {
	chosen, err := selectionOf(r)
	file := &exportFile{request: r, topic: chosen.Topic, flushed: time.Now()}
	if err == nil {
		err = s.writeExport(ctx, r, chosen, file)
	}
	if err != nil && file.out == nil && r.WantsPage() && !frame.IsForbidden(err) {
		return r.Render(exportPage(r, chosen, err))
	}
	return err
}

func (s *section) writeExport(ctx context.Context, r *frame.Request, chosen selection, file *exportFile) error {
	defer s.scans.Join()()
	reader, scan, err := s.openExport(ctx, r, chosen)
	if err != nil {
		return err
	}
	var undecoded reasons
	if chosen.matcher == nil {
		_, err = scan.Run(ctx, file.add)
	} else {
		undecoded, err = file.addMatches(ctx, scan, chosen.matcher)
	}
	end := ending{Incomplete: append(reader.Notes(), undecoded.forSearch()...)}
	if _, limited := errors.AsType[*records.LimitError](err); limited {
		end.Resume = scan.Next.String()
		end.Incomplete = append(end.Incomplete, fmt.Sprintf("the download has ended, because %v; download the same range again, and resume at %s", err, end.Resume))
	} else if err != nil {
		return err
	}
	if chosen.matcher != nil && chosen.matcher.Doubt() != nil {
		end.Incomplete = append(end.Incomplete, chosen.matcher.Doubt().Warning())
	}
	if file.records == 0 && end.Resume == "" {
		end.Empty = chosen.advice(reader, scan)
		if file.out == nil {
			return end.nothing()
		}
	}
	return file.finish(end)
}

// nothing returns the error for a download without records.
func (e ending) nothing() error {
	if len(e.Incomplete) > 0 {
		return invalid("no record was found, but %s", strings.Join(e.Incomplete, "; "))
	}
	return frame.Errorf(http.StatusNotFound, "there is nothing to download. %s", e.Empty)
}

// openExport prepares the scan of a download. A search is limited by the size of its matches instead of what it reads.
func (s *section) openExport(ctx context.Context, r *frame.Request, chosen selection) (*records.Reader, *records.Scan, error) {
	limits := records.Limits{Bytes: exportBytes, Time: exportTime, Pace: &s.scans}
	if chosen.Searches() {
		limits.Bytes = math.MaxInt64
	}
	reader, err := records.Open(ctx, r.Kafka, r.Decoder(), records.NewBudget(limits), chosen.scope)
	if err != nil {
		return nil, nil, err
	}
	if err := chosen.checkOffsets(reader); err != nil {
		return nil, nil, err
	}
	if chosen.Searches() {
		s.decode(reader, chosen.As)
	}
	switch {
	case r.Value(pageToParameter) != "":
		from, fromErr := records.ParseCursor(r.Value(pageFromParameter))
		to, toErr := records.ParseCursor(r.Value(pageToParameter))
		if err := cmp.Or(fromErr, toErr); err != nil {
			return nil, nil, invalid("the address is damaged: %w", err)
		}
		return reader, reader.ScanEdges(from, to, chosen.of.Resume), nil
	case chosen.Searches():
		return reader, reader.Scan(ctx, chosen.searchRange()), nil
	case chosen.of.From.IsLatest():
		scan, err := reader.ScanNewest(ctx, chosen.of, pageRecords)
		return reader, scan, withStatus(err)
	}
	return reader, reader.Scan(ctx, chosen.of), nil
}
