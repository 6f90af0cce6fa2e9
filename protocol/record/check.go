package record

import (
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/quorate/quorate/protocol"
)

// Rules holds a topic's requirements for the records of a producer's batch.
type Rules struct {
	// Keyed requires a key in every record: cleanup.policy has compact.
	Keyed bool
	// Earliest and Latest bound the records' timestamps, in milliseconds. A record without
	// a timestamp always passes.
	Earliest, Latest int64
	// Limits bounds the decompressed size of a batch.
	Limits DecompressLimits
}

// DefaultRules requires only that the records can be read.
func DefaultRules() Rules {
	return Rules{Earliest: math.MinInt64, Latest: math.MaxInt64, Limits: DefaultDecompressLimits()}
}

func (r *Rules) allowTime(timestamp int64) bool {
	return r.Earliest <= timestamp && timestamp <= r.Latest || timestamp == NoTimestamp
}

// badTime is a timestamp out of range. Only the first few in a batch are put into words.
type badTime struct{ timestamp, earliest, latest int64 }

// String gives dates, which show whose clock is wrong.
func (t badTime) String() string {
	date := func(millis int64) string { return time.UnixMilli(millis).UTC().Format(time.RFC3339) }
	if t.timestamp > t.latest {
		return fmt.Sprintf("timestamp %d (%s) is after %s, the latest that message.timestamp.after.max.ms allows; check the clocks of the producer and the brokers",
			t.timestamp, date(t.timestamp), date(t.latest))
	}
	return fmt.Sprintf("timestamp %d (%s) is before %s, the earliest that message.timestamp.before.max.ms allows; check the clocks of the producer and the brokers",
		t.timestamp, date(t.timestamp), date(t.earliest))
}

// maxRejections bounds how many records a RejectedError names.
const maxRejections = 100

// RejectedError says which records of a batch a topic rejects.
type RejectedError struct {
	Code    protocol.ErrorCode // INVALID_TIMESTAMP or INVALID_RECORD
	Records []Rejection        // the first maxRejections of them, ascending
	Total   int
}

// Rejection is one rejected record.
type Rejection struct {
	Index  int32 // in the batch
	Reason string
}

// Error describes the first rejection.
func (e *RejectedError) Error() string { return e.Unwrap().Error() }

// Unwrap returns what a client sees for the whole batch.
func (e *RejectedError) Unwrap() error {
	return protocol.Errorf(e.Code, "%d records were rejected, the first at index %d: %s", e.Total, e.Records[0].Index, e.Records[0].Reason)
}

// add notes a record. A timestamp out of range decides the code of the batch.
func (e *RejectedError) add(index int32, code protocol.ErrorCode, format string, args ...any) {
	e.Total++
	if e.Total <= maxRejections {
		e.Records = append(e.Records, Rejection{index, fmt.Sprintf(format, args...)})
	}
	if e.Code != protocol.InvalidTimestamp {
		e.Code = code
	}
}

// CheckRecords reads every record of a batch that has passed Validate, as a consumer will, and returns the largest
// timestamp in it, or NoTimestamp if there is none. It decompresses as a stream and keeps nothing, so its memory does
// not grow with the batch, except for raw snappy, which is one block.
//
// It requires as many records as the header counts, each of its declared length, with offset deltas
// that count up from zero, and no trailing bytes. It also refuses encodings that Batch.Records reads, but librdkafka or the Java
// client does not.
//
// Errors are *protocol.Error: INVALID_RECORD for a batch that consumers could not read, MESSAGE_TOO_LARGE for a batch
// that decompresses to more than the limits allow (Java's producer then splits it); or a *RejectedError for a rule
// violation, with INVALID_TIMESTAMP or INVALID_RECORD.
func (b Batch) CheckRecords(rules Rules) (maxTimestamp int64, err error) {
	if b.IsLogAppendTime() {
		return NoTimestamp, protocol.Errorf(protocol.InvalidTimestamp, "producers may not set the timestamp type LogAppendTime")
	}
	err = b.read(decoderLimits{DecompressLimits: rules.Limits, portable: true}, func(w *window) error {
		maxTimestamp, err = b.check(w, rules)
		return err
	})
	return maxTimestamp, unreadable(err)
}

