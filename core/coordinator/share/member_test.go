package share

import (
	"context"
	"fmt"
	"strings"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/record"
)

// member is a client. Its requests return a summary, such as "0:[{0 4 1}] 1:NOT_LEADER_OR_FOLLOWER after 1s": the
// acquired ranges with their delivery counts and the errors, by partition, and the wait if there was one.
type member struct {
	b          *broker
	id         string
	epoch      int32
	connection uint64
	connected  context.Context
	hangUp     context.CancelFunc
}

func (b *broker) member(id string) *member {
	m := &member{b: b, id: id}
	m.connect()
	return m
}

func (m *member) connect() {
	m.b.connections++
	m.connection = m.b.connections
	m.connected, m.hangUp = context.WithCancel(m.b.t.Context())
}

// option changes a request, which by default waits a second for 1000 records of partition 0.
type option func(*FetchRequest)

func exactly(n int) option           { return func(r *FetchRequest) { r.MaxRecords, r.Exact = n, true } }
func waiting(d time.Duration) option { return func(r *FetchRequest) { r.MaxWait = d } }
func minBytes(n int) option          { return func(r *FetchRequest) { r.MinBytes = n } }
func maxBytes(n int) option          { return func(r *FetchRequest) { r.MaxBytes = n } }
func inEpoch(epoch int32) option     { return func(r *FetchRequest) { r.Epoch = epoch } }

func adding(partition int32) option {
	return func(r *FetchRequest) { r.Partitions = append(r.Partitions, Part{Key: key(partition)}) }
}

func forgetting(partition int32) option {
	return func(r *FetchRequest) { r.Forget = append(r.Forget, key(partition)) }
}

// acking acknowledges offsets of partition 0.
func acking(first, last int64, types ...int8) option {
	return func(r *FetchRequest) {
		r.Partitions = append(r.Partitions, Part{key(0), []Acknowledgement{{first, last, types}}})
	}
}

func (m *member) request(options []option) FetchRequest {
	r := FetchRequest{
		MaxWait: time.Second, MinBytes: 1, MaxBytes: 1 << 20, MaxRecords: 1000,
		Group: "workers", Member: m.id, Epoch: m.epoch, Connection: m.connection, Partitions: []Part{{Key: key(0)}}, MayRenew: true,
		Allow: func(metadata.UUID) error { return nil },
	}
	for _, change := range options {
		change(&r)
	}
	m.epoch = r.Epoch + 1
	return r
}

func (m *member) fetch(options ...option) string { return <-m.begin(options...) }

// begin returns once a fetch has ended or waits.
func (m *member) begin(options ...option) <-chan string {
	ctx, r, began, summary := m.connected, m.request(options), time.Now(), make(chan string, 1)
	synctest.Wait()
	go func() {
		results, err := m.b.shares.Fetch(ctx, r)
		summary <- m.summarize(results, err, time.Since(began))
	}()
	synctest.Wait()
	return summary
}

func (m *member) acknowledge(options ...option) string {
	synctest.Wait()
	began := time.Now()
	results, err := m.b.shares.Acknowledge(m.connected, m.request(options).Request)
	return m.summarize(results, err, time.Since(began))
}

func (m *member) summarize(results []Result, err error, waited time.Duration) string {
	var words []string
	if err != nil {
		words = append(words, protocol.CodeOf(err).String())
	}
	for _, r := range results {
		if r.AckErr != nil {
			words = append(words, fmt.Sprintf("%d:ack:%v", r.Partition, protocol.CodeOf(r.AckErr)))
		}
		if r.Err != nil {
			words = append(words, fmt.Sprintf("%d:%v", r.Partition, protocol.CodeOf(r.Err)))
		}
		if len(r.Acquired)+len(r.Records) > 0 {
			words = append(words, fmt.Sprintf("%d:%v", r.Partition, r.Acquired))
			m.b.want("the records of a response", checkRecords(r), nil)
		}
	}
	if waited > 0 {
		words = append(words, "after "+waited.String())
	}
	return strings.Join(words, " ")
}

// checkRecords fails unless a result's batches are intact, and hold what was produced at each acquired offset.
func checkRecords(r Result) error {
	var sent []byte
	for _, records := range r.Records {
		part := make([]byte, records.Size())
		_, err := records.ReadAt(part, 0)
		records.Release()
		if err != nil {
			return err
		}
		sent = append(sent, part...)
	}
	values := map[int64]string{}
	for batch, err := range record.Split(sent) {
		if err != nil || !batch.CheckCRC() {
			return fmt.Errorf("the batch after %d records is damaged", len(values))
		}
		for rec, err := range batch.Records(record.DefaultDecompressLimits()) {
			if err != nil {
				return err
			}
			values[rec.Offset] = string(rec.Value)
		}
	}
	for _, a := range r.Acquired {
		for offset := a.First; offset <= a.Last; offset++ {
			if values[offset] != valueAt(offset) {
				return fmt.Errorf("offset %d holds %q", offset, values[offset])
			}
		}
	}
	return nil
}
