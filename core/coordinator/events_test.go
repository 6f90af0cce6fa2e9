package coordinator

import (
	"errors"
	"testing"

	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/record"
)

func TestBatchesAreClosedAtTheirLimit(t *testing.T) {
	const size = len("a") + len("value") + recordOverhead
	for limit, want := range map[int]int{2 * size: 1, 2*size - 1: 2, 1: 2} {
		run(t, func(c *Config) { c.MaxBatchBytes = limit }, func(t *testing.T, b *bubble) {
			errs := b.inOneRound(
				func() error { return b.put(t.Context(), "a", "value") },
				func() error { return b.put(t.Context(), "b", "value") },
			)
			if err := errors.Join(errs...); err != nil || b.log.Appends() != want {
				t.Errorf("limit %d: got %d appends, %v; want %d", limit, b.log.Appends(), err, want)
			}
		})
	}
}

func TestTurnIsDroppedIfThePreviousBatchEndsTheTerm(t *testing.T) {
	run(t, func(c *Config) { c.MaxBatchBytes = 1 }, func(t *testing.T, b *bubble) {
		b.log.FailAppend(errors.New("input/output error"), false)
		for _, err := range b.inOneRound(
			func() error { return b.put(t.Context(), "a", "1") },
			func() error { return b.put(t.Context(), "b", "1") },
		) {
			wantCode(t, "put", err, protocol.CoordinatorNotAvailable)
		}
		b.reload()
		b.wantValues(t, nil)
	})
}

func TestUnreadableWriteEndsTheTerm(t *testing.T) {
	run(t, nil, func(t *testing.T, b *bubble) {
		wantCode(t, "unreadable write", b.put(t.Context(), "poison", "1"), protocol.CoordinatorNotAvailable)
		wantCode(t, "next write", b.put(t.Context(), "a", "1"), protocol.CoordinatorLoadInProgress)
	})
}

func writeInTransaction(_ *register, turn *Turn) {
	turn.InTransaction(7, 0, replica.TransactionGuard{})
	turn.Write([]byte("a"), []byte("1"))
}

func TestTransactionTakesEffectWithItsCommitMarker(t *testing.T) {
	for marker, want := range map[record.MarkerType]map[string]string{record.Commit: {"a": "1"}, record.Abort: nil} {
		run(t, nil, func(t *testing.T, b *bubble) {
			b.do(t, "a", writeInTransaction)
			b.wantValues(t, nil)
			b.reload()
			b.wantValues(t, nil)
			b.do(t, "", func(_ *register, turn *Turn) {
				turn.EndTransaction(7, 0, record.Marker{Type: marker}, replica.TransactionGuard{})
			})
			b.wantValues(t, want)
			b.reload()
			b.wantValues(t, want)
		})
	}
}

func TestTransactionHasItsOwnBatch(t *testing.T) {
	run(t, nil, func(t *testing.T, b *bubble) {
		errs := b.inOneRound(
			func() error { return b.put(t.Context(), "before", "1") },
			func() error { return b.try(t.Context(), "a", writeInTransaction) },
			func() error { return b.put(t.Context(), "after", "1") },
		)
		wantCode(t, "writes", errors.Join(errs...), protocol.None)
		b.reload()
		b.wantValues(t, map[string]string{"before": "1", "after": "1"})
	})
}
