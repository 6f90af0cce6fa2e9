package records

import (
	"fmt"
	"regexp"

	"github.com/quorate/quorate/core/adminclient/schemas"
)

const (
	maxColumns  = 8
	columnBytes = 80
)

// Listing says what the rows of a list show.
type Listing struct {
	Columns []Column
	// KeyPayload and ValuePayload show only the payload of Kafka Connect's envelope, whose schema would fill the row.
	KeyPayload, ValuePayload bool
}

// Column is a JSON field of the records' values.
type Column struct {
	Title string
	path  []string
}

// ParseColumns reads paths that are separated by commas or blanks.
func ParseColumns(text string) (columns []Column, err error) {
	if text == "" {
		return nil, nil
	}
	titles := regexp.MustCompile(`(?:"(?:[^"\\]|\\.)*"|'[^']*'|[^,;\s\pZ])+`).FindAllString(text[:min(len(text), MaxQueryBytes)], -1)
	if len(text) > MaxQueryBytes || len(titles) > maxColumns {
		return nil, fmt.Errorf("name at most %d fields, in at most %d bytes", maxColumns, MaxQueryBytes)
	}
	for _, title := range titles {
		path, rest := readPath(title)
		if path == nil || rest != "" {
			return nil, fmt.Errorf("%q is not a JSON field; name them as in op, after.id, items[0].sku", title)
		}
		columns = append(columns, Column{title, path})
	}
	return columns, nil
}

// ListAs sets what the excerpts of the following pages, tails and searches show.
func (r *Reader) ListAs(l Listing) { r.listing = l }

// row returns the record's excerpt for a list.
func (r *Record) row() Excerpt {
	e := r.Excerpt(rowSizes)
	e.Key, e.Value = r.keyCell(nil), r.valueCell(nil)
	if len(r.listing.Columns) == 0 {
		return e
	}
	e.Columns = make([]*Clip, len(r.listing.Columns))
	if d, ok := documentOf(r.Decoded.Value.Or(r.Value)); ok {
		for i, c := range r.listing.Columns {
			e.Columns[i] = c.in(d)
		}
	}
	return e
}

// in returns the values at the column's path, or nil if there are none.
func (c Column) in(d document) *Clip {
	text, count, null := []byte{}, 0, false
	for f := range d.at(c.path, false) {
		value := d.value(f)
		null = count == 0 && value[0] == 'n'
		if value[0] == '"' {
			value = unquote(value)
		}
		if count++; count > 1 {
			text = append(text, ", "...)
		}
		if text = append(text, value[:min(len(value), columnBytes+1)]...); len(text) > columnBytes {
			break
		}
	}
	if count == 0 {
		return nil
	}
	cell := clip(text, 0, columnBytes)
	cell.Null = null
	return &cell
}

func (r *Record) keyCell(find finder) Clip {
	return cell(find, r.Key, r.Decoded.Key, r.listing.KeyPayload, rowSizes.Key)
}

func (r *Record) valueCell(find finder) Clip {
	return cell(find, r.Value, r.Decoded.Value, r.listing.ValuePayload, rowSizes.Value)
}

// cell returns what a row shows of a key or a value. It begins shortly before the match of find, which may be nil.
func cell(find finder, stored []byte, decoded schemas.Reading, unwrap bool, limit int) Clip {
	text, at, length := decoded.Or(stored), -1, 0
	if find != nil {
		at, length = find(text) // nothing, if only the stored bytes match
	}
	var payload field
	if unwrap && mayBeEnvelope(jsonIn(text)) {
		d, _ := documentOf(text)
		payload = d.payload
	}
	isPayload := payload != field{}
	switch inner := text[payload.from:payload.to]; {
	case !isPayload:
	case at < 0:
		text = inner
	case at >= payload.from && at < payload.to:
		text, at = inner, at-payload.from
	default: // the schema repeats the names of the payload
		innerAt, innerLength := find(inner)
		if isPayload = innerAt >= 0; isPayload {
			text, at, length = inner, innerAt, innerLength
		}
	}
	from := 0
	if at > limit/5 {
		from = at - limit/10
	}
	c := clip(text, from, limit)
	c.Form, c.Stored, c.Payload = decoded.Form, len(stored), isPayload
	if at >= 0 {
		c.MatchFrom, c.MatchTo = at-c.Skipped, min(at+length-c.Skipped, len(c.Bytes))
	}
	return c
}
