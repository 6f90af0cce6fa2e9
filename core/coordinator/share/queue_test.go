package share

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/quorate/quorate/core/coordinator/share/statestore"
	"github.com/quorate/quorate/protocol"
)

var defaults = Settings{LockDuration: time.Hour, DeliveryLimit: 5, MaxLocks: 2000, Renew: true}

// testQueue is a queue on a log of batches, without sessions or a coordinator.
type testQueue struct {
	*queue
	settings Settings
	batches  []batch
	now      time.Time
}

func newTestQueue(settings Settings, batches ...batch) *testQueue {
	b := &testQueue{settings: settings, batches: batches, now: time.Now()}
	m := New(Config{Settings: func(string) Settings { return b.settings }}, nil, nil, slog.New(slog.DiscardHandler), nil)
	b.queue = newQueue(newGroup(m, "g"), statestore.Key{}, nil, 0)
	for i := range batches {
		batches[i].at, batches[i].size = 100*i, 100
	}
	return b
}

func (b *testQueue) fetch(member string, records int64, exact bool) []protocol.AcquiredRecords {
	b.now = b.now.Add(time.Millisecond)
	a := &appetite{member: member, settings: b.settings, expires: b.now.Add(time.Hour), records: records, bytes: 1 << 20, exact: exact}
	p := new(portion)
	for changed := true; changed && !a.sated(); b.window.tidy() {
		from, room := b.next(p.next, b.settings)
		i := slices.IndexFunc(b.batches, func(b batch) bool { return b.last >= from })
		if !room || i < 0 {
			break
		}
		_, _, changed = b.acquire(b.batches[i:], from, a, p)
	}
	return p.acquired
}

func (b *testQueue) ack(member string, first, last int64, types ...int8) error {
	return b.acknowledge(member, []Acknowledgement{{first, last, types}}, b.settings, b.now)
}

func expect(t *testing.T, what string, got []protocol.AcquiredRecords, want string) {
	t.Helper()
	if fmt.Sprint(got) != want {
		t.Errorf("%s: acquired %v, want %s", what, got, want)
	}
}

func TestAcquireModes(t *testing.T) {
	b := newTestQueue(defaults, batch{first: 0, last: 9}, batch{first: 10, last: 19}, batch{first: 20, last: 29})
	expect(t, "exactly 3", b.fetch("a", 3, true), "[{0 2 1}]")
	expect(t, "at least 8", b.fetch("b", 8, false), "[{3 19 1}]")
	if err := b.ack("a", 0, 2, accept, release, reject); err != nil {
		t.Fatal(err)
	}
	expect(t, "after a release", b.fetch("b", 100, false), "[{1 1 2} {20 29 1}]")
}

func TestOneSlowRecordFillsTheWindow(t *testing.T) {
	settings := defaults
	settings.MaxLocks = 15
	b := newTestQueue(settings, batch{first: 0, last: 9}, batch{first: 10, last: 19}, batch{first: 20, last: 29})
	b.fetch("slow", 1, true)
	expect(t, "up to the limit", b.fetch("a", 100, true), "[{1 14 1}]")
	if err := b.ack("a", 1, 14, accept); err != nil {
		t.Fatal(err)
	}
	expect(t, "behind the slow record", b.fetch("a", 100, false), "[]")
	if err := b.ack("slow", 0, 0, accept); err != nil {
		t.Fatal(err)
	}
	expect(t, "afterwards", b.fetch("a", 100, false), "[{15 29 1}]")
}

func TestAFullWindowAnswersItsHoldersEarly(t *testing.T) {
	settings := defaults
	settings.MaxLocks = 15
	b := newTestQueue(settings, batch{first: 0, last: 9}, batch{first: 10, last: 19})
	wait := func(member string, after time.Duration) string {
		now := b.now.Add(after)
		if at, ok := b.answerBy(member, b.settings, now); ok {
			return at.Sub(now).String()
		}
		return "MaxWait"
	}
	b.fetch("a", 10, true)
	if got := wait("a", time.Second); got != "MaxWait" {
		t.Errorf("with room in the window, a holder waits for %s", got)
	}
	b.fetch("b", 10, true)
	for _, c := range []struct {
		member string
		after  time.Duration
		want   string
	}{{"b", 0, "2ms"}, {"b", time.Second, "1s"}, {"b", -time.Second, "MaxWait"}, {"idle", time.Second, "MaxWait"}} {
		if got := wait(c.member, c.after); got != c.want {
			t.Errorf("%s waits for %s at %s after the last delivery, want %s", c.member, got, c.after, c.want)
		}
	}
}

