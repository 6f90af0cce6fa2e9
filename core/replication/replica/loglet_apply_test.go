package replica

import (
	"errors"
	"log/slog"
	"testing"

	"github.com/quorate/quorate/core/storage/aside"
)

// asRestarted is like asCarried, but the log was opened with the records c and d above its high watermark.
func asRestarted(t *testing.T, f func(*testing.T, fixture, carried)) {
	t.Helper()
	asCarried(t, func(t *testing.T, p fixture, c carried) {
		p.must(c.Salvage(append(leaderBatch(2, 1, "c"), leaderBatch(3, 1, "d")...)))
		p.discarder.inherited = p.log.End()
		f(t, p, c)
	})
}

func TestCutOnAStoreSetsAsideInheritedRecords(t *testing.T) {
	for onStore, want := range map[bool][]string{false: nil, true: {"orders[2 3]"}} {
		asRestarted(t, func(t *testing.T, p fixture, c carried) {
			p.must(c.Cut(2, 2, onStore))
			p.wantValues("ab")
			wantAside(t, p.m, want...)

			p.must(c.Salvage(leaderBatch(2, 2, "x"))) // this process would have seen its commit
			p.must(c.Cut(2, 3, onStore))
			p.wantValues("ab")
			wantAside(t, p.m, want...)
		})
	}
}

// The store has lost the start of the term in which d was written, so the next leader has the same epoch.
func TestRepeatedEpochOnAStoreSetsAsideWhatItReplaces(t *testing.T) {
	asRestarted(t, func(t *testing.T, p fixture, c carried) {
		p.must(c.Cut(2, 1, true))
		p.must(commit(c, leaderBatch(2, 1, "c")))
		p.wantValues("abcd")
		wantAside(t, p.m)

		p.must(commit(c, leaderBatch(3, 1, "x")))
		p.wantValues("abcx")
		wantAside(t, p.m, "orders[3]")
	})
}

func TestCutOnAStoreKeepsCommittedRecords(t *testing.T) {
	asRestarted(t, func(t *testing.T, p fixture, c carried) {
		p.must(c.Restore(3))
		if err := c.Cut(2, 2, true); err == nil {
			t.Error("a cut below the high watermark has succeeded")
		}
		p.wantValues("abcd")
	})
}

func TestCutOnAStoreKeepsWhatItCannotCopy(t *testing.T) {
	for _, links := range []bool{false, true} {
		asRestarted(t, func(t *testing.T, p fixture, c carried) {
			full, silent := withoutRoom{p.m.cfg.fs()}, slog.New(slog.DiscardHandler)
			p.m.aside = aside.New(withoutLinks{full}, p.m.cfg.DataDir, silent)
			if links {
				p.m.aside = aside.New(full, p.m.cfg.DataDir, silent)
			}
			if err := c.Cut(2, 2, true); !errors.Is(err, errNotAside) || !p.dispute.open {
				t.Errorf("links %t: got %v and dispute %t, want %v and a dispute", links, err, p.dispute.open, errNotAside)
			}
			p.wantValues("abcd")
		})
	}
}
