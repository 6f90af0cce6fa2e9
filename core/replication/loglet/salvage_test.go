package loglet

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// leftovers is a stopped member's log.
type leftovers struct {
	consensus.Remains
	snap    snapshot
	entries []consensus.Entry // after snap
}

func (l leftovers) Snapshot() (consensus.SnapshotMeta, io.ReadCloser, error) {
	return consensus.SnapshotMeta{Index: l.snap.index, Format: snapshotFormat}, io.NopCloser(bytes.NewReader(l.snap.encode())), nil
}

func (l leftovers) Read(from uint64) ([]consensus.Entry, error) {
	return l.entries[from-l.snap.index-1:], nil
}

func TestSalvageCountsWhatApplyingWould(t *testing.T) {
	log := leftovers{snap: snapshot{position: position{index: 5, gate: consensus.Gate{Term: 2, Sequence: 3}}}, entries: []consensus.Entry{
		entry(6, 2, 3, appendOf(1, "repeated")),
		entry(7, 2, 4, appendOf(1, "a"), op{opPart, 2, []byte("b")}),
		entry(8, 2, 5, appendOf(2, "c"), op{opPart, 1, []byte("unfinished")}),
		entry(9, 2, 7, appendOf(1, "after a gap")),
		noop(10, 3),
		entry(11, 3, 1, appendOf(1, "d"), op{kind: opCheckpoint}),
	}}
	var got []string
	err := Salvage(log, func(slot uint32, batches []byte) error {
		got = append(got, fmt.Sprintf("%d %s", slot, batches))
		return nil
	})
	if want := []string{"1 a", "2 bc", "1 d"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v, want %q", got, err, want)
	}
}

func TestLabelsFormat(t *testing.T) {
	labels := []Label{{Slot: 2, Topic: metadata.UUID{15: 3}, Partition: 4, Epoch: 5}}
	stored := EncodeLabels(labels)
	if want := strings.ReplaceAll("01 00000002 00000000000000000000000000000003 00000004 00000005", " ", ""); !strings.HasPrefix(hex.EncodeToString(stored), want) {
		t.Errorf("stored %x, want %s and a checksum", stored, want)
	}
	if got, err := DecodeLabels(stored); err != nil || !slices.Equal(got, labels) {
		t.Errorf("got %v, %v, want %v", got, err, labels)
	}
	for n := range stored {
		flipped := slices.Clone(stored)
		flipped[n] ^= 1
		for _, damaged := range [][]byte{flipped, stored[:n]} {
			if _, err := DecodeLabels(damaged); err == nil {
				t.Errorf("%x was accepted", damaged)
			}
		}
	}
}

func TestSalvageStopsAtDamage(t *testing.T) {
	for want, e := range map[string]consensus.Entry{
		"entry 2 follows entry 0":         noop(2, 1),
		"entry 1: operation 9 is unknown": entry(1, 1, 1, op{kind: 9}),
		"entry 1: broken by the test":     entry(1, 1, 1, appendOf(1, "a")),
	} {
		equal(t, "error", Salvage(leftovers{entries: []consensus.Entry{e}}, func(uint32, []byte) error { return errBroken }), want)
	}
}

func TestDrainReadsUpToTheNewLeadersTerm(t *testing.T) {
	onBroker(t, func(b *broker) {
		backend, err := b.Launch(b.Context(), "raft")
		is(b, err, nil)
		drain := func() error {
			return Drain(b.Context(), backend, theLoglet, time.Now().Add(time.Minute), func(slot uint32, batches []byte) error {
				return b.partitions[slot].Salvage(batches)
			})
		}
		b.fail("subscribe", errBroken) // a subscription to an empty log might never deliver
		is(b, drain(), ErrNoLeader)
		b.fail("subscribe", nil)
		b.elect(2)
		b.commit(appendOf(1, "a"))
		b.cluster.Depose()
		is(b, drain(), ErrNoLeader)
		b.want("slot 1", "salvage a") // the member knows that it is committed
		time.AfterFunc(time.Second, func() { b.cluster.Elect(3, 20) })
		is(b, drain(), nil)
		b.want("slot 1", "salvage a")
		b.fail("salvage 1", errBroken)
		is(b, drain(), errBroken)
	})
}

type unreadable struct{ leftovers }

func (unreadable) Read(uint64) ([]consensus.Entry, error) { return nil, errBroken }

func TestSalvageNamesAnUnreadableEntry(t *testing.T) {
	equal(t, "error", Salvage(unreadable{}, nil), "read entry 1: broken by the test")
}
