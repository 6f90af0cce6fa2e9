package protocol

import (
	"bufio"
	"io"
	"time"
)

// ProduceRequest is a Produce request that is read partition by partition, so that at most one
// partition is in memory. It supports versions 0 to 13.
//
// Call Next until io.EOF. Between calls, Records reads the current partition's records; unread
// records are skipped. Finish skips the rest of the request.
type ProduceRequest struct {
	Version       int16
	TransactionID *string
	Acks          int16
	TimeoutMillis int32

	body       body
	memory     ProduceMemory // nil: the request is in memory
	given      time.Time     // when the caller last got records; zero once it asks for more
	part       ProducePartition
	topics     int // remaining, excluding the current one
	partitions int // remaining in the current topic
	unread     int // unread bytes of the current partition's records
	begun      bool
	done       bool
}

// ProduceMemory manages the memory of a request that is still arriving. An error from any of its
// methods ends the request.
type ProduceMemory interface {
	// Records reads n bytes of records, more than the stream has buffered. They belong to the request
	// until its next method call.
	Records(n int) ([]byte, error)
	// Expect fails a request early if keeping n more bytes would exceed what any request may hold.
	Expect(n int) error
	// Keep reserves n bytes until the request is answered, and waits for them if it must.
	Keep(n int) error
	// Resume is called before reading continues after the reader spent a while on records, so that
	// this time is not charged to the sender.
	Resume() error
}

// busy is how long a reader may spend on a partition's records before Resume is called.
const busy = 10 * time.Millisecond

// ProducePartition is one partition of a ProduceRequest.
type ProducePartition struct {
	Topic     string   // up to v12
	TopicID   [16]byte // from v13 on
	NewTopic  bool     // the first partition of its entry in the list of topics
	Partition int32
	Size      int // size of the records in bytes; -1: null
	ToCome    int // partitions left in this topic entry, according to the client
}

// flexibleProduce is the first version of Produce with tagged fields.
const flexibleProduce = 9

// DecodeProduce begins to read a request whose body is in memory. Records returns slices of src.
func DecodeProduce(version int16, src []byte) (*ProduceRequest, error) {
	r := &ProduceRequest{Version: version, body: body{src: src}}
	return r, r.begin()
}

// StreamProduce starts reading a request of which size bytes are still to come. Its buffers
// come from memory.
func StreamProduce(version int16, in *bufio.Reader, size int, memory ProduceMemory) (*ProduceRequest, error) {
	r := &ProduceRequest{Version: version, body: body{in: in, left: size}, memory: memory}
	return r, r.begin()
}

func (r *ProduceRequest) flexible() bool { return r.Version >= flexibleProduce }

// begin reads what comes before the topics.
func (r *ProduceRequest) begin() error {
	if r.Version >= 3 {
		if id, ok := r.body.nullableString(r.flexible()); ok {
			r.TransactionID = &id
		}
	}
	r.Acks = r.body.int16()
	r.TimeoutMillis = r.body.int32()
	r.topics = r.body.count(r.flexible(), 2)
	return r.Err()
}

// Err returns the error that stopped reading, or nil.
func (r *ProduceRequest) Err() error { return r.body.error("Produce", r.Version) }

// Next moves to the next partition. The error is an unwrapped io.EOF after the last one. The
// partition is valid until the next call.
func (r *ProduceRequest) Next() (*ProducePartition, error) {
	r.resume()
	r.endPartition()
	r.part.NewTopic = false
	for r.partitions == 0 && r.body.err == nil {
		if r.part.NewTopic = r.nextTopic(); !r.part.NewTopic {
			break
		}
	}
	if err := r.Err(); err != nil {
		return nil, err
	}
	if r.done {
		return nil, io.EOF
	}
	r.partitions--
	r.part.ToCome = r.partitions
	r.begun = true
	r.part.Partition = r.body.int32()
	r.part.Size = r.body.length(r.flexible())
	r.unread = max(r.part.Size, 0)
	if r.unread > r.body.rest() {
		r.body.refuse(errTruncated)
	}
	return &r.part, r.Err()
}

// resume notifies the memory if the caller spent a long time on the last records.
func (r *ProduceRequest) resume() {
	if !r.given.IsZero() && r.memory != nil && time.Since(r.given) > busy {
		if err := r.memory.Resume(); err != nil {
			r.body.fail(err)
		}
	}
	r.given = time.Time{}
}

// endPartition skips the rest of the current partition.
func (r *ProduceRequest) endPartition() {
	if !r.begun {
		return
	}
	r.begun = false
	r.body.skip(r.unread)
	r.unread = 0
	if r.flexible() {
		r.body.tags(nil)
		if r.partitions == 0 {
			r.body.tags(nil) // the topic's
		}
	}
}

// nextTopic reads the beginning of the next topic; after the last one it reads the
// end of the request.
func (r *ProduceRequest) nextTopic() bool {
	if r.topics == 0 {
		if !r.done && r.flexible() {
			r.body.tags(nil)
		}
		r.done = true
		return false
	}
	r.topics--
	if r.Version >= 13 {
		r.part.TopicID = r.body.uuid()
	} else {
		r.part.Topic = r.body.string(r.flexible())
	}
	if r.partitions = r.body.count(r.flexible(), 5); r.partitions == 0 && r.flexible() {
		r.body.tags(nil)
	}
	return true
}

// Records reads the records of the partition that Next returned. They may be overwritten, and are valid
// until the next method call. Null records are returned as nil.
func (r *ProduceRequest) Records() ([]byte, error) {
	n := r.unread
	if r.part.Size < 0 {
		return nil, r.Err()
	}
	r.unread = 0
	if r.body.in == nil || n <= r.body.in.Buffered() {
		b := r.body.take(n)
		r.given = time.Now()
		return b, r.Err()
	}
	p, err := r.memory.Records(n)
	if err != nil {
		r.body.fail(midFrame(err))
		return nil, r.Err()
	}
	r.body.left -= n
	r.given = time.Now()
	return p, nil
}

// Keep reserves n bytes for state that is kept until the request is answered. Call it before
// allocating, so that many tiny partitions cannot exceed the memory shared by all requests.
func (r *ProduceRequest) Keep(n int) error {
	if r.memory == nil || n == 0 {
		return r.Err()
	}
	if err := r.memory.Keep(n); err != nil {
		r.body.fail(err)
	}
	return r.Err()
}

// Expect announces how much Keep will reserve, so that a request that can never fit fails before
// any work is done.
func (r *ProduceRequest) Expect(n int) error {
	if r.memory == nil {
		return r.Err()
	}
	if err := r.memory.Expect(n); err != nil {
		r.body.fail(err)
	}
	return r.Err()
}

// Finish skips the unread part and checks that the request was complete.
func (r *ProduceRequest) Finish() error {
	for {
		if _, err := r.Next(); err == io.EOF { //nolint:errorlint // bare, by contract
			r.body.skip(r.body.rest()) // newer clients may send a longer body
			return r.Err()
		} else if err != nil {
			return err
		}
	}
}
