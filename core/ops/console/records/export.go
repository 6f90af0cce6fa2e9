package records

import (
	"bufio"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"unicode/utf8"

	"github.com/quorate/quorate/core/ops/console/frame"
	"github.com/quorate/quorate/core/view/records"
)

func (s *section) showExport(ctx context.Context, r *frame.Request) error {
	if err := s.checkReadable(ctx, r); err != nil {
		return err
	}
	chosen, problem := selectionOf(r)
	chosen.Committed = true // a program that reads the file would overlook the labels of aborted records
	return r.Render(page(r, "export", struct {
		selection
		Limit int64
	}{chosen, exportBytes}, problem))
}

// ending is the last line of an export that lacks something.
type ending struct {
	Incomplete []string `json:"incomplete"`
	Resume     string   `json:"resume,omitempty"`
}

func (s *section) export(ctx context.Context, r *frame.Request) error {
	chosen, err := selectionOf(r)
	if err != nil {
		return err
	}
	defer s.scans.Join()()
	reader, err := records.Open(ctx, r.Kafka, s.decoder, records.NewBudget(records.Limits{Bytes: exportBytes, Time: exportTime, Pace: &s.scans}), chosen.scope)
	if err != nil {
		return err
	}
	if err := chosen.checkOffsets(reader); err != nil {
		return err
	}
	scan := reader.Scan(ctx, chosen.of)
	out := bufio.NewWriterSize(r.Download(chosen.Topic+".jsonl", "application/x-ndjson"), 32<<10)
	_, err = scan.Run(ctx, func(rec *records.Record) bool {
		writeLine(out, chosen.Topic, rec)
		_, failed := out.Write(nil) // reports an earlier error
		return failed == nil
	})
	end := ending{Incomplete: reader.Notes()}
	if _, limited := errors.AsType[*records.LimitError](err); limited {
		end.Resume = scan.Next.String()
		end.Incomplete = append(end.Incomplete, fmt.Sprintf("the download has ended, because %v; download the same range again, and resume at %s", err, end.Resume))
	} else if err != nil {
		return err
	}
	if len(end.Incomplete) > 0 {
		if err := json.NewEncoder(out).Encode(end); err != nil {
			return err
		}
	}
	return out.Flush()
}

// writeLine writes a record as a line of JSON. An error stays in out. The offset is a string, because many readers of
// JSON round large numbers.
func writeLine(out *bufio.Writer, topic string, rec *records.Record) {
	fmt.Fprint(out, "{")
	writeField(out, "topic", []byte(topic))
	fmt.Fprintf(out, `,"partition":%d,"offset":"%d","timestamp":%d,`, rec.Partition, rec.Offset, rec.Timestamp)
	if rec.Kind != records.Plain {
		fmt.Fprintf(out, `"transaction":%q,`, rec.Kind)
	}
	writeField(out, "key", rec.Key)
	fmt.Fprint(out, ",")
	writeField(out, "value", rec.Value)
	fmt.Fprint(out, `,"headers":[`)
	opening := "{"
	for name, value := range rec.Headers.All() {
		fmt.Fprint(out, opening)
		writeField(out, "name", name)
		fmt.Fprint(out, ",")
		writeField(out, "value", value)
		fmt.Fprint(out, "}")
		opening = ",{"
	}
	fmt.Fprint(out, "]}\n")
}

// writeField writes bytes as null, as a string, or under NAME_base64 if they are not UTF-8. It encodes in pieces,
// because escapes can make a value six times as large.
func writeField(out *bufio.Writer, name string, b []byte) {
	const piece = 3 << 12 // whole groups of base64
	switch {
	case b == nil:
		fmt.Fprintf(out, `%q:null`, name)
		return
	case !utf8.Valid(b):
		fmt.Fprintf(out, `"%s_base64":"`, name)
		for ; len(b) > 0; b = b[min(piece, len(b)):] {
			fmt.Fprint(out, base64.StdEncoding.EncodeToString(b[:min(piece, len(b))]))
		}
	default:
		fmt.Fprintf(out, `%q:"`, name)
		for len(b) > 0 {
			n := min(piece, len(b))
			for n < len(b) && !utf8.RuneStart(b[n]) {
				n++
			}
			quoted, _ := json.Marshal(string(b[:n])) // a string always encodes
			fmt.Fprintf(out, "%s", quoted[1:len(quoted)-1])
			b = b[n:]
		}
	}
	fmt.Fprint(out, `"`)
}
