package log

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/core/storage/wal"
	"github.com/quorate/quorate/test/must"
)

func TestReadsDoNotWaitForTheMutexes(t *testing.T) {
	r := newRig(t, DefaultConfig()).populate()
	must.NoError(t, r.exclusively(func(maintainer) error { return errorOf(r.Read(0, r.End(), 1000, true)) }))
}

//test:omit race portable
func TestRunFitsIntoAFrame(t *testing.T) {
	l := open(t, t.TempDir(), DefaultConfig())
	b := batchOf(1, strings.Repeat("v", 1<<19), 1)
	fit := wal.MaxAppendBytes / len(b)
	batches := make([]byte, 0, (fit+1)*len(b))
	for offset := range int64(fit + 1) {
		batches = append(batches, placed(offset, 0, b)...)
	}
	n, err := l.writer.writeRun(l.pub.view.Load().active(), batches, nil, false)
	must.NoError(t, err)
	wantSame(t, "bytes in the run", n, fit*len(b))
	must.NoError(t, l.Discard()) // saves syncing them
}
