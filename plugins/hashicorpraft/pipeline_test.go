package hashicorpraft

import (
	"log/slog"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/consensus/sdk/watched"
)

// After an unsuccessful response the library stops reading responses, possibly while it is sending into a full
// pipeline. The sender must not block forever.
func TestPipelineEndsWhileTheSenderWaitsForRoom(t *testing.T) {
	t.Parallel()
	from, to := listenFor(t, "c"), listenFor(t, "c")
	sender, receiver := transportOver(t, from), transportOver(t, to)
	p, err := sender.AppendEntriesPipeline("2", raft.ServerAddress(to.Addr().String()))
	if err != nil {
		t.Fatal(err)
	}
	full, refuse := make(chan struct{}), make(chan struct{})
	go func() { // the peer
		for n := 0; ; n++ {
			select {
			case rpc := <-receiver.Consumer():
				if n == 0 {
					<-refuse
				}
				rpc.Respond(&raft.AppendEntriesResponse{Term: 1, Success: n > 0}, nil)
			case <-t.Context().Done():
				return
			}
		}
	}()
	ended := make(chan error, 1)
	go func() { // the library's sender
		for sent := 0; ; sent++ {
			if sent == raft.DefaultMaxRPCsInFlight-2 {
				close(full)
			}
			if _, err := p.AppendEntries(&raft.AppendEntriesRequest{Term: 1, Entries: []*raft.Log{{Index: 1}}}, new(raft.AppendEntriesResponse)); err != nil {
				ended <- err
				return
			}
		}
	}()
	<-full
	close(refuse)
	if answer := <-p.Consumer(); answer.Response().Success { // the library's reader, which now exits
		t.Fatal("the first answer should be the refusal")
	}
	select {
	case <-ended:
	case <-time.After(patience):
		t.Error("the sender is still blocked")
	}
	if err := p.Close(); err != nil {
		t.Error(err)
	}
}

// Entries that a peer accepts through a pipeline are tracked, and responses arrive in order.
func TestPipelineTracksMatchIndex(t *testing.T) {
	t.Parallel()
	from, to := listenFor(t, "c"), listenFor(t, "c")
	sender, receiver := transportOver(t, from), transportOver(t, to)
	go func() {
		for {
			select {
			case rpc := <-receiver.Consumer():
				rpc.Respond(&raft.AppendEntriesResponse{Term: 3, Success: true}, nil)
			case <-t.Context().Done():
				return
			}
		}
	}()
	first := &raft.AppendEntriesRequest{Term: 3, Entries: []*raft.Log{{Index: 1, Term: 3}}}
	if err := sender.AppendEntries("2", raft.ServerAddress(to.Addr().String()), first, new(raft.AppendEntriesResponse)); err != nil {
		t.Fatal(err)
	}
	p, err := sender.AppendEntriesPipeline("2", raft.ServerAddress(to.Addr().String()))
	if err != nil {
		t.Fatal(err)
	}
	for index := uint64(2); index <= 20; index++ {
		req := &raft.AppendEntriesRequest{Term: 3, PrevLogEntry: index - 1, PrevLogTerm: 3, Entries: []*raft.Log{{Index: index, Term: 3}}}
		if _, err := p.AppendEntries(req, new(raft.AppendEntriesResponse)); err != nil {
			t.Fatal(err)
		}
		if got := (<-p.Consumer()).Request(); got.PrevLogEntry != index-1 {
			t.Fatalf("got a response to %+v, want one to entry %d", got, index)
		}
	}
	if err := p.Close(); err != nil {
		t.Fatal(err)
	}
	server := raft.Server{ID: "2", Suffrage: raft.Voter}
	if got := sender.peers.status([]raft.Server{server}, "1", 3)[0]; got.Match != 20 || got.State != stateProbe {
		t.Errorf("got status %+v, want match 20 in the probe state", got)
	}
}