// check is like CheckRecords, but its errors wrap ErrMalformed.
func (b Batch) check(w *window, rules Rules) (maxTimestamp int64, err error) {
	c := checker{batch: b, rules: rules, window: w, maxTimestamp: NoTimestamp}
	if err := c.records(); err != nil {
		return NoTimestamp, err
	}
	if c.errors.Total > 0 {
		return NoTimestamp, new(c.errors) // a copy, so that c stays on the stack
	}
	return c.maxTimestamp, nil
}

// unreadable converts an error that wraps ErrMalformed into the client's error.
func unreadable(err error) error {
	switch {
	case errors.Is(err, ErrTooLarge):
		return &bombError{protocol.Errorf(protocol.MessageTooLarge, "%v", err)}
	case errors.Is(err, ErrMalformed):
		return protocol.Errorf(protocol.InvalidRecord, "record batch cannot be read: %v", err)
	}
	return err
}

// bombError is MESSAGE_TOO_LARGE for a batch that is too large only once it is decompressed.
type bombError struct{ err *protocol.Error }

func (e *bombError) Error() string { return e.err.Error() }

func (e *bombError) Unwrap() error { return e.err }

// Unreadable reports whether err, from Validate or CheckRecords, describes a batch that is
// malformed or exceeds the decompression limit, which a correct client never sends. It is false for
// a batch that is too large as received or breaks a topic's rules.
func Unreadable(err error) bool {
	if _, ok := errors.AsType[*RejectedError](err); ok {
		return false
	}
	switch protocol.CodeOf(err) {
	case protocol.CorruptMessage, protocol.InvalidRecord:
		return true
	}
	_, bomb := errors.AsType[*bombError](err)
	return bomb
}

// checker walks over the records of one batch.
type checker struct {
	batch        Batch
	rules        Rules
	window       *window
	errors       RejectedError
	maxTimestamp int64
}

func (c *checker) records() error {
	count := c.batch.Count()
	for i := int32(0); i < count; i++ {
		if i = c.scan(i, count); i == count {
			break
		}
		if err := c.record(i); err != nil {
			return fmt.Errorf("record %d of %d: %w", i+1, count, err)
		}
	}
	if c.window.more() {
		return fmt.Errorf("%w: bytes follow the last of %d records", ErrMalformed, count)
	}
	return c.window.err
}

// record reads the record at an index field by field, and decides about it.
func (c *checker) record(index int32) error {
	w := c.window
	length := w.varint32()
	end := w.position() + length
	w.skip(1) // attributes: none defined
	timestamp := c.batch.FirstTimestamp() + w.varint()
	delta := w.varint32()
	key := w.skipNullable()
	w.skipNullable() // value
	w.skipHeaders()
	switch {
	case w.err != nil:
		return w.err
	case w.position() != end:
		return fmt.Errorf("%w: its fields take %d bytes, not its length of %d", ErrMalformed, w.position()-end+length, length)
	case delta != int64(index):
		return fmt.Errorf("%w: its offset delta is %d", ErrMalformed, delta)
	}
	c.judge(index, timestamp, key >= 0)
	return nil
}

// judge applies the rules to a well-formed record.
func (c *checker) judge(index int32, timestamp int64, keyed bool) {
	switch {
	case c.rules.Keyed && !keyed:
		c.errors.add(index, protocol.InvalidRecord, "a compacted topic does not accept a record without a key")
	case !c.rules.allowTime(timestamp):
		c.errors.add(index, protocol.InvalidTimestamp, "%v", badTime{timestamp, c.rules.Earliest, c.rules.Latest})
	}
	c.maxTimestamp = max(c.maxTimestamp, timestamp)
}
