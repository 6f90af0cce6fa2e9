package records

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"

	"github.com/quorate/quorate/core/adminclient/records"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/ops/console/frame"
)

// shownSizes bound what the page of a record shows.
var shownSizes = records.Sizes{Key: 4 << 10, Value: 64 << 10, Header: 1 << 10, Headers: 100}

type recordPage struct {
	records.Excerpt
	Topic, URL string
	As         formats
	ProducerID int64
	Codec      string
	Parts      []part
	Origin     *origin // nil unless the record is a dead letter
	// MayResend is set if the person may write to some topic, and MayCopy if that is this one.
	MayResend, MayCopy bool
	// Previous and Next are the addresses of the neighbouring records, or empty.
	Previous, Next string
}

// HeadersCut reports whether the page may lack a header, or the end of one.
func (p recordPage) HeadersCut() bool {
	return p.HeaderCount > len(p.Headers) || slices.ContainsFunc(p.Headers, func(h records.Header) bool {
		return h.Name.Cut() || h.Value.Cut() || h.Value.Size > inlineHexBytes && showsHex(h.Value.Bytes, p.As.Headers())
	})
}

// part is the key or the value.
type part struct {
	Name, Title string
	As          string // the chosen format
	records.Clip
	Format string // json, text or hex
	Spans  []span
}

func newPart(name, title string, whole []byte, c records.Clip, as string) part {
	p := part{Name: name, Title: title, As: cmp.Or(as, "auto"), Clip: c}
	switch {
	case c.Form.Kind != "":
		p.Format, p.Spans = "json", indentJSON(c.Bytes)
	case showsHex(c.Bytes, as):
		p.Format, p.Spans = "hex", hexDump(c.Bytes)
	case as != "text" && json.Valid(whole):
		p.Format, p.Spans = "json", indentJSON(c.Bytes)
	default:
		p.Format, p.Spans = "text", appendText(nil, "", c.Bytes, "\n\t")
	}
	return p
}

// withRecord calls use with the record that the address names, and returns the reader of its partition. If as is nil,
// the record is not decoded.
func (s *section) withRecord(ctx context.Context, r *frame.Request, as *formats, use func(*records.Record)) (*records.Reader, error) {
	at, err := records.ParsePlace(r.Name("partition") + "." + r.Name("offset"))
	if err != nil {
		return nil, frame.Errorf(http.StatusNotFound, "the address does not name a partition and an offset")
	}
	reader, err := s.openBriefly(ctx, r, records.Scope{Topic: r.Name("topic"), First: at.Partition, Count: 1})
	if err != nil {
		return nil, err
	}
	if as != nil {
		s.decode(reader, *as)
		defer reader.DecodeWith(nil)
	}
	return reader, withStatus(reader.Get(ctx, at.Offset, use))
}

func recordURL(topic string, partition int32, offset int64) string {
	return frame.Path("topics", topic, "records", partition, offset)
}

func (s *section) loadRecord(ctx context.Context, r *frame.Request) (recordPage, *records.Reader, error) {
	p := recordPage{Topic: r.Name("topic"), As: formatsOf(r)}
	reader, err := s.withRecord(ctx, r, &p.As, func(rec *records.Record) {
		p.Excerpt, p.ProducerID, p.Codec = rec.Excerpt(shownSizes), rec.ProducerID, rec.Codec.String()
		p.Origin = originOf(rec.Headers)
		p.Parts = []part{newPart("key", "Key", rec.Key, p.Key, p.As.Key), newPart("value", "Value", rec.Value, p.Value, p.As.Value)}
	})
	p.URL = recordURL(p.Topic, p.Partition, p.Offset)
	p.MayResend = !p.Kind.IsControl() && r.MayChangeSome(acl.Write, acl.Topic)
	p.MayCopy = p.MayResend && r.May(acl.Write, acl.Resource{Type: acl.Topic, Name: p.Topic}) && !settings.IsInternalTopic(p.Topic)
	return p, reader, err
}

// previewRecord sends what open.js shows below a row.
func (s *section) previewRecord(ctx context.Context, r *frame.Request) error {
	p, _, err := s.loadRecord(ctx, r)
	if err != nil {
		return err
	}
	return r.Fragment("preview", p)
}

func (s *section) showRecord(ctx context.Context, r *frame.Request) error {
	p, reader, err := s.loadRecord(ctx, r)
	if err != nil {
		return err
	}
	if p.Previous, err = p.neighbour(ctx, reader, p.Offset, records.Backward); err != nil {
		return err
	}
	if p.Next, err = p.neighbour(ctx, reader, p.Offset+1, records.Forward); err != nil {
		return err
	}
	return r.Render(page(r, "record", p, nil))
}

// neighbour looks for the next record, since compaction may have emptied the next offset.
func (p *recordPage) neighbour(ctx context.Context, reader *records.Reader, from int64, dir records.Direction) (address string, err error) {
	found, err := reader.Page(ctx, records.Cursor{from}, dir, 1)
	if len(found.Records) == 0 {
		return "", err
	}
	return p.As.Link(recordURL(p.Topic, p.Partition, found.Records[0].Offset)), nil
}

// downloadRecord sends the key or the value exactly, or the whole record as a line of an export.
func (s *section) downloadRecord(ctx context.Context, r *frame.Request) (err error) {
	topic, part := r.Name("topic"), r.Name("part")
	if _, readErr := s.withRecord(ctx, r, nil, func(rec *records.Record) {
		name := fmt.Sprintf("%s-%d-%d", topic, rec.Partition, rec.Offset)
		content, known := map[string][]byte{"key": rec.Key, "value": rec.Value}[part]
		switch {
		case part == "json":
			out := bufio.NewWriter(r.Download(name+".json", "application/json"))
			writeRecord(out, topic, rec)
			fmt.Fprintln(out)
			err = out.Flush()
		case !known:
			err = frame.Errorf(http.StatusNotFound, "a record has no part %q, only key, value and json", part)
		case content == nil:
			err = frame.Errorf(http.StatusNotFound, "the %s is null, so there is nothing to download", part)
		default:
			_, err = r.Download(fmt.Sprintf("%s-%s.bin", name, part), "application/octet-stream").Write(content)
		}
	}); readErr != nil {
		return readErr
	}
	return err
}
