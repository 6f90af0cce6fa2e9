package backendswitch

import (
	"bytes"
	"io"
	"testing"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensustest"
	"github.com/quorate/quorate/core/cluster/metadata"
)

func TestLinkShowsPositions(t *testing.T) {
	backend, ctx, g := consensustest.NewFakeCluster(2).Replica(1), t.Context(), consensus.Metadata
	backend.Elect(1)
	backend.Elect(2)
	backend.WantSnapshot(1)
	k := newLink(Generation{Number: 1}, backend)

	_, _, err := k.ReadIndex(ctx, g)
	for _, err := range []error{err, k.Propose(ctx, consensus.Proposal{}).Err, k.SaveSnapshot(ctx, g, consensus.SnapshotMeta{}, nil), errorOf(k.ChangeMembers(ctx, g, 0, nil))} {
		is(t, err, errNoOrigin)
	}
	status, err := k.Status(ctx, g)
	is(t, err, nil)
	equal(t, "status without an origin", status, consensus.Status{})

	k.origin.Store(&origin{index: 100, term: 7, first: 2})
	status, err = k.Status(ctx, g)
	is(t, err, nil)
	equal(t, "status", status, consensus.Status{
		Leadership: consensus.Leadership{Term: 9, Leader: 1, Role: consensus.LeaderReady, ReadyIndex: 102},
		FirstIndex: 101, LastIndex: 102, CommitIndex: 102, LeaderChanges: 2,
		Peers: []consensus.PeerStatus{{ReplicaID: 2, Match: 102, Next: 103, State: "replicate"}},
	})
	wanted, _ := k.SnapshotWanted(g)
	equal(t, "the wanted snapshot", wanted, 102)
	is(t, k.SaveSnapshot(ctx, g, consensus.SnapshotMeta{Index: wanted, Term: 9}, bytes.NewReader(nil)), nil)

	is(t, k.Propose(ctx, consensus.Proposal{Term: 7}).Err, consensus.ErrTermMismatch)
	is(t, k.Propose(ctx, consensus.Proposal{Term: 9}).Err, consensus.ErrInvalidArgument)
	is(t, errorOf(k.ChangeMembers(ctx, g, 0, nil)), consensus.ErrStaleConfig)
	m, err := k.ChangeMembers(ctx, g, 100, nil)
	is(t, err, nil)
	equal(t, "config index", m.ConfigIndex, 103)
}

func TestOriginOfASnapshot(t *testing.T) {
	var content bytes.Buffer
	is(t, metadata.NewDelta(metadata.Empty()).Image(100, 7, consensus.Gate{Term: 7}).WriteSnapshot(&content), nil)
	for stored, want := range map[consensus.SnapshotMeta]origin{
		{Index: 10, Term: 2}:  {index: 90, term: 5, first: 10},
		{Index: 99, Term: 7}:  {index: 1, first: 99},
		{Index: 100, Term: 7}: {}, // a snapshot of generation 0
		{Index: 10, Term: 8}:  {},
	} {
		got, err := originOf(stored, io.NopCloser(bytes.NewReader(content.Bytes())))
		if got != want || (err != nil) != (want == origin{}) {
			t.Errorf("stored as %+v: got %+v, %v; want %+v", stored, got, err, want)
		}
	}
}

func TestLeaderlessKeepsOnlyPassiveRoles(t *testing.T) {
	for role, want := range map[consensus.Role]consensus.Role{
		consensus.LeaderReady: consensus.Follower, consensus.Learner: consensus.Learner, consensus.Removed: consensus.Removed,
	} {
		equal(t, role.String(), leaderless(consensus.Leadership{Term: 9, Leader: 1, Role: role}, 7), consensus.Leadership{Term: 7, Role: want})
	}
}

type fixedExtent struct{ consensus.Remains }

func (fixedExtent) Extent() consensus.Extent {
	return consensus.Extent{Term: 3, LastIndex: 9, LastTerm: 2, Committed: 8, SnapshotIndex: 6}
}

func TestRemainsShowPositions(t *testing.T) {
	r := remains{Remains: fixedExtent{}, origin: origin{index: 100, term: 7}}
	equal(t, "extent", r.Extent(), consensus.Extent{Term: 10, LastIndex: 109, LastTerm: 9, Committed: 108, SnapshotIndex: 106})
	is(t, errorOf(r.Read(100)), consensus.ErrCompacted)
}

func TestEarlierGenerationsCountAsCompacted(t *testing.T) {
	k := newLink(Generation{Number: 1}, nil) // the backend must not be asked
	k.origin.Store(&origin{index: 100})
	for _, from := range []uint64{1, 100} {
		is(t, k.Subscribe(t.Context(), consensus.Metadata, from, nil), consensus.ErrCompacted)
	}
}

func TestBeginNeedsItsRecord(t *testing.T) {
	p := preamble{probed: true, copied: true}
	if p.take(kindBegin, make([]byte, beginHeader)) == nil {
		t.Error("the log has begun")
	}
}
