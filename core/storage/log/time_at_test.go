package log

import (
	"path/filepath"
	"testing"

	"github.com/quorate/quorate/protocol/record"
	"github.com/quorate/quorate/test/must"
)

func TestTimeAtPassesWhatAConsumerCannotGet(t *testing.T) {
	l := open(t, filepath.Join(t.TempDir(), "t-0"), smallConfig())
	for _, b := range []record.Batch{
		txnBatchOf(1, "committed", 1, 0, 0), // 0
		commitOf(1, 0, 5),                   // 1
		txnBatchOf(2, "aborted", 1, 0, 1),   // 2, 3
		txnBatchOf(1, "committed", 2, 0, 0), // 4
		txnBatchOf(1, "aborted", 1, 0, 3),   // 5
		abortOf(1, 0, 5),                    // 6
		commitOf(2, 0, 5),                   // 7
		txnBatchOf(1, "committed", 1, 0, 4), // 8
		commitOf(1, 0, 5),                   // 9
		txnBatchOf(1, "aborted", 1, 0, 5),   // 10
		abortOf(1, 0, 5),                    // 11
	} {
		mustAppend(t, l, 0, b)
	}
	for name, tt := range map[string]struct {
		from, upTo int64
		committed  bool
		next       int64
		found      bool
	}{
		"a committed record":               {0, 12, true, 0, true},
		"only a marker":                    {1, 2, true, 1, false},
		"amid an aborted transaction":      {1, 12, true, 4, true},
		"inside an aborted batch":          {3, 12, true, 4, true},
		"the same producer then commits":   {5, 12, true, 8, true},
		"only an aborted transaction":      {9, 12, true, 12, false},
		"a consumer that gets aborted too": {9, 12, false, 9, true},
	} {
		got, err := l.TimeAt(tt.from, tt.upTo, tt.committed)
		if err != nil || got.Next != tt.next || got.Found != tt.found || got.Unfinished {
			t.Errorf("%s: got %+v, %v; want %d and %t", name, got, err, tt.next, tt.found)
		}
	}
}

func TestTimeAtContinuesThroughALongTransaction(t *testing.T) {
	cfg := smallConfig()
	cfg.SegmentBytes = 1 << 30
	l := open(t, filepath.Join(t.TempDir(), "t-0"), cfg)
	for sequence := range int32(maxPassed) {
		mustAppend(t, l, 0, txnBatchOf(1, "aborted", 1, 0, sequence))
	}
	mustAppend(t, l, 0, abortOf(1, 0, 5))
	first, err := l.TimeAt(0, l.End(), true)
	must.NoError(t, err)
	second, err := l.TimeAt(first.Next, l.End(), true)
	if !first.Unfinished || second != (Ahead{Next: l.End()}) || err != nil {
		t.Errorf("got %+v, and then %+v, %v", first, second, err)
	}
}