func TestLastAttemptGoesAlone(t *testing.T) {
	settings := defaults
	settings.DeliveryLimit = 3
	b := newTestQueue(settings, batch{first: 0, last: 1})
	for _, want := range []string{"[{0 1 1}]", "[{0 1 2}]", "[{0 0 3}]", "[{1 1 3}]", "[]"} {
		expect(t, "a consumer that always crashes", b.fetch("a", 100, false), want)
		b.release(func(status) bool { return true })
	}
	if b.window.start != 2 {
		t.Errorf("the start offset is %d, want 2", b.window.start)
	}
}

func TestLateAttemptsHalveTheBatch(t *testing.T) {
	b := newTestQueue(defaults, batch{first: 0, last: 3})
	for _, want := range []string{"0 3 1", "0 3 2", "0 3 3", "0 1 4", "0 0 5", "1 1 5", "2 3 4", "2 2 5", "3 3 5"} {
		expect(t, "a consumer that always crashes", b.fetch("a", 100, false), "[{"+want+"}]")
		b.release(func(status) bool { return true })
	}
}

func TestGapsAndMarkersArePassed(t *testing.T) {
	b := newTestQueue(defaults, batch{first: 5, last: 5}, batch{first: 6, last: 8, void: true}, batch{first: 1e9, last: 1e9})
	expect(t, "before the gap", b.fetch("a", 100, false), "[{5 5 1}]")
	if err := b.ack("a", 5, 5, accept); err != nil {
		t.Fatal(err)
	}
	expect(t, "after the gap", b.fetch("a", 100, false), "[{1000000000 1000000000 1}]")
}

func TestAcknowledgementsApplyTogether(t *testing.T) {
	b := newTestQueue(defaults, batch{first: 0, last: 9})
	b.fetch("a", 5, true)
	b.fetch("b", 5, true)
	err := b.acknowledge("a", []Acknowledgement{{0, 3, []int8{accept}}, {4, 5, []int8{accept}}}, b.settings, b.now)
	if protocol.CodeOf(err) != protocol.InvalidRecordState || b.window.start != 0 {
		t.Errorf("with another member's record: %v, and the start offset is %d", err, b.window.start)
	}
	if err := b.ack("b", 9, 10, accept); protocol.CodeOf(err) != protocol.InvalidRequest {
		t.Errorf("with a record that was never delivered: %v", err)
	}
	b.now = b.now.Add(59 * time.Minute)
	if err := b.ack("a", 0, 0, renew); err != nil {
		t.Fatal(err)
	}
	b.now = b.now.Add(2 * time.Minute)
	if renewed, expired := b.ack("a", 0, 0, accept), b.ack("a", 1, 1, accept); renewed != nil || protocol.CodeOf(expired) != protocol.InvalidRecordState {
		t.Errorf("accept a renewed lock: %v; an expired one: %v", renewed, expired)
	}
}

func TestMalformedAcknowledgements(t *testing.T) {
	one := []int8{accept}
	for name, acks := range map[string][]Acknowledgement{
		"overlap": {{0, 5, one}, {5, 6, one}}, "descending": {{3, 2, one}}, "negative": {{-1, 2, one}}, "overflow": {{0, 1<<63 - 1, one}},
		"no type": {{0, 0, nil}}, "too few types": {{0, 2, []int8{accept, accept}}}, "unknown type": {{0, 0, []int8{5}}}, "renewal": {{0, 0, []int8{renew}}},
	} {
		if err := checkShape(acks, false); !errors.Is(err, protocol.Errorf(protocol.InvalidRequest, "")) {
			t.Errorf("%s: got %v, want INVALID_REQUEST", name, err)
		}
	}
}

// modelRecord is what the model knows of one record.
type modelRecord struct {
	deliveries int16
	holder     string
	done       bool
}

