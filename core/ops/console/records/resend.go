package records

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"strings"
	"unicode/utf8"

	"github.com/quorate/quorate/core/adminclient/records"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/ops/console/frame"
	"github.com/quorate/quorate/protocol/record"
)

// maxEditedBytes leaves room in a form for the record in hex.
const maxEditedBytes = 512 << 10

// original is a stored record that is to be written again.
type original struct {
	records.Excerpt
	draft   records.Draft
	topicID [16]byte
}

// facts identifies the record. A partition that has lost its end may have another record at the same offset.
func (o original) facts(topic string) []frame.Fact {
	content := fmt.Sprintf("%d %x %x", o.Timestamp, sha256.Sum256(o.draft.Key), sha256.Sum256(o.draft.Value))
	return []frame.Fact{frame.TopicFact(topic, o.topicID), {Name: "record", Value: content, Otherwise: "another record has taken this offset"}}
}

// loadOriginal copies the record that the address names.
func (s *section) loadOriginal(ctx context.Context, r *frame.Request) (o original, err error) {
	if r.ReadOnly() {
		return o, frame.ErrReadOnly
	}
	reader, err := s.withRecord(ctx, r, &formats{}, func(rec *records.Record) {
		o.Excerpt = rec.Excerpt(records.Sizes{Key: 80, Value: 240})
		o.draft = records.Draft{Key: bytes.Clone(rec.Key), Value: bytes.Clone(rec.Value)}
		for name, value := range rec.Headers.All() {
			if len(o.draft.Headers) < maxHeaders {
				o.draft.Headers = append(o.draft.Headers, record.Header{Key: string(name), Value: bytes.Clone(value)})
			}
		}
	})
	if err != nil {
		return o, err
	}
	o.topicID = reader.TopicID()
	switch {
	case o.Kind.IsControl():
		return o, invalid("only a broker writes the marker of a transaction")
	case o.HeaderCount > maxHeaders:
		return o, invalid("the record has %d headers, and the console sends at most %d", o.HeaderCount, maxHeaders)
	}
	return o, nil
}

type resendForm struct {
	records.Excerpt
	URL               string // of the record
	To, WantPartition string
}

// resend writes a record's stored bytes again. They do not pass through the browser, so they stay exact.
func (s *section) resend(ctx context.Context, r *frame.Request) error {
	o, err := s.loadOriginal(ctx, r)
	if err != nil {
		return err
	}
	if !r.MayChangeSome(acl.Write, acl.Topic) {
		return frame.Errorf(http.StatusForbidden, "that needs the permission to write to a topic, which %s does not have", r.Principal)
	}
	topic := r.Name("topic")
	f := resendForm{Excerpt: o.Excerpt, URL: recordURL(topic, o.Partition, o.Offset), To: cmp.Or(r.Value("to"), topic), WantPartition: r.Value("partition")}
	if err := r.About(o.facts(topic)...); err != nil || !r.Submitted() {
		return r.Render(page(r, "resend", f, err))
	}
	var at records.Place
	o.draft.Partition, err = parseTarget(f.WantPartition)
	if f.WantPartition == "" && f.To == topic {
		o.draft.Partition = o.Partition // its producer may have had a partitioner of its own
	}
	if err == nil {
		at, err = records.Produce(ctx, r.Kafka, f.To, o.draft, r.Clock().Now())
	}
	if err != nil {
		return r.Render(page(r, "resend", f, err))
	}
	return r.Done(afterWrite(r, f.To, at, f.URL), fmt.Sprintf("Sent offset %d of partition %d of %s again: to %s, at offset %d of partition %d.", o.Offset, o.Partition, topic, f.To, at.Offset, at.Partition))
}

// editCopy shows the form of the tab Produce with a record in it.
func (s *section) editCopy(ctx context.Context, r *frame.Request) error {
	o, err := s.loadOriginal(ctx, r)
	if err != nil {
		return err
	}
	size := len(o.draft.Key) + len(o.draft.Value)
	for _, h := range o.draft.Headers {
		size += len(h.Key) + len(h.Value)
		if !survivesForm([]byte(h.Key), "") || h.Key == "" && len(h.Value) == 0 {
			return invalid("a form cannot hold the name of the header %q; send the record again as it is", h.Key)
		}
	}
	if size > maxEditedBytes {
		return invalid("the record is larger than %s, which is too large to edit; send it again as it is", frame.FormatBytes(maxEditedBytes))
	}
	f := produceForm{Topic: r.Name("topic"), Copy: copyOf(o.Partition, o.draft.Key), Key: fieldOf(o.draft.Key, "\n\t"), Value: fieldOf(o.draft.Value, "\n\t")}
	for _, h := range o.draft.Headers {
		f.Headers = append(f.Headers, headerField{h.Key, fieldOf(h.Value, "")})
	}
	return offerProduce(ctx, r, f)
}

// fieldOf returns the field that stores b when it is submitted unchanged. kept is as for survivesForm.
func fieldOf(b []byte, kept string) field {
	switch {
	case b == nil:
		return field{As: "null"}
	case survivesForm(b, kept):
		return field{string(b), "text"}
	}
	return field{fmt.Sprintf("% x", b), "hex"}
}

// survivesForm reports whether a browser submits b unchanged, from a control that keeps these control characters.
func survivesForm(b []byte, kept string) bool {
	return utf8.Valid(b) && !bytes.ContainsFunc(b, func(r rune) bool { return r < ' ' && !strings.ContainsRune(kept, r) })
}
