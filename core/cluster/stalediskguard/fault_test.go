package stalediskguard

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/membership"
	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/protocol"
)

// oneFull is a file system in which one directory is on a full disk.
type oneFull struct {
	disk.FS
	dir string
}

func (f oneFull) Free(dir string) (int64, error) {
	if dir == f.dir {
		return 0, nil
	}
	return rejoinSpace, nil
}

func TestFullDiskIsNoReasonToRejoin(t *testing.T) {
	for full, want := range map[string]bool{"elsewhere": true, "data": false, "log": false} {
		cfg := Config{FS: oneFull{dir: full}, DataDir: "data", LogDir: func() (string, error) { return "log", nil }}
		k := &Keeper{handler: handlerOf(helloOf(1))}
		k.handler.cfg = cfg
		if rejoins := k.Again(ErrLogUnreadable) != nil; rejoins != want {
			t.Errorf("%s is full: the node rejoins: %t, want %t", full, rejoins, want)
		}
	}
}

func TestWhichErrorsCostTheReplica(t *testing.T) {
	for name, tt := range map[string]struct {
		err                    error
		retired                string
		applied                uint64
		soleVoter, repeatsJoin bool
		want                   string
	}{
		"a clean stop":                  {retired: "an old copy", want: "exits"},
		"an unrelated error":            {err: io.EOF, want: "exits"},
		"retired by a peer":             {err: io.EOF, retired: "an old copy", want: "rejoins"},
		"a foreign replica":             {err: errForeignReplica, want: "restarts"},
		"an older log":                  {err: consensus.ErrAheadOfLog, want: "rejoins"},
		"the sole voter's older log":    {err: consensus.ErrAheadOfLog, soleVoter: true, want: "exits"},
		"a rejected directory":          {err: protocol.Errorf(protocol.InvalidVoterKey, "taken"), want: "rejoins"},
		"removed":                       {err: membership.ErrRemoved, want: "exits"},
		"removed after a failed join":   {err: membership.ErrRemoved, repeatsJoin: true, want: "rejoins"},
		"removed after a finished join": {err: membership.ErrRemoved, repeatsJoin: true, applied: 1, want: "exits"},
	} {
		k := &Keeper{handler: handlerOf(helloOf(1)), repeatsJoin: tt.repeatsJoin}
		k.handler.file.update(func(s *state) {
			s.Retired, s.Position.Index = tt.retired, tt.applied
			if tt.soleVoter {
				s.Members = threeVoters[:1]
			}
		})
		got := "rejoins"
		if again := k.Again(tt.err); again == nil {
			got = "exits"
		} else if again.Fault == nil {
			got = "restarts"
		}
		if got != tt.want {
			t.Errorf("%s: the node %s, want: %s", name, got, tt.want)
		}
	}
}

// stubLog is a metadata log that ends at last. It is not ready until some subscriptions have timed out.
type stubLog struct {
	consensus.Client
	last     uint64
	timeouts int
	// onStore makes it a store's log, all of whose entries have this term.
	onStore bool
	term    uint64
}

func (l *stubLog) Describe() (d consensus.Description) {
	if l.onStore {
		d.Capabilities = []consensus.Capability{consensus.CapExternalStore}
	}
	return d
}

func (l *stubLog) Status(context.Context, consensus.GroupID) (consensus.Status, error) {
	if l.timeouts > 0 {
		return consensus.Status{}, errors.New("not ready")
	}
	return consensus.Status{LastIndex: l.last}, nil
}

func (l *stubLog) Subscribe(ctx context.Context, _ consensus.GroupID, from uint64, handle func(consensus.Batch) error) error {
	if l.timeouts--; l.timeouts < 0 && from > l.last+1 {
		return consensus.ErrAheadOfLog
	}
	if l.onStore && from <= l.last {
		return handle(consensus.Batch{Entries: []consensus.Entry{{Index: from, Term: l.term}}})
	}
	<-ctx.Done()
	return ctx.Err()
}

func TestCheckLogFindsMissingEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for name, tt := range map[string]struct {
			log      stubLog
			storedBy string
			want     error
		}{
			"complete":                 {stubLog{last: 20}, "raft", nil},
			"one entry short":          {stubLog{last: 19}, "raft", consensus.ErrAheadOfLog},
			"short, and slow to start": {stubLog{last: 19, timeouts: 8}, "raft", consensus.ErrAheadOfLog},
			"never ready":              {stubLog{last: 19, timeouts: 100}, "raft", nil},
			"a new replica":            {stubLog{}, "", nil},
		} {
			k := &Keeper{handler: handlerOf(helloOf(1))}
			k.handler.file.update(func(s *state) { s.StoredBy, s.Position.Index = tt.storedBy, 20 })
			begun, ready := time.Now(), tt.log.timeouts == 0
			if err := k.CheckLog(t.Context(), &tt.log); !errors.Is(err, tt.want) {
				t.Errorf("%s: got %v, want %v", name, err, tt.want)
			}
			if ready && time.Since(begun) > 0 {
				t.Errorf("%s: the check has waited for a log that was ready", name)
			}
		}
	})
}

func TestAStoreThatHasGoneBackIsRefusedWithoutARejoin(t *testing.T) {
	for name, tt := range map[string]struct {
		log     stubLog
		refused bool
	}{
		"complete":                {stubLog{onStore: true, last: 25, term: 3}, false},
		"short":                   {stubLog{onStore: true, last: 19, term: 3}, true},
		"grown back by elections": {stubLog{onStore: true, last: 25, term: 7}, true},
	} {
		k := &Keeper{handler: handlerOf(helloOf(1))}
		k.handler.file.update(func(s *state) { s.StoredBy, s.Position = "pg", position{Term: 3, Index: 20} })
		err := k.CheckLog(t.Context(), &tt.log)
		if errors.Is(err, ErrRefused) != tt.refused || k.Again(err) != nil {
			t.Errorf("%s: got %v, and the restart %v", name, err, k.Again(err))
		}
	}
}

func handlerOf(self hello) *helloHandler {
	s := &state{Node: self.Node, Directory: self.Directory, origin: self.origin, Replica: self.Replica, Members: self.Members}
	h := &helloHandler{file: &file{}, foreigners: &foreigners{}, log: slog.New(slog.DiscardHandler)}
	h.cfg.ClusterID = self.Cluster
	h.file.now.Store(s)
	h.file.saved.Store(s)
	return h
}
