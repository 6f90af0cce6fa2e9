package stalediskguard

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/test/must"
)

// What a node remembers decides whether it later makes that peer discard its replica.
func TestWhichHellosReplaceTheRememberedState(t *testing.T) {
	copied := dirStateAfter(2, false).History
	for name, tt := range map[string]struct {
		change               func(*hello)
		byGreeting, byAnswer bool
	}{
		"a new run":                  {func(p *hello) { p.History = p.History.started("third", 20) }, true, true},
		"a later replica":            {func(p *hello) { p.Replica, p.History = 4, copied }, true, true},
		"an older copy":              {func(p *hello) { p.History = copied }, false, false},
		"another directory":          {func(p *hello) { p.Directory = uuid.UUID{9} }, false, false},
		"a copy that lacked nothing": {func(p *hello) { p.History = copied.started("third", 20).advanced(true) }, false, true},
	} {
		h, peer := handlerOf(helloOf(1)), helloOf(2)
		h.file.fs, h.file.path, h.file.writeLock = disktest.New(), "/data/identity", make(chan struct{}, 1)
		peer.dirState = dirStateAfter(2, true)
		h.file.update(func(s *state) { s.remember(peer.dirState) })
		must.NoError(t, h.file.fs.MkdirAll("/data"))
		if !h.save(t.Context()) {
			t.Fatal("cannot save the state")
		}
		tt.change(&peer)
		h.handleGreeting(t.Context(), peer)
		if got := reflect.DeepEqual(h.file.saved.Load().Peers[2], peer.dirState); got != tt.byGreeting {
			t.Errorf("%s: saved after a greeting: %t, want %t", name, got, tt.byGreeting)
		}
		h.handleAnswer(h.helloFor(2), peer)
		if got := reflect.DeepEqual(h.file.get().Peers[2], peer.dirState); got != tt.byAnswer {
			t.Errorf("%s: remembered after an answer: %t, want %t", name, got, tt.byAnswer)
		}
	}
}

// The peer remembers directory 9. A node that rejoins under another id than that counts as having lost its disk.
func TestRetiredDirectoryTakesBackItsID(t *testing.T) {
	for name, tt := range map[string]struct {
		incarnation string
		seenReplica uint64
		want        uuid.UUID
		reason      string
	}{
		"a lost identity file":         {"f-1", 1, uuid.UUID{9}, "with data directory"},
		"no incarnation to prove that": {"", 1, uuid.UUID{1}, "with data directory"},
		"a replaced disk":              {"f-1", 4, uuid.UUID{1}, "a later replica"},
	} {
		self, peer := helloOf(1), helloOf(2)
		self.Incarnation, peer.Incarnation = tt.incarnation, tt.incarnation
		peer.Seen, peer.FounderDirs = dirState{Node: 1, Directory: uuid.UUID{9}, Replica: tt.seenReplica}, founderDirs{1: {9}}
		h := handlerOf(self)
		h.applyHello(peer)
		if s := h.file.get(); s.Directory != tt.want || !strings.Contains(s.Retired, tt.reason) || s.FounderDirs == nil {
			t.Errorf("%s: got %+v, want directory %s, the reason %q and the founders", name, s, tt.want, tt.reason)
		}
	}
}

func TestFirstNodeThatFoundedAgainIsStranded(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(self, peer *hello)
		want   bool
	}{
		"a lost disk":                    {func(_, _ *hello) {}, true},
		"an observer knows of it":        {func(_, peer *hello) { peer.Observer = true }, true},
		"the peer has never met it":      {func(_, peer *hello) { peer.Seen = dirState{} }, false},
		"the peer looks for another one": {func(_, peer *hello) { peer.Seen.Node = 3 }, false},
		"another cluster":                {func(_, peer *hello) { peer.Cluster = "other" }, false},
		"it was recovered":               {func(self, _ *hello) { self.Incarnation = "0a1b" }, false},
		"it has other members":           {func(self, _ *hello) { self.Members = threeVoters }, false},
	} {
		self, peer := helloOf(1), helloOf(2)
		self.origin, self.Members = origin{"f-2", "f-2"}, threeVoters[:1]
		peer.Seen = dirState{Node: 1, Directory: uuid.UUID{9}, Replica: 1}
		tt.change(&self, &peer)
		h := handlerOf(self)
		h.foreigners.log, h.foreigners.heard = h.log, map[int32]time.Time{}
		h.applyHello(peer)
		if err := h.stranded(); (err != nil) != tt.want {
			t.Errorf("%s: got %v, want a refusal: %t", name, err, tt.want)
		}
	}
}

// A peer whose log conflicts with Lead is refused permanently.
func TestOnlyAReadyLeaderNamesItsEntry(t *testing.T) {
	for name, tt := range map[string]struct {
		leadership consensus.Leadership
		want       position
	}{
		"a follower":      {consensus.Leadership{Term: 3, ReadyIndex: 20}, position{}},
		"no entry":        {consensus.Leadership{Role: consensus.LeaderReady, Term: 3}, position{}},
		"not applied yet": {consensus.Leadership{Role: consensus.LeaderReady, Term: 3, ReadyIndex: 21}, position{}},
		"applied":         {consensus.Leadership{Role: consensus.LeaderReady, Term: 3, ReadyIndex: 20}, position{Term: 3, Index: 20}},
	} {
		h := handlerOf(helloOf(1))
		progress := func() Progress {
			return Progress{Image: &metadata.Image{Index: 20}, Leadership: tt.leadership, Backend: "raft"}
		}
		h.broker.Store(&progress)
		if got := h.helloFor(2); got.Lead != tt.want || got.Observer {
			t.Errorf("%s: got %+v, want a member with %+v", name, got, tt.want)
		}
	}
}
