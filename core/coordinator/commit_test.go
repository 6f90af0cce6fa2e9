package coordinator

import (
	"errors"
	"testing"

	"github.com/quorate/quorate/core/coordinator/coordinatortest"
	"github.com/quorate/quorate/protocol"
)

func TestEmptyKeyDependsOnAllKeys(t *testing.T) {
	for written, read := range map[string]string{"a": "", "": "a"} {
		run(t, nil, func(t *testing.T, b *bubble) {
			b.log.Hold()
			later(func() error { return b.put(t.Context(), written, "1") })
			get := later(func() error { _, err := b.get(t.Context(), read); return err })
			wantPending(t, "get", get)
			b.log.Release()
			wantCode(t, "get", <-get, protocol.None)
		})
	}
}

func TestReadOfACommittedKeyDoesNotQueueBehindWrites(t *testing.T) {
	run(t, nil, func(t *testing.T, b *bubble) {
		wantCode(t, "put", b.put(t.Context(), "a", "1"), protocol.None)
		b.log.Hold()
		put := later(func() error { return b.put(t.Context(), "b", "1") })
		_, err := b.get(t.Context(), "a")
		wantCode(t, "get", err, protocol.None)
		wantPending(t, "put", put)
	})
}

func TestRepeatedReadsWaitForTheSameWrite(t *testing.T) {
	run(t, nil, func(t *testing.T, b *bubble) {
		b.log.Hold()
		wantCode(t, "put", b.put(t.Context(), "a", "1"), protocol.CoordinatorNotAvailable)
		for range 2 {
			_, err := b.get(t.Context(), "a")
			wantCode(t, "get", err, protocol.CoordinatorNotAvailable)
		}
	})
}

func TestKeyIsUncommittedUntilItsLastWriteCommits(t *testing.T) {
	current := term[*register]{uncommitted: map[string]int64{"a": 2}, deferred: []deferredResponse{{key: "a", end: 1}, {key: "a", end: 2}}}
	current.releaseTo(1, nil)
	if got := current.seenBy("a"); got != 2 {
		t.Errorf("a read waits for offset %d, want 2", got)
	}
	current.releaseTo(2, nil)
	if len(current.uncommitted) != 0 {
		t.Errorf("committed keys are still tracked: %v", current.uncommitted)
	}
}

func TestShardPausesWhileTooManyAnswersWait(t *testing.T) {
	run(t, func(c *Config) { c.MaxDeferred = 1 }, func(t *testing.T, b *bubble) {
		b.log.Hold()
		first := later(func() error { return b.put(t.Context(), "a", "1") })
		second := later(func() error { return b.put(t.Context(), "b", "1") })
		if got := b.log.Appends(); got != 1 {
			t.Errorf("got %d appends, want 1", got)
		}
		b.log.Release()
		wantCode(t, "puts", errors.Join(<-first, <-second), protocol.None)
	})
}

func TestCommitWaitDetectsALostLeadership(t *testing.T) {
	run(t, nil, func(t *testing.T, b *bubble) {
		b.log.Hold()
		put := later(func() error { return b.put(t.Context(), "a", "1") })
		withoutListeners := coordinatortest.Topic{Partitions: b.Partitions}
		withoutListeners.Depose(0)
		wantCode(t, "put", <-put, protocol.NotCoordinator)
	})
}
