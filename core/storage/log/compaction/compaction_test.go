package compaction

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/quorate/quorate/protocol/record"
)

const retention = time.Hour

// model is an in-memory log together with its full write history.
type model struct {
	batches []record.Batch
	written map[string][]record.Record // by key, in order
	end     int64
	clean   int64 // all earlier offsets have been compacted
	now     time.Time
	last    map[int64]int64 // producers' last offsets
	dead    map[int64]int64 // when a pass first saw each tombstone, in milliseconds, by offset
}

func newModel() *model {
	return &model{written: map[string][]record.Record{}, now: time.UnixMilli(1e12), last: map[int64]int64{}, dead: map[int64]int64{}}
}

// write appends a batch of a few records.
func (m *model) write(t *rapid.T) {
	b := record.NewBuilder()
	producer := rapid.Int64Range(-1, 3).Draw(t, "producer")
	if producer >= 0 {
		b.SetProducer(producer, 0, int32(m.end))
	}
	base := m.end
	for range rapid.IntRange(1, 6).Draw(t, "records") {
		key := []byte(fmt.Sprint(rapid.IntRange(0, 9).Draw(t, "key")))
		var value []byte
		if rapid.IntRange(0, 3).Draw(t, "tombstone") > 0 {
			value = fmt.Appendf(nil, "value %d", m.end)
		}
		timestamp := m.now.UnixMilli()
		m.written[string(key)] = append(m.written[string(key)], record.Record{Offset: m.end, Timestamp: timestamp, Key: key, Value: value})
		b.Add(timestamp, key, value)
		m.end++
	}
	batch := record.Batch(bytes.Clone(b.Bytes()))
	batch.SetBaseOffset(base)
	m.batches = append(m.batches, batch)
	if producer >= 0 {
		m.last[producer] = m.end - 1
	}
}

// compact runs a pass over all batches but the last, which stands in for the active segment.
func (m *model) compact(t *rapid.T) {
	if len(m.batches) < 2 {
		return
	}
	sealed := m.batches[:len(m.batches)-1]
	p := NewPass(Config{
		MapBytes: rapid.IntRange(3, 14).Draw(t, "room") * slotSize, Now: m.now, Reached: m.now, DeleteRetention: retention,
		Limits:         record.DefaultDecompressLimits(),
		LastOfProducer: func(b record.Batch) bool { return m.last[b.ProducerID()] == b.LastOffset() },
	})
	for _, b := range sealed {
		if b.LastOffset() < m.clean {
			continue
		}
		room, err := p.Collect(b)
		if err != nil {
			t.Fatal(err)
		}
		if !room {
			break
		}
		if p.End() != b.LastOffset()+1 {
			t.Fatalf("collected to %d, the batch ends at %d", p.End(), b.LastOffset())
		}
	}
	var kept []record.Batch
	for _, b := range sealed {
		out, err := p.Filter(nil, b, false)
		if err != nil {
			t.Fatal(err)
		}
		if len(out) > 0 {
			kept = append(kept, out)
		}
	}
	m.note(t, sealed)
	m.clean = max(m.clean, p.End())
	kept = append(kept, m.batches[len(m.batches)-1])
	m.batches = kept
}

// note records when each tombstone was first seen.
func (m *model) note(t *rapid.T, batches []record.Batch) {
	for _, b := range batches {
		for _, r := range m.records(t, b) {
			if _, met := m.dead[r.Offset]; r.Value == nil && !met {
				m.dead[r.Offset] = m.now.UnixMilli()
			}
		}
	}
}

func (m *model) records(t *rapid.T, b record.Batch) (records []record.Record) {
	for r, err := range b.Records(record.DefaultDecompressLimits()) {
		if err != nil {
			t.Fatal(err)
		}
		records = append(records, r)
	}
	return records
}

// check compares the log with the write history.
func (m *model) check(t *rapid.T) {
	next := int64(0)
	left := map[string][]record.Record{}
	sequence := map[int64]int32{}
	for _, b := range m.batches {
		if b.BaseOffset() < next || !b.CheckCRC() {
			t.Fatalf("batch at %d, want offset %d or later, CRC valid: %v", b.BaseOffset(), next, b.CheckCRC())
		}
		if b.HasProducerID() {
			sequence[b.ProducerID()] = b.LastSequence()
		}
		for _, r := range m.records(t, b) {
			if r.Offset < next {
				t.Fatalf("record at %d, want offset %d or later", r.Offset, next)
			}
			next = r.Offset + 1
			left[string(r.Key)] = append(left[string(r.Key)], r)
		}
		next = b.LastOffset() + 1
	}
	for key, written := range m.written {
		m.checkKey(t, key, written, left[key])
	}
	for producer, last := range m.last {
		if got := sequence[producer]; got != int32(last) {
			t.Fatalf("producer %d is at sequence %d, wrote %d", producer, got, last)
		}
	}
}

