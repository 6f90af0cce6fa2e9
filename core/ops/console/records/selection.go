package records

import (
	"cmp"
	"context"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/core/ops/console/frame"
	"github.com/quorate/quorate/core/view"
	"github.com/quorate/quorate/core/view/records"
)

// selection is the parameters that the pages share, as typed and as understood.
type selection struct {
	Topic, Partition, From, Until, Resume string
	As                                    formats
	Committed                             bool
	Fields                                string // the JSON fields that get a column
	Columns                               []records.Column

	scope records.Scope
	of    records.Range
}

// selectionOf reads the parameters. With an error, it still returns what was typed.
func selectionOf(r *frame.Request) (s selection, err error) {
	s = selection{
		Topic: r.Name("topic"), Partition: r.Value("partition"), From: r.Value("from"), Until: r.Value("until"),
		Resume: r.Value("resume"), As: formatsOf(r), Committed: r.Value("committed") != "", Fields: r.Value("columns"),
	}
	s.scope = records.Scope{Topic: s.Topic, Committed: s.Committed}
	if s.scope.First, s.scope.Count, err = parsePartitions(s.Partition); err != nil {
		return s, err
	}
	if s.Columns, err = records.ParseColumns(s.Fields); err != nil {
		return s, invalid("columns: %w", err)
	}
	if s.of.From, err = parsePosition(r, "from", cmp.Or(s.From, "earliest")); err != nil {
		return s, err
	}
	if s.Until != "" {
		s.of.Until = new(view.ResetTarget)
		if *s.of.Until, err = parsePosition(r, "until", s.Until); err != nil {
			return s, err
		}
	}
	if s.Resume != "" {
		if s.of.Resume, err = records.ParsePlace(s.Resume); err != nil {
			return s, invalid("resume: %w", err)
		}
	}
	return s, nil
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

// parsePosition reads a time without a zone as UTC. In a browser, zone.js has added the zone.
func parsePosition(r *frame.Request, field, text string) (view.ResetTarget, error) {
	synonym := map[string]string{"oldest": "earliest", "newest": "latest"}[strings.ToLower(text)] // the pages' own words
	target, err := r.ParseTarget(cmp.Or(synonym, text))
	if err != nil {
		return target, invalid("%s: %w", field, err)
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

// pinned returns an address with the selection. Times such as -2h are made absolute, so that the range does not move
// when a scan is resumed.
func (s selection) pinned(address string) string {
	pin := func(typed string, target *view.ResetTarget) string {
		if target != nil {
			if at, ok := target.Time(); ok {
				return at.UTC().Format(time.RFC3339Nano)
			}
		}
		return typed
	}
	return frame.Query(s.link(address), "from", pin(s.From, &s.of.From), "until", pin(s.Until, s.of.Until))
}

// link returns an address with the parameters that apply to every tab.
func (s selection) link(address string) string {
	committed := ""
	if s.Committed {
		committed = "on"
	}
	return frame.Query(s.As.Link(address), "partition", s.Partition, "committed", committed, "columns", s.Fields)
}

// list prepares a reader for the rows of a selection. Text and hex show the stored bytes from their beginning.
func (s *section) list(reader *records.Reader, chosen selection) {
	unwraps := func(as string) bool { return as != "text" && as != "hex" }
	s.decode(reader, chosen.As)
	reader.ListAs(records.Listing{Columns: chosen.Columns, KeyPayload: unwraps(chosen.As.Key), ValuePayload: unwraps(chosen.As.Value)})
}

// openBriefly opens a reader with the budget of a page.
func (s *section) openBriefly(ctx context.Context, r *frame.Request, scope records.Scope) (*records.Reader, error) {
	return records.Open(ctx, r.Kafka, s.decoder, records.NewBudget(records.Limits{Bytes: pageBytes, Time: pageTime}), scope)
}

// checkReadable fails for a topic that does not exist or that the person may not read.
func (s *section) checkReadable(ctx context.Context, r *frame.Request) error {
	_, err := s.openBriefly(ctx, r, records.Scope{Topic: r.Name("topic"), Count: 1})
	return err
}

// rows is the data of the template with that name.
type rows struct {
	Topic   string
	As      formats
	Records []records.Excerpt
}

func (s selection) rows(list []records.Excerpt) rows { return rows{s.Topic, s.As, list} }
