package housekeeping

import (
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/core/storage/log"
)

func TestSyncRequestsWakeOneWorkerPerLog(t *testing.T) {
	k := New(Config{}, nil)
	first, second := &Chores{keeper: k}, &Chores{keeper: k}
	for _, c := range []*Chores{first, second, first} {
		c.RequestSync()
	}
	var got []*Chores
	for len(k.syncs.kick) > 0 {
		c, _ := k.syncs.next(t.Context())
		got = append(got, c)
	}
	if !slices.Equal(got, []*Chores{first, second}) {
		t.Errorf("%d wake-ups, want one for each of 2 logs, in order", len(got))
	}
}

func TestDurableLogIsNotFlushed(t *testing.T) {
	withLog(t, func(t *testing.T, f *fixture) {
		f.flush.Sync = log.SyncOS
		f.write("a")
		if f.flushDue(time.Now()) || f.log.Durable() != 1 {
			t.Errorf("after the sync: durable offset is %d, want 1 and no flush due", f.log.Durable())
		}
	})
}