// checkKey checks that the log has a key's newest record, and no record that was never written.
func (m *model) checkKey(t *rapid.T, key string, written, left []record.Record) {
	at := map[int64]record.Record{}
	for _, r := range written {
		at[r.Offset] = r
	}
	for _, r := range left {
		w, ok := at[r.Offset]
		if !ok || w.Timestamp != r.Timestamp || !bytes.Equal(w.Value, r.Value) || (w.Value == nil) != (r.Value == nil) {
			t.Fatalf("key %s has %v at %d, but %v was written", key, r, r.Offset, w)
		}
	}
	newest := written[len(written)-1]
	if len(left) > 0 && left[len(left)-1].Offset == newest.Offset {
		return
	}
	met, ok := m.dead[newest.Offset]
	if newest.Value != nil || !ok || m.now.UnixMilli() < met+retention.Milliseconds() {
		t.Fatalf("key %s: its newest record, at %d, is gone; remaining: %v", key, newest.Offset, left)
	}
	if len(left) > 0 {
		t.Fatalf("key %s was deleted but reappeared: %v", key, left)
	}
}

// Under any sequence of writes and compactions, the newest record of every key keeps its offset, order is preserved,
// tombstones live long enough, and producers can continue.
func TestModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := newModel()
		t.Repeat(map[string]func(*rapid.T){
			"write":   m.write,
			"compact": m.compact,
			"wait": func(t *rapid.T) {
				m.now = m.now.Add(time.Duration(rapid.IntRange(1, 90).Draw(t, "minutes")) * time.Minute)
			},
			"": m.check,
		})
	})
}

// With room for all keys, a pass leaves one record per key, and a later pass removes the tombstones.
func TestPassLeavesOneRecordPerKey(t *testing.T) {
	b := record.NewBuilder()
	for i := range 1000 {
		value := []byte("v")
		if i >= 995 {
			value = nil
		}
		b.Add(int64(i), fmt.Append(nil, i%10), value)
	}
	b.Add(1000, nil, []byte("without a key"))
	log := bytes.Clone(b.Bytes())
	for i, want := range []int64{10, 10, 5} {
		cfg := Config{
			MapBytes: 100 * slotSize, Now: time.UnixMilli(1e12).Add(time.Duration(i) * 31 * time.Minute), DeleteRetention: retention,
			Limits: record.DefaultDecompressLimits(), LastOfProducer: func(record.Batch) bool { return false },
		}
		cfg.Reached = cfg.Now
		p := NewPass(cfg)
		if i > 0 { // the batch is in the clean part
			p.Survey(log, false)
		} else if room, err := p.Collect(log); !room || err != nil {
			t.Fatalf("Collect = %v, %v; want true, nil", room, err)
		}
		var err error
		if log, err = p.Filter(nil, log, false); err != nil {
			t.Fatal(err)
		}
		if s := p.Stats(); s.RecordsKept != want || i == 0 && s.Keys != 10 || s.BytesKept != int64(len(log)) {
			t.Errorf("pass %d: %+v, want %d records", i, s, want)
		}
	}
}

func TestOffsets(t *testing.T) {
	o := NewOffsets(100 * slotSize)
	for i := range 90 {
		if !o.Put(fmt.Append(nil, i), int64(i)) {
			t.Fatalf("no room for key %d", i)
		}
	}
	if o.Put([]byte("another"), 100) {
		t.Error("Put accepted a new key at its load limit")
	}
	if !o.Put([]byte("5"), 200) || o.Len() != 90 {
		t.Errorf("Len after updating an existing key = %d, want 90", o.Len())
	}
	for i := range 90 {
		want := int64(i)
		if i == 5 {
			want = 200
		}
		if got, ok := o.Latest(fmt.Append(nil, i)); !ok || got != want {
			t.Errorf("key %d: %d, %v", i, got, ok)
		}
	}
	if _, ok := o.Latest([]byte("another")); ok {
		t.Error("Latest found a rejected key")
	}
}

func BenchmarkOffsetsPut(b *testing.B) {
	o := NewOffsets(1 << 20 * slotSize)
	key := make([]byte, 32)
	for i := 0; b.Loop(); i++ {
		key[0], key[1], key[2] = byte(i), byte(i>>8), byte(i>>16)&7
		o.Put(key, int64(i))
	}
}
