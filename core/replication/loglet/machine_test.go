package loglet

import (
	"encoding/hex"
	"errors"
	"reflect"
	"strings"
	"testing"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
)

func TestApply(t *testing.T) {
	part := func(data string) op { return op{opPart, 1, []byte(data)} }
	late := entry(3, 4, 2, appendOf(1, "late"))
	late.Term = 9
	tests := []struct {
		name    string
		entries []consensus.Entry // after the first entry of term 4
		want    []string
	}{
		{"in order", []consensus.Entry{entry(2, 4, 1, appendOf(1, "a"), appendOf(2, "other"), appendOf(1, "b"))}, []string{"commit a", "commit b"}},
		{"a repeated proposal counts once", []consensus.Entry{entry(2, 4, 1, appendOf(1, "a")), entry(3, 4, 1, appendOf(1, "a"))}, []string{"commit a"}},
		{"what follows a gap is void", []consensus.Entry{entry(2, 4, 2, appendOf(1, "b")), entry(3, 4, 1, appendOf(1, "a"))}, []string{"commit a"}},
		{"terms count one by one", []consensus.Entry{entry(2, 4, 1, appendOf(1, "ab")), noop(3, 700)}, []string{"commit ab", "cut 12 in 2"}},
		{"a proposal that lands in a later term only starts it", []consensus.Entry{entry(2, 4, 1, appendOf(1, "a")), late}, []string{"commit a", "cut 11 in 2"}},
		{"parts", []consensus.Entry{entry(2, 4, 1, part("a")), entry(3, 4, 2, part("b")), entry(4, 4, 3, appendOf(1, "c"))}, []string{"commit abc"}},
		{"a new term voids parts", []consensus.Entry{entry(2, 4, 1, part("a")), noop(3, 5), entry(4, 5, 1, appendOf(1, "c"))}, []string{"cut 10 in 2", "commit c"}},
		{"a log start", []consensus.Entry{entry(2, 4, 1, op{opStart, 1, []byte{0, 0, 0, 0, 0, 0, 0, 7}})}, []string{"start 7 at 2"}},
		{"nothing counts after a seal", []consensus.Entry{entry(2, 4, 1, op{kind: opSeal, slot: 1}, appendOf(1, "a")), noop(3, 5)}, nil},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			m, partitions := machineWith(t, 2)
			mustApply(t, m, noop(1, 4))
			partitions[0].want(t, "cut 10 in 1")
			mustApply(t, m, tt.entries...)
			partitions[0].want(t, tt.want...)
		})
	}
}

// Otherwise no checkpoint would follow them, and the backend would keep them for as long as the loglet is idle.
func TestVoidEntriesCountTowardsACheckpoint(t *testing.T) {
	m, _ := machineWith(t, 1)
	void := entry(2, 4, 2, appendOf(1, "after a gap"))
	mustApply(t, m, noop(1, 4), void)
	if got, want := m.bytes-m.checked.bytes, int64(len(void.Data)); got != want {
		t.Errorf("%d bytes since the last checkpoint, want %d", got, want)
	}
}

// A slot that the image lacks may be one that it does not have yet, or no longer has.
func TestUnknownSlot(t *testing.T) {
	m, partitions := machineWith(t, 1)
	e := entry(1, 1, 1, appendOf(1, "a"), appendOf(2, "b"))
	if err := m.apply(e); !errors.Is(err, errEarly) || m.position != (position{}) {
		t.Fatalf("got %v at %+v, want errEarly and no progress", err, m.position)
	}
	if err := m.restore(snapshot{known: 2}); !errors.Is(err, errEarly) {
		t.Fatalf("restore: got %v, want errEarly", err)
	}
	partitions[0].want(t)
	m.known = 2
	mustApply(t, m, e)
	partitions[0].want(t, "cut 10 in 1", "commit a")
}

func TestRestoreContinuesACheckpoint(t *testing.T) {
	m, _ := machineWith(t, 4)
	mustApply(t, m, noop(1, 3), entry(2, 3, 1, appendOf(1, "abc"), op{kind: opSeal, slot: 2}, appendOf(4, "d"), op{kind: opCheckpoint}))
	snap, err := decodeSnapshot(m.effects.checkpoints[0].snapshot)
	if err != nil {
		t.Fatal(err)
	}
	again, partitions := machineWith(t, 4)
	if _, err := again.change(Change{Slot: metadata.Slot{Number: 4}}); err != nil { // it has left since
		t.Fatal(err)
	}
	if err := again.restore(snap); err != nil || again.position != m.position {
		t.Fatalf("restored %+v with error %v, want %+v", again.position, err, m.position)
	}
	mustApply(t, again, entry(3, 3, 1, appendOf(1, "repeated")), entry(4, 3, 2, appendOf(1, "e"), appendOf(2, "sealed"), appendOf(4, "left")))
	partitions[0].want(t, "restore 13", "cut 13 in 1", "commit e")
	partitions[1].want(t, "restore 10")
	partitions[2].want(t, "cut 10 in 1")
	partitions[3].want(t)
}

