package hashicorpraft

import (
	"log/slog"
	"net"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

func TestClampCommit(t *testing.T) {
	entries := func(indexes ...uint64) (out []*raft.Log) {
		for _, i := range indexes {
			out = append(out, &raft.Log{Index: i})
		}
		return out
	}
	tests := []struct {
		name string
		req  raft.AppendEntriesRequest
		want uint64
	}{
		{"a heartbeat", raft.AppendEntriesRequest{}, 0},
		{"no entries, more committed", raft.AppendEntriesRequest{PrevLogEntry: 12, LeaderCommitIndex: 13}, 12},
		{"no entries, all committed", raft.AppendEntriesRequest{PrevLogEntry: 13, LeaderCommitIndex: 13}, 13},
		{"entries below the commit index", raft.AppendEntriesRequest{PrevLogEntry: 10, Entries: entries(11, 12), LeaderCommitIndex: 20}, 12},
		{"entries beyond the commit index", raft.AppendEntriesRequest{PrevLogEntry: 10, Entries: entries(11, 12), LeaderCommitIndex: 9}, 9},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			clampCommit(&tt.req)
			if got := tt.req.LeaderCommitIndex; got != tt.want {
				t.Fatalf("got commit index %d, want %d", got, tt.want)
			}
		})
	}
}

func TestPreVoteSkipsClosedConnections(t *testing.T) {
	t.Parallel()
	sender, to := transportOver(t, listenFor(t, "c")), listenFor(t, "c")
	for restarts := range 3 {
		receiver := transportOver(t, to.open(to.group, nil, nil))
		go func() {
			select {
			case rpc := <-receiver.Consumer():
				rpc.Respond(&raft.RequestPreVoteResponse{Granted: true}, nil)
			case <-t.Context().Done():
			}
		}()
		var resp raft.RequestPreVoteResponse
		if err := sender.RequestPreVote("2", receiver.LocalAddr(), new(raft.RequestPreVoteRequest), &resp); err != nil || !resp.Granted {
			t.Fatalf("after %d restarts: got %+v, %v; want a granted pre-vote", restarts, resp, err)
		}
		if err := receiver.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// A candidate that a voter has refused asks again when that voter campaigns with a shorter log.
func TestCandidateAsksAWeakerRivalAgain(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name      string
		term, end uint64 // of the rival's log
		granted   bool
	}{
		{"a shorter log", 3, 9, true},
		{"an older term", 2, 20, true},
		{"an equal log, which can win", 3, 10, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			candidate, rival := transportOver(t, listenFor(t, "c")), transportOver(t, listenFor(t, "c"))
			go func() {
				for asked := 0; ; asked++ {
					select {
					case rpc := <-rival.Consumer():
						rpc.Respond(&raft.RequestPreVoteResponse{Granted: asked > 0}, nil)
						candidate.received(&raft.RequestPreVoteRequest{ID: []byte("2"), LastLogTerm: tt.term, LastLogIndex: tt.end})
					case <-t.Context().Done():
						return
					}
				}
			}()
			var resp raft.RequestPreVoteResponse
			err := candidate.RequestPreVote("2", rival.LocalAddr(), &raft.RequestPreVoteRequest{Term: 4, LastLogTerm: 3, LastLogIndex: 10}, &resp)
			if err != nil || resp.Granted != tt.granted {
				t.Errorf("got %+v, %v; want granted = %v", resp, err, tt.granted)
			}
		})
	}
}

// The library pauses for longer after each failure, so it does not hear of entries that time out while heartbeats pass.
func TestEntriesThatTimeOutAreSentAgain(t *testing.T) {
	t.Parallel()
	from, receiver := listenFor(t, "c"), transportOver(t, listenFor(t, "c"))
	discard := slog.New(slog.DiscardHandler)
	network := raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{Stream: patientDials{from}, Timeout: 200 * time.Millisecond, Logger: logger{to: discard}})
	defer network.Close()
	sender := newTransport(network, "1", from, newPeers(discard), &endlessLog{last: 11}, patience)
	go func() {
		heartbeats := time.NewTicker(10 * time.Millisecond)
		defer heartbeats.Stop()
		for lost := false; ; {
			select {
			case rpc := <-receiver.Consumer():
				if lost {
					rpc.Respond(&raft.AppendEntriesResponse{Term: 3, Success: true}, nil)
				}
				lost = true
			case <-heartbeats.C:
				sender.peers.appended("2", 0, &raft.AppendEntriesRequest{Term: 3}, &raft.AppendEntriesResponse{Term: 3, Success: true}, nil)
			case <-t.Context().Done():
				return
			}
		}
	}()
	req := &raft.AppendEntriesRequest{Term: 3, PrevLogEntry: 10, PrevLogTerm: 3, Entries: []*raft.Log{{Index: 11, Term: 3}}}
	var resp raft.AppendEntriesResponse
	if err := sender.AppendEntries("2", receiver.LocalAddr(), req, &resp); err != nil || !resp.Success {
		t.Errorf("got %+v, %v; want a success", resp, err)
	}
}

// patientDials keeps a test's short timeout from applying to dials.
type patientDials struct{ *layer }

func (l patientDials) Dial(address raft.ServerAddress, _ time.Duration) (net.Conn, error) {
	return l.layer.Dial(address, patience)
}

func TestSilentConnectionIsStale(t *testing.T) {
	for cause, want := range map[error]bool{syscall.ETIMEDOUT: true, net.ErrClosed: true, os.ErrDeadlineExceeded: false} {
		if got := hungUp(&net.OpError{Op: "write", Err: cause}); got != want {
			t.Errorf("%v: got %t, want %t", cause, got, want)
		}
	}
}
