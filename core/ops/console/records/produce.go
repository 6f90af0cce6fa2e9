package records

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"net/url"
	"strconv"
	"strings"

	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/adminclient/records"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/ops/console/frame"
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
	Copy             copied
	Refusal          string // why the person cannot produce
}

// copied says where the record lies that a form is a copy of. It is zero for other forms.
type copied struct{ Partition, Key string }

func copyOf(partition int32, key []byte) copied {
	return copied{strconv.Itoa(int(partition)), keyDigest(key)}
}

func keyDigest(key []byte) string { return fmt.Sprintf("%t.%x", key == nil, sha256.Sum256(key)) }

// BlankHeader is the row for another header.
func (produceForm) BlankHeader() headerField { return headerField{} }

func readProduceForm(topic string, posted url.Values) produceForm {
	f := produceForm{
		Topic: topic, Partition: strings.TrimSpace(posted.Get("partition")),
		Key: field{posted.Get("key"), posted.Get("key-as")}, Value: field{posted.Get("value"), posted.Get("value-as")},
		Copy: copied{posted.Get("copy-partition"), posted.Get("copy-key")},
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
	if d.Key, err = f.Key.bytes("the key"); err != nil {
		return d, err
	}
	partition := f.Partition
	if partition == "" && keyDigest(d.Key) == f.Copy.Key {
		partition = f.Copy.Partition // the original's producer may have had a partitioner of its own
	}
	if d.Partition, err = parseTarget(partition); err != nil {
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
	topic, refusal, err := lookUpWritable(ctx, r, f.Topic)
	if err != nil {
		return err
	}
	if refusal != nil {
		f.Refusal = frame.Visible(frame.Sentence(refusal))
	}
	return r.Render(page(r, "produce", f, r.About(topic)))
}

// lookUpWritable identifies a topic. refusal says why the person cannot write to it.
func lookUpWritable(ctx context.Context, r *frame.Request, name string) (topic frame.Fact, refusal, err error) {
	layout, err := adminclient.AskLayout(ctx, r.Local(), name)
	if err != nil {
		return frame.Fact{}, nil, err
	}
	refusal = cmp.Or(r.Require(acl.Write, acl.Resource{Type: acl.Topic, Name: name}), frame.CheckWritable(name, layout.Replication.Topics[name].Mirror))
	return frame.TopicFact(name, layout.Topics[0].TopicID), refusal, nil
}

func produce(ctx context.Context, r *frame.Request) error {
	f := readProduceForm(r.Name("topic"), r.HTTP.PostForm)
	topic, refusal, err := lookUpWritable(ctx, r, f.Topic)
	// Whatever is wrong, the form comes back with what was typed.
	if err != nil {
		return r.Render(page(r, "produce", f, cmp.Or(r.AboutAsBefore(), err)))
	}
	if err := cmp.Or(refusal, r.About(topic)); err != nil {
		return r.Render(page(r, "produce", f, err))
	}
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
