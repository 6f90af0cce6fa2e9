package records

import (
	"unicode/utf8"

	"github.com/quorate/quorate/core/adminclient/schemas"
)

// Clip is a copy of a part of a key, a value or a header.
type Clip struct {
	Bytes []byte
	Null  bool
	// Skipped is the number of bytes before the part, and Size the number in the whole.
	Skipped, Size int
	// Bytes[MatchFrom:MatchTo] is what a search has found.
	MatchFrom, MatchTo int
	// If Form has a Kind, the whole is decoded text. Stored is the number of bytes in the log in either case.
	Form   schemas.Form
	Stored int
	// Payload reports that the whole is the payload of Kafka Connect's envelope.
	Payload bool
}

// Cut reports whether bytes follow the part.
func (c Clip) Cut() bool { return c.Skipped+len(c.Bytes) < c.Size }

// clip copies at most limit bytes, beginning at from. It does not split a character.
func clip(b []byte, from, limit int) Clip {
	boundary := func(i int) int {
		for back := i; back > i-utf8.UTFMax && back >= 0 && back < len(b); back-- {
			if utf8.RuneStart(b[back]) {
				return back
			}
		}
		return i
	}
	if from > 0 {
		from = boundary(from)
	}
	to := max(from, boundary(min(from+limit, len(b))))
	return Clip{Bytes: append([]byte{}, b[from:to]...), Null: b == nil, Skipped: from, Size: len(b), Stored: len(b)}
}

// clipDecoded is like clip for the decoded text, if there is one.
func clipDecoded(stored []byte, decoded schemas.Reading, limit int) Clip {
	c := clip(decoded.Or(stored), 0, limit)
	c.Form, c.Stored = decoded.Form, len(stored)
	return c
}

// Header is a header in an Excerpt.
type Header struct{ Name, Value Clip }

// Excerpt is a record of bounded size that may be kept.
type Excerpt struct {
	Partition         int32
	Offset, Timestamp int64
	Kind              Kind
	Key, Value        Clip
	Headers           []Header
	HeaderCount       int
	// Columns has an entry for each of Listing.Columns, which is nil if the value lacks that field.
	Columns []*Clip
}

// Sizes bound an Excerpt: the bytes of its key, of its value, and of each header's name and value, and the number of
// its headers.
type Sizes struct{ Key, Value, Header, Headers int }

// rowSizes are those of a record in a list.
var rowSizes = Sizes{Key: 80, Value: 240, Header: 40, Headers: 4}

// Excerpt copies the beginning of each part of the record.
func (r *Record) Excerpt(s Sizes) Excerpt {
	e := Excerpt{
		Partition: r.Partition, Offset: r.Offset, Timestamp: r.Timestamp, Kind: r.Kind,
		Key: clipDecoded(r.Key, r.Decoded.Key, s.Key), Value: clipDecoded(r.Value, r.Decoded.Value, s.Value),
		HeaderCount: r.Headers.Count,
	}
	for name, value := range r.Headers.All() {
		if len(e.Headers) == s.Headers {
			break
		}
		e.Headers = append(e.Headers, Header{clip(name, 0, s.Header), clip(value, 0, s.Header)})
	}
	return e
}
