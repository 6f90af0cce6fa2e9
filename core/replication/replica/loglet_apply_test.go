package replica

import (
	"errors"
	"log/slog"
	"testing"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/loglet"
	"github.com/quorate/quorate/core/replication/partitiondirs"
	"github.com/quorate/quorate/core/storage/quarantine"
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

func TestRepeatedEpochOnAStoreKeepsCommittedRecords(t *testing.T) {
	asRestarted(t, func(t *testing.T, p fixture, c carried) {
		p.must(c.Restore(4))
		p.must(c.Cut(2, 1, true))
		p.must(commit(c, leaderBatch(2, 1, "c")))
		if err := commit(c, leaderBatch(3, 1, "x")); err == nil {
			t.Error("another record was taken for the committed one")
		}
		p.wantValues("abcd")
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
			p.m.aside = quarantine.New(withoutLinks{full}, p.m.cfg.DataDir, silent)
			if links {
				p.m.aside = quarantine.New(full, p.m.cfg.DataDir, silent)
			}
			if err := c.Cut(2, 2, true); !errors.Is(err, errNotAside) || !p.dispute.open {
				t.Errorf("links %t: got %v and dispute %t, want %v and a dispute", links, err, p.dispute.open, errNotAside)
			}
			p.wantValues("abcd")
		})
	}
}

// Any member may be left with the last copy of what a store loses. A dispute makes it set those records aside when it follows.
func TestMemberOnAStoreHasADispute(t *testing.T) {
	leads := loglet.View{Terms: 1, Leader: 1, Pipeline: new(loglet.Pipeline), OnStore: true}
	follows := loglet.View{Terms: 1, Leader: 2, OnStore: true}
	sealedBy := func(leader int32) loglet.View {
		return loglet.View{Terms: 1, Leader: leader, OnStore: true, Sealed: true}
	}
	for name, tt := range map[string]struct {
		views []loglet.View
		want  bool
	}{
		"a leader":                       {[]loglet.View{leads}, true},
		"a follower":                     {[]loglet.View{follows}, true},
		"a leader on Raft":               {[]loglet.View{{Terms: 1, Leader: 1, Pipeline: new(loglet.Pipeline)}}, false},
		"a leader after its seal":        {[]loglet.View{leads, sealedBy(1)}, true},
		"that leader in the next term":   {[]loglet.View{leads, sealedBy(1), sealedBy(metadata.NoLeader)}, true},
		"a follower after the seal":      {[]loglet.View{follows, sealedBy(2)}, false},
		"that follower in the next term": {[]loglet.View{follows, sealedBy(2), sealedBy(metadata.NoLeader)}, false},
	} {
		asCarried(t, func(t *testing.T, p fixture, c carried) {
			for _, v := range tt.views {
				c.Show(v)
			}
			if got := p.host.risks.Disputed(p.key.dirID()); got != tt.want {
				t.Errorf("%s has a dispute: %t, want %t", name, got, tt.want)
			}
		})
	}
}

// The log's start would otherwise delete the records that the store has at those offsets.
func TestTrimmedLogRefusesAStoreThatHasGoneBack(t *testing.T) {
	asRestarted(t, func(t *testing.T, p fixture, c carried) {
		p.must(c.Restore(3))
		p.must(p.discarder.deleteBefore(3))
		p.must(c.Cut(2, 1, true)) // a replay
		p.must(c.Salvage(leaderBatch(2, 1, "c")))
		if err := c.Salvage(leaderBatch(2, 2, "x")); !errors.Is(err, errOtherHistory) {
			t.Errorf("salvaging a later epoch before the start: %v", err)
		}
		if err := c.Cut(2, 2, true); err == nil {
			t.Error("a later term has begun before the start")
		}
	})
}

func TestLeaderOnAStoreWaitsUntilItsTermIsRecorded(t *testing.T) {
	for terms, held := range map[int32]bool{1: false, 2: true} {
		asCarried(t, func(t *testing.T, p fixture, c carried) {
			c.Show(loglet.View{Terms: terms, Leader: 1, Pipeline: new(loglet.Pipeline), OnStore: true})
			if got := p.leadership.Load().held; got != held {
				t.Errorf("term %d holds appends: %t, want %t", terms, got, held)
			}
		})
	}
}

// The broker may be killed as soon as it has acknowledged a record.
func TestADisputeIsSavedBeforeTheFirstCommit(t *testing.T) {
	asCarried(t, func(t *testing.T, p fixture, c carried) {
		c.Show(loglet.View{Terms: 1, Leader: 2, OnStore: true})
		p.must(commit(c, leaderBatch(2, 1, "c")))
		saved := p.host.risks.DiskEpoch()
		copies, err := partitiondirs.Histories(p.m.cfg.DirConfig(), slog.New(slog.DiscardHandler))
		if err != nil || len(copies) != 1 || !copies[0].Disputed {
			t.Errorf("the disk has %+v, %v; want one copy with a dispute", copies, err)
		}
		p.must(commit(c, leaderBatch(3, 1, "d")))
		p.must(p.host.risks.SaveDisputes())
		if p.host.risks.DiskEpoch() != saved {
			t.Error("the dispute was saved again")
		}
	})
}

func TestBeginningAnOpenDisputeSavesIt(t *testing.T) {
	asCarried(t, func(t *testing.T, p fixture, c carried) {
		c.Show(loglet.View{Terms: 1, Leader: 2, OnStore: true})
		before := p.host.risks.DiskEpoch()
		p.must(c.attached(func(r *onLoglet) error { return r.dispute.begin() }))
		if p.host.risks.DiskEpoch() == before {
			t.Error("the dispute is not on the disk")
		}
	})
}
