package replica

import (
	"bytes"
	"crypto/rand"
	"testing"

	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/record"
)

// The leader converts batches to the topic's codec. It still detects duplicates, and followers copy
// the converted batch.
func TestCompressionType(t *testing.T) {
	for value, want := range map[string]record.Codec{
		"gzip": record.Gzip, "snappy": record.Snappy, "lz4": record.LZ4, "zstd": record.Zstd, "uncompressed": record.None, "producer": record.None,
	} {
		t.Run(value, func(t *testing.T) {
			c := testCluster(t, 2, nil)
			topic := c.topic("t", 1, []int32{1, 2}, "compression.type", value)
			b := record.NewBuilder()
			b.SetProducer(7, 0, 0)
			b.Add(1000, []byte("key"), bytes.Repeat([]byte("value"), 100))
			first, err := c.on(1, topic).Append(bytes.Clone(b.Bytes()), AcksLeader, AppendOptions{})
			if err != nil {
				t.Fatal(err)
			}
			again, err := c.on(1, topic).Append(bytes.Clone(b.Bytes()), AcksLeader, AppendOptions{})
			if err != nil || !again.Duplicate || again.First != first.First {
				t.Errorf("the same batch again: %+v, %v", again, err)
			}
			c.awaitMark(2, topic, 1)
			for id := range c.nodes {
				stored, err := bytesOf(c.on(id, topic), 1)
				if err != nil || record.Batch(stored).Codec() != want {
					t.Errorf("broker %d has a batch in %s, %v", id, record.Batch(stored).Codec(), err)
				}
			}
		})
	}
}

// max.message.bytes bounds a batch as it arrives and as it is stored.
func TestCompressionAndMaxMessageBytes(t *testing.T) {
	c := testCluster(t, 1, nil)
	noise := make([]byte, 1500)
	_, _ = rand.Read(noise) // never fails
	batch := func(codec record.Codec, value []byte) []byte {
		b := record.NewBuilder()
		b.Add(1000, nil, value)
		out, _, err := record.Batch(b.Bytes()).Recompress(record.Recompression{Codec: codec, Level: 1, Limits: record.DefaultDecompressLimits()})
		if err != nil {
			t.Fatal(err)
		}
		return out
	}
	for i, tt := range []struct {
		compression string
		batch       []byte
		want        protocol.ErrorCode
	}{
		{"uncompressed", batch(record.Gzip, make([]byte, 1500)), protocol.MessageTooLarge},
		{"lz4", batch(record.Gzip, make([]byte, 1500)), protocol.None},
		{"gzip", batch(record.None, make([]byte, 1500)), protocol.MessageTooLarge}, // too large before recompression
		{"gzip", batch(record.None, noise[:900]), protocol.None},
	} {
		topic := c.topic(string(rune('a'+i)), byte(i+1), []int32{1}, "compression.type", tt.compression, "max.message.bytes", "1000")
		if _, err := c.on(1, topic).Append(tt.batch, AcksLeader, AppendOptions{}); protocol.CodeOf(err) != tt.want {
			t.Errorf("%d, to %s: %v, want %v", i, tt.compression, err, tt.want)
		}
	}
	none := c.topic("none", 8, []int32{1}, "max.message.bytes", "0")
	if _, err := c.on(1, none).Append(batch(record.None, nil), AcksLeader, AppendOptions{}); protocol.CodeOf(err) != protocol.MessageTooLarge {
		t.Errorf("with max.message.bytes 0: %v", err)
	}
	small := c.topic("small", 9, []int32{1}, "max.decompressed.message.bytes", "1000")
	if _, err := c.on(1, small).Append(batch(record.Gzip, make([]byte, 1500)), AcksLeader, AppendOptions{}); protocol.CodeOf(err) != protocol.MessageTooLarge {
		t.Errorf("above max.decompressed.message.bytes: %v", err)
	}
}