// endlessLog is a leader that has every entry, and puts at most two into a message.
type endlessLog struct {
	last   uint64
	commit watched.Value[uint64]
}

func (*endlessLog) replicatesTo(raft.ServerID, uint64) (bool, <-chan struct{}) { return true, nil }
func (e *endlessLog) committed() (uint64, <-chan struct{})                     { return e.commit.Get() }
func (e *endlessLog) lastIndex() uint64                                        { return e.last }
func (*endlessLog) awaitDurable(*raft.AppendEntriesRequest) error              { return nil }
func (*endlessLog) snapshotIndex() uint64                                      { return 0 }
func (*endlessLog) forTopics() bool                                            { return false }

func (e *endlessLog) fill(req *raft.AppendEntriesRequest, last uint64) error {
	req.Entries = nil
	for index := req.PrevLogEntry + 1; index <= min(last, req.PrevLogEntry+2); index++ {
		req.Entries = append(req.Entries, &raft.Log{Index: index, Term: req.Term})
	}
	req.LeaderCommitIndex, _ = e.commit.Get()
	clampCommit(req)
	return nil
}

// One request of the library becomes messages up to the end of the log. A commit is announced without
// another request, and a request with no news is dropped.
func TestPipelineSplitsAndAnnounces(t *testing.T) {
	t.Parallel()
	to := listenFor(t, "c")
	sender, receiver := transportOver(t, listenFor(t, "c")), transportOver(t, to)
	log := &endlessLog{last: 15}
	sender.replica = log
	p, err := sender.AppendEntriesPipeline("2", raft.ServerAddress(to.Addr().String()))
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	expect := func(prev uint64, entries int, commit uint64) {
		t.Helper()
		select {
		case rpc := <-receiver.Consumer():
			if got := rpc.Command.(*raft.AppendEntriesRequest); got.PrevLogEntry != prev || got.PrevLogTerm != 3 || len(got.Entries) != entries || got.LeaderCommitIndex != commit {
				t.Fatalf("got %+v, want %d entries after %d with commit index %d", got, entries, prev, commit)
			}
			rpc.Respond(&raft.AppendEntriesResponse{Term: 3, Success: true}, nil)
			<-p.Consumer()
		case <-time.After(patience):
			t.Fatalf("no message after entry %d", prev)
		}
	}
	req := &raft.AppendEntriesRequest{Term: 3, PrevLogEntry: 10, PrevLogTerm: 3, Entries: []*raft.Log{{Index: 11, Term: 3}}}
	sent := make(chan error, 1)
	go func() {
		_, err := p.AppendEntries(req, nil)
		sent <- err
	}()
	expect(10, 2, 0)
	expect(12, 2, 0)
	expect(14, 1, 0)
	if err := <-sent; err != nil || successor(req).PrevLogEntry != 15 {
		t.Fatalf("the library would continue after %d (error: %v), want 15", successor(req).PrevLogEntry, err)
	}
	inner := p.(*pipeline)
	inner.sending.Lock()
	inner.sentAt = time.Now().Add(time.Hour) // however slow the machine is, repeatInterval has not passed
	inner.sending.Unlock()
	if _, err := p.AppendEntries(&raft.AppendEntriesRequest{Term: 3, PrevLogEntry: 15, PrevLogTerm: 3}, nil); err != nil {
		t.Fatal(err)
	}
	log.commit.Set(20)
	expect(15, 0, 15)
}

func transportOver(t *testing.T, l *layer) *transport {
	t.Helper()
	network := raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream: l, MaxPool: 3, Timeout: patience, Logger: logger{to: slog.New(slog.DiscardHandler)}, MsgpackUseNewTimeFormat: true,
	})
	t.Cleanup(func() {
		if err := network.Close(); err != nil {
			t.Error(err)
		}
	})
	return newTransport(network, "1", l, newPeers(slog.New(slog.DiscardHandler)), new(endlessLog), patience)
}