func TestIncompletePartitionIsOnlySealed(t *testing.T) {
	m, partitions := machineWith(t, 2)
	partitions[0].restoreErr = ErrIncomplete
	if err := m.restore(snapshot{slots: []slotState{{number: 1, end: 20}}}); err != nil {
		t.Fatal(err)
	}
	mustApply(t, m, entry(1, 1, 1, appendOf(1, "a"), appendOf(2, "b"), op{kind: opSeal, slot: 1}, op{kind: opCheckpoint}))
	partitions[0].want(t, "restore 20")
	partitions[1].want(t, "cut 10 in 0", "cut 10 in 1", "commit b")
	if partial := m.effects.checkpoints[0].partial; !partial || m.slots[1].sealed != 1 || !reflect.DeepEqual(m.lacks(), []uint32{0, 1}) {
		t.Errorf("partial %t, sealed at %d, lacks %v; want true, 1, slot 1", partial, m.slots[1].sealed, m.lacks())
	}
}

// The bytes are those of docs/formats/loglet.md, and stay readable.
func TestFormats(t *testing.T) {
	got := hex.EncodeToString(entry(0, 2, 3, appendOf(5, "ab"), op{kind: opCheckpoint}).Data)
	if want := strings.ReplaceAll("01 0000000000000002 0000000000000003 01 00000005 01 00000005 00000002 6162 05 00000000 00000000", " ", ""); got != want {
		t.Errorf("entry is %s, want %s", got, want)
	}
	snap := snapshot{position{1, consensus.Gate{Term: 2, Sequence: 3}, 4, 5, 0}, 6, []slotState{{7, 8, 9, 10}}}
	want := "0000000000000001 0000000000000002 0000000000000003 00000004 0000000000000005 00000006 00000007 0000000000000008 0000000000000009 0000000a"
	if got := hex.EncodeToString(snap.encode()); got != strings.ReplaceAll(want, " ", "") {
		t.Errorf("snapshot is %s, want %s", got, want)
	}
}

func TestMalformedEntries(t *testing.T) {
	valid := entry(1, 1, 1, appendOf(1, "ab"))
	for name, e := range map[string]consensus.Entry{
		"truncated":                {Index: 1, Term: 1, Data: valid.Data[:len(valid.Data)-1]},
		"no header":                {Index: 1, Term: 1, Data: valid.Data[:19]},
		"a later version":          {Index: 1, Term: 1, Data: consensus.Envelope{ExpectedTerm: 1, Sequence: 1, Payload: []byte{2, 0, 0, 0, 0}}.Append(nil)},
		"unknown operation":        entry(1, 1, 1, op{kind: 9}),
		"short start":              entry(1, 1, 1, op{opStart, 1, []byte{1}}),
		"data after a checkpoint":  entry(1, 1, 1, op{kind: opCheckpoint}, appendOf(1, "a")),
		"checkpoint between parts": entry(1, 1, 1, op{opPart, 1, []byte("a")}, op{kind: opCheckpoint}),
	} {
		if m, _ := machineWith(t, 1); m.apply(e) == nil {
			t.Errorf("%s: the entry was applied", name)
		}
	}
}

func FuzzEntry(f *testing.F) {
	f.Add(entry(1, 1, 1, op{opPart, 1, []byte("a")}, appendOf(1, "b"), op{opStart, 1, make([]byte, 8)}, op{kind: opSeal, slot: 1}, op{kind: opCheckpoint}).Data)
	f.Fuzz(func(t *testing.T, data []byte) {
		m, _ := machineWith(t, 1)
		if err := m.apply(consensus.Entry{Index: 1, Term: 1, Data: data}); err == nil && m.index != 1 {
			t.Errorf("applied, but at index %d", m.index)
		}
	})
}

func FuzzSnapshot(f *testing.F) {
	f.Add(snapshot{known: 1, slots: []slotState{{1, 2, 3, 4}}}.encode())
	f.Fuzz(func(t *testing.T, data []byte) {
		if snap, err := decodeSnapshot(data); err == nil && !reflect.DeepEqual(snap.encode(), data) {
			t.Errorf("%x does not survive a round trip", data)
		}
	})
}

func TestRecordsCountFromTheJoin(t *testing.T) {
	m, _ := machineWith(t, 2)
	mustApply(t, m, entry(1, 1, 1, appendOf(1, "a"), appendOf(2, "bc")))
	equal(t, "records", m.records(), 3)
}
