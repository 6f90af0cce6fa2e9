package records

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/adminclient/records"
	"github.com/quorate/quorate/core/ops/console/frame"
)

// selection is the parameters that the pages share, as typed and as understood.
type selection struct {
	Topic, Partition, From, Until, Resume string
	As                                    formats
	Committed                             bool
	Fields                                string // the JSON fields that get a column
	Columns                               []records.Column
	Query                                 records.Query // its zero value selects every record

	matcher *records.Matcher // nil without a query
	scope   records.Scope
	of      records.Range
}

// selectionOf reads the parameters. With an error, it still returns what was typed.
func selectionOf(r *frame.Request) (s selection, err error) {
	s = selection{
		Topic: r.Name("topic"), Partition: r.Value("partition"), From: r.Value("from"), Until: r.Value("until"),
		Resume: r.Value("resume"), As: formatsOf(r), Committed: r.Value("committed") != "", Fields: r.Value("columns"),
		// The blanks around the text may be what is searched for.
		Query: records.Query{Text: r.HTTP.URL.Query().Get("q"), In: r.Value("in"), Match: r.Value("match"), Where: r.Value("where")},
	}
	s.scope = records.Scope{Topic: s.Topic, Committed: s.Committed}
	if s.scope.First, s.scope.Count, err = parsePartitions(s.Partition); err != nil {
		return s, err
	}
	if s.Columns, err = records.ParseColumns(s.Fields); err != nil {
		return s, invalid("columns: %w", err)
	}
	if s.of.From, err = parsePosition(r, frame.Position{Field: "from", Label: "From", Text: cmp.Or(s.From, "earliest")}); err != nil {
		return s, err
	}
	if s.Until != "" {
		s.of.Until = new(adminclient.ResetTarget)
		if *s.of.Until, err = parsePosition(r, frame.Position{Field: "until", Label: "Until just before", Text: s.Until, End: true}); err != nil {
			return s, err
		}
	}
	if s.Resume != "" {
		if s.of.Resume, err = records.ParsePlace(s.Resume); err != nil {
			return s, invalid("resume: %w", err)
		}
	}
	if s.Searches() {
		s.matcher, err = compile(r, s.Query)
	}
	return s, err
}

// Searches reports whether only some records of the range are selected.
func (s selection) Searches() bool { return s.Query.Text != "" || s.Query.Where != "" }

// compile names the times in a condition on the page, and keeps their meaning in its address.
func compile(r *frame.Request, q records.Query) (matcher *records.Matcher, err error) {
	if q.Now, err = r.NowOf("where"); err != nil {
		return nil, err
	}
	if matcher, err = q.Compile(); err != nil {
		return nil, invalid("%w", err)
	}
	for _, at := range matcher.Times() {
		r.UsesTime("The JSON field is compared with", at)
	}
	later := q
	later.Now = q.Now.Add(time.Hour)
	if other, err := later.Compile(); err == nil && !slices.EqualFunc(other.Times(), matcher.Times(), time.Time.Equal) {
		r.PinNow(q.Now) // the condition has a time such as -2h
	}
	return matcher, nil
}

// searchRange returns the range for a search. From the newest record, a search covers everything, as a list does.
func (s selection) searchRange() records.Range {
	of := s.of
	if of.From.IsLatest() {
		of.From = adminclient.ResetTarget{}
	}
	return of
}

func invalid(format string, args ...any) error {
	return frame.Errorf(http.StatusUnprocessableEntity, format, args...)
}

// parsePartitions reads a number, a range such as 100-199, or nothing for all partitions.
func parsePartitions(text string) (first, count int32, err error) {
	if text == "" || strings.EqualFold(text, "all") {
		return 0, 0, nil
	}
	low, high, isRange := strings.Cut(strings.ReplaceAll(text, "–", "-"), "-")
	if !isRange {
		high = low
	}
	a, lowErr := strconv.ParseUint(strings.TrimSpace(low), 10, 30)
	b, highErr := strconv.ParseUint(strings.TrimSpace(high), 10, 30)
	if lowErr != nil || highErr != nil || b < a {
		return 0, 0, invalid("the partition is %q, which is not a number or a range such as 0-9", text)
	}
	return int32(a), int32(b - a + 1), nil
}

func parsePosition(r *frame.Request, p frame.Position) (adminclient.ResetTarget, error) {
	synonym := map[string]string{"oldest": "earliest", "newest": "latest"}[strings.ToLower(p.Text)] // the pages' own words
	p.Text = cmp.Or(synonym, p.Text)
	target, err := r.ParsePosition(p)
	if err != nil {
		return target, invalid("%s: %w", p.Field, err)
	}
	return target, nil
}

// checkOffsets refuses an offset that may be meant as a time. That depends on where the reader's partitions end.
func (s selection) checkOffsets(reader *records.Reader) error {
	var end int64
	for _, p := range reader.Partitions {
		end = max(end, p.End)
	}
	if err := s.of.From.Check(end); err != nil {
		return invalid("from: %w", err)
	}
	if s.of.Until != nil {
		if err := s.of.Until.Check(end); err != nil {
			return invalid("until: %w", err)
		}
	}
	return nil
}

// beside returns the address of another page of the topic, with the same selection.
func beside(r *frame.Request, segments ...any) string {
	return r.Beside(frame.Path(append([]any{"topics", r.Name("topic")}, segments...)...), "before", "", "after", "")
}

// list prepares a reader for the rows of a selection. Text and hex show the stored bytes from their beginning.
func (s *section) list(reader *records.Reader, chosen selection) {
	unwraps := func(as string) bool { return as != "text" && as != "hex" }
	s.decode(reader, chosen.As)
	reader.ListAs(records.Listing{Columns: chosen.Columns, KeyPayload: unwraps(chosen.As.Key), ValuePayload: unwraps(chosen.As.Value)})
}

// openBriefly opens a reader with the budget of a page.
func (s *section) openBriefly(ctx context.Context, r *frame.Request, scope records.Scope) (*records.Reader, error) {
	return records.Open(ctx, r.Kafka, r.Decoder(), records.NewBudget(records.Limits{Bytes: pageBytes, Time: pageTime}), scope)
}

// checkReadable returns the id of the topic. It fails for one that does not exist or that the person may not read.
func (s *section) checkReadable(ctx context.Context, r *frame.Request) (topicID string, err error) {
	reader, err := s.openBriefly(ctx, r, records.Scope{Topic: r.Name("topic"), Count: 1})
	if err != nil {
		return "", err
	}
	return idOf(reader), nil
}

// topicParameter holds the id of the topic in which a stream has begun.
const topicParameter = "topic-id"

func idOf(reader *records.Reader) string { return fmt.Sprintf("%x", reader.TopicID()) }

// isReplaced reports whether the topic is another one than that in which the stream has begun.
func isReplaced(r *frame.Request, reader *records.Reader) bool {
	id := r.Value(topicParameter)
	return id != "" && id != idOf(reader)
}

// rows is the data of the template with that name.
type rows struct {
	Topic   string
	As      formats
	Records []records.Excerpt
}

func (s selection) rows(list []records.Excerpt) rows { return rows{s.Topic, s.As, list} }
