package log

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/record"
	"github.com/quorate/quorate/test/must"
)

type scarceSpace struct{}

func (scarceSpace) Scarce() bool           { return true }
func (scarceSpace) ShortestSegment() int64 { return smallSegment }
func (scarceSpace) Reserved() int64        { return 0 }
func (scarceSpace) Borrowable() int64      { return 1000 }

func TestRefusedBatchIsNotOvertaken(t *testing.T) {
	l := open(t, "/log", DefaultConfig(), WithFS(disktest.New()))
	for i, step := range []struct {
		full     bool
		sequence int32
		want     protocol.ErrorCode
		end      int64
	}{
		{true, 5, protocol.NotEnoughReplicas, 0},
		{true, 6, protocol.NotEnoughReplicas, 0},
		{false, 6, protocol.OutOfOrderSequenceNumber, 0},
		{false, 5, protocol.None, 1},
		{true, 5, protocol.None, 1}, // the retry of a stored batch
		{true, 7, protocol.NotEnoughReplicas, 1},
		{false, 6, protocol.None, 2},
	} {
		_, err := l.AppendAsLeader(0, producerBatchOf(1, "r", 9, 0, step.sequence), AppendOptions{Admit: func([]byte) error {
			if step.full {
				return protocol.Errorf(protocol.NotEnoughReplicas, "full")
			}
			return nil
		}})
		if protocol.CodeOf(err) != step.want || l.End() != step.end {
			t.Fatalf("step %d: got %v and end %d, want %+v", i, err, l.End(), step)
		}
	}
}

// scarceLog has eight records of half a mebibyte.
func scarceLog(t *testing.T) *Log {
	l := open(t, t.TempDir(), DefaultConfig(), WithSpace(scarceSpace{}))
	for key := range byte(8) {
		b := record.NewBuilder()
		b.Add(1, []byte{key}, []byte(strings.Repeat("v", smallSegment/2)))
		mustAppend(t, l, 0, b.Bytes())
	}
	return l
}

func TestTrimFreesBytesWhileSpaceIsScarce(t *testing.T) {
	l := scarceLog(t)
	each := l.Size() / l.End()
	for _, start := range []int64{4, 8} {
		must.NoError(t, l.MoveStart(start), l.RemoveBelowStart(t.Context()))
		if want := each * (8 - start); l.Size() != want {
			t.Errorf("%d bytes are left from offset %d, want %d", l.Size(), start, want)
		}
	}
}

func TestCompactedSegmentsStayBorrowable(t *testing.T) {
	for _, compacted := range []bool{false, true} {
		cfg := DefaultConfig()
		cfg.Compacted = compacted
		l := open(t, "/log", cfg, WithFS(disktest.New()), WithSpace(scarceSpace{}))
		for key := range 50 {
			mustAppend(t, l, 0, keyed("value", fmt.Sprint(key)))
		}
		mustClean(t, l, everything(l)) // which must not merge them either
		if first := l.pub.view.Load().segments[0].size.Load(); (first <= scarceSpace{}.Borrowable()) != compacted {
			t.Errorf("compacted %t: the first segment has %d bytes", compacted, first)
		}
	}
}