// TestEveryRecordEndsOnce lets members, expiries and new leaders work on a log with gaps, and compares with a model that
// has one entry per record.
func TestEveryRecordEndsOnce(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		model, end := map[int64]*modelRecord{}, int64(0)
		var batches []batch
		for range 12 {
			b := batch{first: end + rapid.SampledFrom([]int64{0, 0, 0, 2, 1e6}).Draw(t, "gap"), void: rapid.IntRange(0, 5).Draw(t, "void") == 0}
			b.last = b.first + rapid.Int64Range(0, 6).Draw(t, "size")
			for offset := b.first; offset <= b.last && !b.void; offset++ {
				model[offset] = new(modelRecord)
			}
			batches, end = append(batches, b), b.last+1
		}
		b := newTestQueue(Settings{LockDuration: time.Hour, DeliveryLimit: rapid.Int16Range(2, 4).Draw(t, "limit"), MaxLocks: 10}, batches...)
		letGo := func(f *modelRecord) {
			f.holder, f.done = "", f.done || f.holder != "" && f.deliveries >= b.settings.DeliveryLimit
		}
		fetch := func(member string, records int64, exact bool) (got int64) {
			for _, r := range b.fetch(member, records, exact) {
				for offset := r.First; offset <= r.Last; offset, got = offset+1, got+1 {
					f := model[offset]
					if f == nil || f.done || f.holder != "" || r.Deliveries != f.deliveries+1 {
						t.Fatalf("offset %d, which is %+v, was acquired in %v", offset, f, r)
					}
					f.deliveries, f.holder = r.Deliveries, member
				}
			}
			if exact && got > records {
				t.Fatalf("asked for exactly %d records, and got %d", records, got)
			}
			return got
		}
		member := rapid.SampledFrom([]string{"a", "b"})
		t.Repeat(map[string]func(*rapid.T){
			"fetch": func(t *rapid.T) {
				fetch(member.Draw(t, "member"), rapid.Int64Range(1, 9).Draw(t, "records"), rapid.Bool().Draw(t, "exact"))
			},
			"acknowledge": func(t *rapid.T) {
				who, first := member.Draw(t, "member"), b.window.start+rapid.Int64Range(0, 10).Draw(t, "first")
				types, valid := rapid.SliceOfN(rapid.Int8Range(accept, reject), 1, 3).Draw(t, "types"), true
				for i := range types {
					valid = valid && model[first+int64(i)] != nil && model[first+int64(i)].holder == who
				}
				if err := b.ack(who, first, first+int64(len(types)-1), types...); (err == nil) != valid {
					t.Fatalf("the acknowledgement is valid: %v; its error: %v", valid, err)
				}
				for i := 0; valid && i < len(types); i++ {
					f := model[first+int64(i)]
					f.done = types[i] != release
					letGo(f)
				}
			},
			"new leader": func(t *rapid.T) {
				stored := b.window.progress()
				if err := stored.Check(); err != nil {
					t.Fatal(err)
				}
				b.window = restore(stored)
				for _, f := range model {
					letGo(f)
				}
			},
		})
		b.release(func(status) bool { return true })
		for _, f := range model {
			letGo(f)
		}
		for fetch("a", 100, false) > 0 {
			for offset, f := range model {
				if f.holder != "" && b.ack("a", offset, offset, accept) == nil {
					f.holder, f.done = "", true
				}
			}
		}
		if left := b.window.progress(); left.Start != end || len(left.Ranges) > 0 {
			t.Fatalf("the log ends at %d, but the group is stuck at %+v", end, left)
		}
		for offset, f := range model {
			if !f.done {
				t.Fatalf("offset %d was passed over: %+v", offset, f)
			}
		}
	})
}

// shortened is a partition in whose log epoch 3 ends at end.
type shortened struct {
	Partition
	end int64
}

func (s shortened) EpochEnd(_, epoch int32) (int32, int64, error) { return epoch, s.end, nil }

func TestOffsetsThatTheLogHasLostAreDeliveredAgain(t *testing.T) {
	stored := statestore.State{Start: 10, Epoch: 3, Ranges: []statestore.Range{{First: 10, Last: 11, Deliveries: 1}, {First: 12, Last: 19}}}
	for end, want := range map[int64]string{0: "[{0 29 1}]", 5: "[{5 29 1}]", 15: "[{10 11 2} {15 29 1}]", 20: "[{10 11 2} {20 29 1}]", -1: "[{10 11 2} {20 29 1}]"} {
		b := newTestQueue(defaults, batch{first: 0, last: 29})
		b.source = shortened{end: end}
		if err := b.load(stored); err != nil {
			t.Fatal(err)
		}
		expect(t, fmt.Sprint("the epoch ends at ", end), b.fetch("a", 100, false), want)
	}
}
