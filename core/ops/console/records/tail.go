package records

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"github.com/quorate/quorate/core/adminclient/records"
	"github.com/quorate/quorate/core/ops/console/frame"
)

// cursorParameter holds the place after the rows that a stopped tail has shown.
const cursorParameter = "cursor"

func (s *section) showTail(ctx context.Context, r *frame.Request) error {
	id, err := s.checkReadable(ctx, r)
	if err != nil {
		return err
	}
	chosen, problem := selectionOf(r)
	if problem == nil && (chosen.Searches() || chosen.From != "" || chosen.Until != "") {
		problem = invalid("a live tail shows all new records, and takes no search, From or Until; press Apply to start it without them")
	}
	data := following{selection: chosen, TopicID: id}
	if problem == nil {
		data.Events = beside(r, "tail", "events")
	}
	return r.Render(page(r, "tail", data, problem))
}

// arrivals is the data of the template with that name.
type arrivals struct {
	Gaps []string // sentences about what is missing before the rows
	Rows rows
	Span int // the columns of a row
}

func (s *section) tail(ctx context.Context, r *frame.Request) error {
	chosen, err := selectionOf(r)
	if err != nil {
		return err
	}
	defer s.tails.Join()()
	reader, err := records.Open(ctx, r.Kafka, r.Decoder(), records.NewBudget(records.Limits{Bytes: tailBytes, Time: tailTime, Pace: &s.tails}), chosen.scope)
	if err != nil {
		return err
	}
	s.list(reader, chosen)
	tail, gaps, err := resumeTail(r, reader)
	if err != nil {
		return err
	}
	events := r.Events()
	now := status{Replaced: isReplaced(r, reader)}
	arrived := records.Arrivals{Notes: reader.Notes()}
	var sent status
	for {
		cursor := tail.Cursor()
		now.Text = "Waiting for new records in " + frame.Plural(len(cursor), "partition") + "."
		now.Notes, now.Resume = arrived.Notes, resumeAddress(r, reader, cursor)
		shown := arrivals{append(gaps, gapsInWords(arrived.Gaps)...), chosen.rows(arrived.Records), fixedColumns + len(chosen.Columns)}
		if now.Rows, err = events.HTML("arrivals", shown); err != nil {
			return err
		}
		if !reflect.DeepEqual(now, sent) && events.Send("status", now) != nil {
			return context.Canceled // the browser has gone
		}
		sent, now, gaps = now, status{}, nil
		if arrived, err = tail.Poll(ctx, tailInterval, tailRecords); err != nil {
			if _, limited := errors.AsType[*records.LimitError](err); limited {
				return fmt.Errorf("the tail has stopped, because %w; start it again to continue", err)
			}
			return err
		}
	}
}

// fixedColumns counts the columns of the template "rows" without those for JSON fields.
const fixedColumns = 8

// resumeTail continues where the page's last stream has stopped. If it cannot, it returns a gap.
func resumeTail(r *frame.Request, reader *records.Reader) (tail *records.Tail, gaps []string, err error) {
	switch {
	case r.Value(topicParameter) == "":
		return reader.Tail(), nil, nil
	case isReplaced(r, reader):
		return reader.TailFrom(nil), []string{"The topic was deleted and created again. The records below are from the earlier one."}, nil
	case r.Value(cursorParameter) == "":
		return reader.Tail(), []string{"Records that arrived while the tail was stopped are missing here. The tab Records has them."}, nil
	}
	cursor, err := records.ParseCursor(r.Value(cursorParameter))
	if err != nil {
		return nil, nil, invalid("the address is damaged: %w", err)
	}
	return reader.TailFrom(cursor), nil, nil
}

func resumeAddress(r *frame.Request, reader *records.Reader, at records.Cursor) string {
	cursor := at.String()
	if len(cursor) > tailCursorBytes {
		cursor = ""
	}
	return r.Self(topicParameter, idOf(reader), cursorParameter, cursor)
}

// gapsInWords returns a sentence for each cause.
func gapsInWords(gaps []records.Gap) (sentences []string) {
	for _, cause := range []records.GapCause{records.Deleted, records.Truncated, records.Unfollowed, records.TooMany} {
		same := slices.DeleteFunc(slices.Clone(gaps), func(g records.Gap) bool { return g.Cause != cause })
		if len(same) == 0 {
			continue
		}
		var offsets int64
		for _, g := range same {
			offsets += g.To - g.From
		}
		where := frame.Plural(len(same), "partition")
		if len(same) == 1 {
			where = fmt.Sprint("partition ", same[0].Partition)
		}
		var sentence string
		switch cause {
		case records.Deleted:
			sentence = fmt.Sprintf("Here %s of %s had been deleted before the tail reached them.", frame.Plural(offsets, "offset"), where)
		case records.Truncated:
			sentence = fmt.Sprintf("Here the end of %s has moved back by %s, so offsets may repeat.", where, frame.Plural(-offsets, "offset"))
		case records.Unfollowed:
			sentence = fmt.Sprintf("The tail could not read %s until here.", where)
		case records.TooMany:
			sentence = fmt.Sprintf("Here the tail has skipped %s of %s, more than it can show at once. The tab Records has them.", frame.Plural(offsets, "offset"), where)
		}
		sentences = append(sentences, sentence)
	}
	return sentences
}
