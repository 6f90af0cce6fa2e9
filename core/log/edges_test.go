package log

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/core/wal"
)

func TestReadsDoNotWaitForTheMutexes(t *testing.T) {
	r := newRig(t, DefaultConfig()).populate()
	must(t, r.exclusively(func(maintainer) error { return errorOf(r.Read(0, r.End(), 1000, true)) }))
}

// A reader's view may lack the offset it asks for, for example if it predates a roll.
func TestReadsPassASegmentThatEndsEarly(t *testing.T) {
	r := newRig(t, DefaultConfig())
	one, two := batchOf(1, "r", 1), batchOf(2, "r", 1)
	r.seal(one)
	r.seal(one)
	r.seal(two, two)
	r.restart()
	withGap := &view{[]*segment{r.segment(0), r.segment(2)}}
	batches, err := r.reader.read(withGap, nil, 1, r.End(), 1000, true)
	must(t, err)
	wantSame(t, "bytes read after the gap", len(batches), 2*len(two))
	for v, want := range map[*view]int{withGap: 2 * len(two), {withGap.segments[:1]}: 0} {
		found, err := r.reader.rangeOf(v, 1, r.End(), 1000, true)
		must(t, err)
		wantSame(t, "size of the span", int(found.size), want)
	}
}

func TestRunFitsIntoAFrame(t *testing.T) {
	l := open(t, t.TempDir(), DefaultConfig())
	b := batchOf(1, strings.Repeat("v", 1<<19), 1)
	fit := wal.MaxAppendBytes / len(b)
	batches := make([]byte, 0, (fit+1)*len(b))
	for offset := range int64(fit + 1) {
		batches = append(batches, placed(offset, 0, b)...)
	}
	n, err := l.writer.writeRun(l.pub.view.Load().active(), batches, nil)
	must(t, err)
	wantSame(t, "bytes in the run", n, fit*len(b))
	must(t, l.Discard()) // saves syncing them
}
