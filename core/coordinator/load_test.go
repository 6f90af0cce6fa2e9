package coordinator

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"testing"

	"github.com/quorate/quorate/core/coordinator/coordinatortest"
	"github.com/quorate/quorate/protocol"
)

// faultyLog is a Log whose reads and commit waits can fail.
type faultyLog struct {
	*coordinatortest.Log
	start      int64
	emptyReads bool
	awaitErr   error // returned once
	keeping    int   // calls of KeepMarkers that are not released
}

func (l *faultyLog) Bounds() (start, end int64) {
	_, end = l.Log.Bounds()
	return l.start, end
}

func (l *faultyLog) KeepMarkers() (release func()) {
	l.keeping++
	return func() { l.keeping-- }
}

func (l *faultyLog) ReadLocal(from int64, maxBytes int) ([]byte, error) {
	if l.keeping == 0 {
		return nil, errors.New("read while markers can be removed")
	}
	if l.emptyReads {
		return nil, nil
	}
	return l.Log.ReadLocal(from, maxBytes)
}

func (l *faultyLog) AwaitCommitted(context.Context, int32, int64) (err error) {
	err, l.awaitErr = l.awaitErr, nil
	return err
}

func TestLoad(t *testing.T) {
	broken := errors.New("input/output error")
	for _, tt := range []struct {
		name    string
		log     faultyLog
		records int
		err     error
	}{
		{name: "the whole log", records: 2},
		{name: "starting inside a batch", log: faultyLog{start: 1}, records: 1},
		{name: "a log that ends early", log: faultyLog{emptyReads: true}, err: io.ErrUnexpectedEOF},
		{name: "waits out a small ISR", log: faultyLog{awaitErr: protocol.Errorf(protocol.NotEnoughReplicasAfterAppend, "one of two")}, records: 2},
		{name: "waits out a timeout", log: faultyLog{awaitErr: protocol.Errorf(protocol.RequestTimedOut, "slow")}, records: 2},
		{name: "fails on a disk error", log: faultyLog{awaitErr: broken}, records: 2, err: broken},
	} {
		t.Run(tt.name, func(t *testing.T) {
			run(t, nil, func(t *testing.T, b *bubble) {
				b.do(t, "", func(_ *register, turn *Turn) {
					turn.Write([]byte("a"), []byte("1"))
					turn.Write([]byte("b"), []byte("2"))
				})
				tt.log.Log = b.log
				s, m := newShard(DefaultConfig(), 0, nil, newRegister, slog.New(slog.DiscardHandler)), newRegister(nil)
				go s.load(t.Context(), &term[*register]{partition: &tt.log, machine: m})
				if got := <-s.loaded; got.records != tt.records || len(m.values) != tt.records || !errors.Is(got.err, tt.err) {
					t.Errorf("loaded %d records %v, %v; want %d, %v", got.records, m.values, got.err, tt.records, tt.err)
				}
				if tt.log.keeping != 0 {
					t.Error("markers are still kept after loading")
				}
			})
		})
	}
}
