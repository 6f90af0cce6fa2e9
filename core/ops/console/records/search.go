package records

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/quorate/quorate/core/adminclient/records"
	"github.com/quorate/quorate/core/ops/console/frame"
)

// reportInterval is how often a search sends its progress and its matches.
const reportInterval = 200 * time.Millisecond

// status is the event that follow.js shows. It has sentences instead of counts, which JavaScript could round. Its rows
// and its address to resume at come together, so that a stream that is cancelled neither loses nor repeats a row.
type status struct {
	Rows     string   `json:"rows,omitempty"` // HTML
	Text     string   `json:"text"`
	Fraction float64  `json:"fraction"`
	Notes    []string `json:"notes"`
	// Resume is the address of the stream that continues from here, or empty at the end.
	Resume string `json:"resume"`
	// Advice is shown if a search has found nothing.
	Advice string `json:"advice,omitempty"`
	// Replaced says that the earlier rows of a tail are from a topic that no longer exists.
	Replaced bool `json:"replaced,omitempty"`
}

// following is the data of a page with a stream.
type following struct {
	selection
	Events  string // the address of the stream, or empty
	TopicID string
}

func (s *section) showSearch(ctx context.Context, r *frame.Request) error {
	id, err := s.checkReadable(ctx, r)
	if err != nil {
		return err
	}
	chosen, problem := selectionOf(r)
	if !chosen.Searches() || problem != nil {
		return r.Render(page(r, "search", following{selection: chosen}, problem))
	}
	p := page(r, "search", following{chosen, frame.Query(beside(r, "search", "events"), topicParameter, id), id}, nil)
	p.Actions = []frame.Link{{Text: "Download the matches", URL: beside(r, "records", "download")}}
	return r.Render(p)
}

func (s *section) search(ctx context.Context, r *frame.Request) error {
	chosen, err := selectionOf(r)
	if err != nil {
		return err
	}
	if !chosen.Searches() {
		return invalid("there is no text to search for")
	}
	defer s.scans.Join()()
	reader, err := records.Open(ctx, r.Kafka, r.Decoder(), records.NewBudget(records.Limits{Bytes: searchBytes, Time: searchTime, Pace: &s.scans}), chosen.scope)
	if err != nil {
		return err
	}
	if isReplaced(r, reader) {
		return frame.Errorf(http.StatusConflict, "topic %s was deleted and created again; search again", chosen.Topic)
	}
	if err := chosen.checkOffsets(reader); err != nil {
		return err
	}
	s.list(reader, chosen)
	run := &searching{request: r, chosen: chosen, reader: reader, scan: reader.Scan(ctx, chosen.searchRange())}
	return run.until(ctx, chosen.matcher)
}

// searching is a search up to its first limit.
type searching struct {
	request *frame.Request
	chosen  selection
	reader  *records.Reader
	scan    *records.Scan

	unsent    []records.Excerpt
	undecoded reasons
	reported  time.Time
	doubt     *records.ConditionError // set at the end, because the page keeps every note
}

func (s *searching) until(ctx context.Context, matcher *records.Matcher) error {
	matches, gone := 0, s.report("Searching", true)
	complete, err := s.scan.Run(ctx, func(rec *records.Record) bool {
		s.undecoded.add(rec.Decoded.Key.Form, rec.Decoded.Value.Form)
		if excerpt, found := matcher.Find(rec); found {
			s.unsent, matches = append(s.unsent, excerpt), matches+1
		}
		if gone == nil && time.Since(s.reported) >= reportInterval {
			gone = s.report("Searching", true)
		}
		return gone == nil && matcher.Err() == nil && matches < searchMatches
	})
	limit, limited := errors.AsType[*records.LimitError](err)
	s.doubt = matcher.Doubt()
	switch {
	case gone != nil:
		return gone
	case matcher.Err() != nil:
		return invalid("%w", matcher.Err())
	case limited:
		return s.report("Paused at the limit of "+limit.Limit, true)
	case err != nil:
		return err
	case !complete:
		return s.report(fmt.Sprintf("Paused at the limit of %d matches", searchMatches), true)
	case s.doubt != nil && !s.doubt.Likely && s.chosen.Resume == "": // a resumed search has not seen every record
		return invalid("%w", s.doubt)
	}
	return s.report("Finished", false)
}

func (s *searching) report(state string, unfinished bool) error {
	events := s.request.Events()
	html, err := events.HTML("rows", s.chosen.rows(s.unsent))
	if err != nil {
		return err
	}
	s.unsent, s.reported = nil, time.Now()
	now := status{Rows: html, Fraction: 1, Notes: append(s.reader.Notes(), s.undecoded.forSearch()...)}
	if s.doubt != nil {
		now.Notes = append(now.Notes, frame.Visible(s.doubt.Warning()))
	}
	now.Text = fmt.Sprintf("%s: %s of %s read.", state, frame.FormatNumber(s.scan.Done), frame.Plural(s.scan.Total, "offset"))
	if unfinished {
		now.Fraction, now.Resume = float64(s.scan.Done)/float64(max(s.scan.Total, 1)), s.request.Self("resume", s.scan.Next)
	} else {
		now.Advice = frame.Visible(s.chosen.advice(s.reader, s.scan))
	}
	return events.Send("status", now)
}

// advice says why a finished scan may have found nothing.
func (s selection) advice(reader *records.Reader, scan *records.Scan) string {
	if len(reader.Notes()) > 0 {
		return "Some records could not be read, so there may be more. Try again later."
	}
	if scan.Total == 0 {
		return "The range has no records. Choose other partitions, or another From or Until."
	}
	if !s.Searches() {
		return "The offsets of the range hold no records, or none that are committed."
	}
	part, read := "value", "in the range"
	if s.Query.In == "key" {
		part = "key"
	}
	if s.Resume != "" {
		read = "after " + s.Resume
	}
	switch unseen := s.matcher.Unseen(); {
	case len(unseen) > 0:
		return fmt.Sprintf("No %s %s has the field %s. Open a record to see its fields; upper and lower case differ.", part, read, strings.Join(unseen, " or "))
	case s.Query.Text == "":
		return "Records have these fields, but none meets the condition. Try another value, ~ for contains, or another range."
	}
	return "Try a shorter text, another range, or a search in everything."
}
