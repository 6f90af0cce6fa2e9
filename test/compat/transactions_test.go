//go:build integration

package compat

import (
	"log/slog"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/protocol/record"
	"github.com/quorate/quorate/test/must"
)

// Kafka's own dump tool reads what transactions leave on disk: markers, the index of aborted transactions, producers
// with an open one. The test writes to the log directly.
func TestDumpLogSegmentsOfTransactions(t *testing.T) {
	need(t, "java", installJava)
	jars := javaClient(t)
	ctx := within(t, 4*time.Minute)
	dir := filepath.Join(t.TempDir(), "paid-0")
	l, err := log.Open(dir, log.DefaultConfig(), slog.New(slog.DiscardHandler))
	must.NoError(t, err)
	add := func(b []byte) {
		t.Helper()
		_, err := l.AppendAsLeader(0, b, log.AppendOptions{})
		must.NoError(t, err)
	}
	data := func(producer int64, sequence int32) []byte {
		b := record.NewBuilder()
		b.SetProducer(producer, 0, sequence)
		b.SetTransactional()
		b.Add(1000, nil, []byte("paid"))
		return b.Bytes()
	}
	mark := func(kind record.MarkerType, producer int64) []byte {
		return record.NewMarker(record.Marker{Type: kind, CoordinatorEpoch: 4}, producer, 0, 1000)
	}
	add(data(7, 0))             // 0
	add(data(8, 0))             // 1
	add(mark(record.Abort, 7))  // 2
	add(data(7, 1))             // 3
	add(mark(record.Commit, 8)) // 4
	add(mark(record.Abort, 7))  // 5
	add(data(9, 0))             // 6: stays open
	must.NoError(t, l.Close())

	d := dumped(ctx, t, jars, dir, "--deep-iteration")
	wantSaneIndexes(ctx, t, jars, dir)
	text := strings.Join(d.lines, "\n")
	for _, want := range []string{
		`offset: 2 .*endTxnMarker: ABORT coordinatorEpoch: 4`,
		`offset: 4 .*endTxnMarker: COMMIT coordinatorEpoch: 4`,
		`version: 0 producerId: 7 firstOffset: 0 lastOffset: 2 lastStableOffset: 1\n`,
		`version: 0 producerId: 7 firstOffset: 3 lastOffset: 5 lastStableOffset: 6\n`,
		`producerId: 7 producerEpoch: 0 coordinatorEpoch: 4 currentTxnFirstOffset: (None|OptionalLong.empty) `,
		`producerId: 9 producerEpoch: 0 coordinatorEpoch: -1 currentTxnFirstOffset: (Some\(6\)|OptionalLong\[6\]) `,
	} {
		if !regexp.MustCompile(want).MatchString(text) {
			t.Errorf("the tool did not print %s", want)
		}
	}
	if t.Failed() {
		t.Log(text)
	}
}
