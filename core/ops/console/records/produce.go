package records

import (
	"context"
	"fmt"
	"net/url"
	"strconv"
	"strings"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/ops/console/frame"
	"github.com/quorate/quorate/core/view"
	"github.com/quorate/quorate/core/view/records"
	"github.com/quorate/quorate/protocol/record"
)

const maxHeaders = 100

// field is a key or a value as typed.
type field struct {
	Text string
	As   string // text, hex or null
}

// bytes returns what to store. A browser submits each line break of a text area as CR LF, whatever was typed.
func (f field) bytes(what string) ([]byte, error) {
	switch f.As {
	case "null":
		if f.Text != "" {
			return nil, invalid("%s is set to null, but is not empty; clear it, or choose text", what)
		}
		return nil, nil
	case "hex":
		b, err := records.ParseHex(f.Text)
		if err != nil {
			return nil, invalid("%s is not valid: %w", what, err)
		}
		return append([]byte{}, b...), nil
	case "text", "":
		return append([]byte{}, strings.ReplaceAll(f.Text, "\r\n", "\n")...), nil
	}
	return nil, invalid("%s is given as %q, which is not text, hex or null", what, f.As)
}

type headerField struct {
	Name string
	field
}

type produceForm struct {
	Topic, Partition string
	Key, Value       field
	Headers          []headerField
	Refusal          string // why the person cannot produce
}

// BlankHeader is the row for another header.
func (produceForm) BlankHeader() headerField { return headerField{} }

func readProduceForm(topic string, posted url.Values) produceForm {
	f := produceForm{
		Topic: topic, Partition: strings.TrimSpace(posted.Get("partition")),
		Key: field{posted.Get("key"), posted.Get("key-as")}, Value: field{posted.Get("value"), posted.Get("value-as")},
	}
	names, values, kinds := posted["header-name"], posted["header-value"], posted["header-as"]
	for i := range min(len(names), len(values), len(kinds)) {
		if (names[i] != "" || values[i] != "") && len(f.Headers) <= maxHeaders {
			f.Headers = append(f.Headers, headerField{names[i], field{values[i], kinds[i]}})
		}
	}
	return f
}

// parseTarget reads the partition to write to, which may be left empty.
func parseTarget(text string) (int32, error) {
	if text == "" {
		return records.AnyPartition, nil
	}
	n, err := strconv.ParseUint(text, 10, 31)
	if err != nil {
		return 0, invalid("the partition is %q, which is not a number", text)
	}
	return int32(n), nil
}

func (f produceForm) draft() (d records.Draft, err error) {
	if d.Partition, err = parseTarget(f.Partition); err != nil {
		return d, err
	}
	if d.Key, err = f.Key.bytes("the key"); err != nil {
		return d, err
	}
	if d.Value, err = f.Value.bytes("the value"); err != nil {
		return d, err
	}
	if len(f.Headers) > maxHeaders {
		return d, invalid("the console sends at most %d headers", maxHeaders)
	}
	for _, h := range f.Headers {
		value, err := h.bytes(fmt.Sprintf("header %q", h.Name))
		if err != nil {
			return d, err
		}
		d.Headers = append(d.Headers, record.Header{Key: h.Name, Value: value})
	}
	return d, nil
}

func showProduce(ctx context.Context, r *frame.Request) error {
	return offerProduce(ctx, r, produceForm{Topic: r.Name("topic"), Partition: r.Value("partition"), Key: field{As: "null"}})
}

// offerProduce shows the form, or why the person cannot use it.
func offerProduce(ctx context.Context, r *frame.Request, f produceForm) error {
	topics, err := view.LookupTopics(ctx, r.Admin, f.Topic)
	switch {
	case err != nil:
		return err
	case r.ReadOnly():
		f.Refusal = "This console is read-only."
	case topics[f.Topic].IsInternal:
		f.Refusal = "Only the brokers write to this topic."
	case !r.May(acl.Write, acl.Resource{Type: acl.Topic, Name: f.Topic}):
		f.Refusal = "That needs the permission to write to this topic, which " + frame.Visible(r.Principal) + " does not have."
	}
	return r.Render(page(r, "produce", f, nil))
}

func produce(ctx context.Context, r *frame.Request) error {
	f := readProduceForm(r.Name("topic"), r.HTTP.PostForm)
	var at records.Place
	draft, err := f.draft()
	if err == nil {
		at, err = records.Produce(ctx, r.Kafka, f.Topic, draft, r.Clock().Now())
	}
	if err != nil {
		return r.Render(page(r, "produce", f, err))
	}
	return r.Done(afterWrite(r, f.Topic, at, r.Self()), fmt.Sprintf("Wrote a record to %s, at offset %d of partition %d.", f.Topic, at.Offset, at.Partition))
}

// afterWrite returns the address of a new record, or otherwise if the person may not read it.
func afterWrite(r *frame.Request, topic string, at records.Place, otherwise string) string {
	if r.May(acl.Read, acl.Resource{Type: acl.Topic, Name: topic}) {
		return recordURL(topic, at.Partition, at.Offset)
	}
	return otherwise
}
