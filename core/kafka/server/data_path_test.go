package server

import (
	"bytes"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// produceOf returns a request with records of the given sizes, one partition each.
func produceOf(sizes ...int) *kmsg.ProduceRequest {
	req := kmsg.NewPtrProduceRequest()
	topic := kmsg.NewProduceRequestTopic()
	topic.Topic = "orders"
	for i, size := range sizes {
		p := kmsg.NewProduceRequestTopicPartition()
		p.Partition, p.Records = int32(i), bytes.Repeat([]byte{byte('a' + i)}, size)
		topic.Partitions = append(topic.Partitions, p)
	}
	req.Topics = append(req.Topics, topic)
	return req
}

// produced returns what the handler read for a partition.
func (h *harness) produced(partition int32) []byte {
	h.handler.mu.Lock()
	defer h.handler.mu.Unlock()
	return h.handler.produced[partition]
}

// A request far larger than the records budget is read one partition at a time, each releasing the
// memory that the next one needs.
func TestProduceIsReadByPartition(t *testing.T) {
	t.Parallel()
	for _, version := range []int16{3, 8, 9, 12} {
		h := start(t, func(c *Config) { c.RequestMemory = 2 * (256 << 10) })
		h.handler.skip[3] = true
		sizes := []int{200 << 10, 0, 1 << 10, 50 << 10, 250 << 10, 15 << 10, 17 << 10, 300}
		c := h.dial(t, "clients")
		c.send(request(1, produceOf(sizes...), version), request(2, &kmsg.MetadataRequest{}, 9))
		for want := int32(1); want <= 2; want++ {
			if id, _ := c.answer(); id != want {
				t.Fatalf("v%d: answer %d, want %d", version, id, want)
			}
		}
		for i, size := range sizes {
			want := bytes.Repeat([]byte{byte('a' + i)}, size)
			if i == 3 {
				want = nil
			}
			if got := h.produced(int32(i)); !bytes.Equal(got, want) {
				t.Errorf("v%d: partition %d has %d bytes, want %d", version, i, len(got), len(want))
			}
		}
		wantAllMemory(t, h.memory[Client])
	}
}

// Records that fit in the input buffer are read even while others hold all the memory for records.
func TestRecordsThatFitTheInputBufferNeedNoMemory(t *testing.T) {
	t.Parallel()
	h := start(t, func(c *Config) { c.RequestMemory = 2 * (256 << 10) })
	var all lease
	if err := h.memory[Client].takeRecords(t.Context(), &all, 256<<10); err != nil {
		t.Fatal(err)
	}
	defer all.give()
	sizes := []int{readerSize, readerSize - 100, 1, readerSize / 2, readerSize - 1}
	c := h.dial(t, "clients")
	c.send(request(1, produceOf(sizes...), 9))
	c.answer()
	for i, size := range sizes {
		if got := h.produced(int32(i)); !bytes.Equal(got, bytes.Repeat([]byte{byte('a' + i)}, size)) {
			t.Errorf("partition %d has %d bytes, or the wrong ones; want %d", i, len(got), size)
		}
	}
}

// Producers that announce records without sending them hold no memory.
func TestUnsentRecordsHoldNoMemory(t *testing.T) {
	t.Parallel()
	h := start(t, func(c *Config) {
		c.RequestMemory, c.ReadTimeout = 2*(1<<20), time.Minute
	})
	frame := request(1, produceOf(1<<20), 9)
	late := make([]*client, 5)
	for i := range late {
		late[i] = h.dial(t, "clients")
		late[i].send(frame[:readerSize/2])
	}
	honest := h.dial(t, "clients")
	for range 5 {
		honest.send(frame)
		if id, _ := honest.answer(); id != 1 {
			t.Fatalf("got answer %d, want 1", id)
		}
	}
	for _, c := range late { // these would have been disconnected if they had held memory
		c.send(frame[readerSize/2:])
		c.answer()
	}
}

// Producers that send a part of their records and stop lose the connection, and with it the memory.
func TestStalledProducerIsDisconnected(t *testing.T) {
	t.Parallel()
	h := start(t, func(c *Config) {
		c.RequestMemory, c.ReadTimeout = 2*(1<<20), time.Second
	})
	frame := request(1, produceOf(1<<20), 9)
	stalled := h.dial(t, "clients")
	stalled.send(frame[:len(frame)/2])
	stalled.wantClosed()
	wantAllMemory(t, h.memory[Client])
	honest := h.dial(t, "clients")
	honest.send(frame)
	honest.answer()
}

// A Produce request with wrong lengths ends its connection, and its Answer is still called.
func TestProduceWithWrongLength(t *testing.T) {
	t.Parallel()
	h := start(t, nil)
	h.handler.hold[1] = make(chan struct{})
	frame := request(1, produceOf(10, 20), 8)
	frame[len(frame)-20-1]++ // the length of the second partition's records
	c := h.dial(t, "clients")
	c.send(frame)
	c.wantClosed()
	select {
	case <-h.handler.ended:
	case <-time.After(patience):
		t.Error("the answer was not called")
	}
	wantAllMemory(t, h.memory[Client])
}

// An idle connection releases its buffer and takes a new one for its next request.
func TestParked(t *testing.T) {
	t.Parallel()
	h := start(t, func(c *Config) { c.ParkAfter = time.Nanosecond })
	c := h.dial(t, "clients")
	for id := range int32(20) {
		frame := request(id, produceOf(10, 40<<10), 9)
		c.send(frame[:1])
		c.send(frame[1:7])
		c.send(frame[7:])
		if got, _ := c.answer(); got != id {
			t.Fatalf("got answer %d, want %d", got, id)
		}
	}
	if got := h.produced(1); len(got) != 40<<10 {
		t.Errorf("got %d bytes", len(got))
	}
}

// The idle timeout also applies to parked connections.
func TestParkedIsIdle(t *testing.T) {
	t.Parallel()
	h := start(t, func(c *Config) { c.ParkAfter, c.IdleTimeout = time.Nanosecond, 50*time.Millisecond })
	h.dial(t, "clients").wantClosed()
}
