package records

import (
	"bufio"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"time"
	"unicode/utf8"

	"github.com/quorate/quorate/core/adminclient/records"
	"github.com/quorate/quorate/core/ops/console/frame"
)

// exportFile writes JSON lines. It begins the download as late as it can, since an error can then still be shown.
type exportFile struct {
	request *frame.Request
	topic   string

	out     *bufio.Writer // nil until the download has begun; it keeps the first error
	to      io.Writer
	records int
	bytes   int64 // sent so far
	flushed time.Time
}

// Write implements io.Writer for out.
func (f *exportFile) Write(b []byte) (int, error) {
	f.bytes += int64(len(b))
	return f.to.Write(b)
}

func (f *exportFile) begin() {
	if f.out == nil {
		f.to = f.request.Download(f.topic+".jsonl", "application/x-ndjson")
		f.out = bufio.NewWriterSize(f, 32<<10)
	}
}

// nextLine ends the previous line. That is put off until now, so that keepAlive's blanks never form a line of their own.
func (f *exportFile) nextLine() {
	f.begin()
	if f.records > 0 {
		fmt.Fprintln(f.out)
	}
}

// add writes a record, and reports whether the browser is still reading.
func (f *exportFile) add(rec *records.Record) bool {
	f.nextLine()
	writeRecord(f.out, f.topic, rec)
	f.records++
	_, err := f.out.Write(nil) // reports an earlier error
	return err == nil
}

// addMatches writes the records that a search finds. It returns a *records.LimitError if they do not fit.
func (f *exportFile) addMatches(ctx context.Context, scan *records.Scan, matcher *records.Matcher) (undecoded reasons, err error) {
	complete, err := scan.Run(ctx, func(rec *records.Record) bool {
		undecoded.add(rec.Decoded.Key.Form, rec.Decoded.Value.Form)
		if _, found := matcher.Find(rec); found && !f.add(rec) {
			return false
		}
		return matcher.Err() == nil && f.bytes < exportBytes && f.keepAlive()
	})
	switch {
	case matcher.Err() != nil:
		err = invalid("%w", matcher.Err())
	case err == nil && !complete && f.bytes >= exportBytes:
		err = &records.LimitError{Limit: frame.FormatBytes(exportBytes)}
	}
	return undecoded, err
}

// keepAlive sends a blank, which JSON allows, if the last flush was long ago. Its result is like that of add.
func (f *exportFile) keepAlive() bool {
	if time.Since(f.flushed) < exportSilence {
		return true
	}
	f.flushed = time.Now()
	f.begin()
	fmt.Fprint(f.out, " ")
	return f.out.Flush() == nil && f.request.Flush() == nil
}

func (f *exportFile) finish(end ending) error {
	f.nextLine()
	if len(end.Incomplete) > 0 || end.Empty != "" {
		if err := json.NewEncoder(f.out).Encode(end); err != nil {
			return err
		}
	}
	return f.out.Flush()
}

// writeRecord writes a record as JSON without line breaks. An error stays in out. The offset is a string, because many readers of
// JSON round large numbers.
func writeRecord(out *bufio.Writer, topic string, rec *records.Record) {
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
	fmt.Fprint(out, "]}")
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
