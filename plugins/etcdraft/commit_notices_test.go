package etcdraft

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/raft/v3/raftpb"
)

func TestCommitNotices(t *testing.T) {
	type messages = []*raftpb.Message
	to := func(peer uint64, kind raftpb.MessageType, entries ...*raftpb.Entry) *raftpb.Message {
		return &raftpb.Message{To: &peer, Type: &kind, Entries: entries}
	}
	notice, newer, another := to(2, raftpb.MsgApp), to(2, raftpb.MsgApp), to(3, raftpb.MsgApp)
	entries, transfer := to(2, raftpb.MsgApp, &raftpb.Entry{}), to(2, raftpb.MsgTimeoutNow)
	for _, tt := range []struct {
		name              string
		metadata          bool
		in, atOnce, later messages
	}{
		{name: "a notice waits", in: messages{notice}, later: messages{notice}},
		{name: "that of the metadata does not", metadata: true, in: messages{notice}, atOnce: messages{notice}},
		{name: "entries replace their peer's notice", in: messages{notice, another, entries}, atOnce: messages{entries}, later: messages{another}},
		{name: "a newer notice keeps the deadline", in: messages{notice, newer}, later: messages{newer}},
		{name: "no other message overtakes it", in: messages{notice, transfer}, atOnce: messages{notice, transfer}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var sent messages
				c, began := commitNotices{holds: !tt.metadata, send: func(m *raftpb.Message) { sent = append(sent, m) }}, time.Now()
				for _, m := range tt.in {
					c.dispatch(m)
					time.Sleep(time.Millisecond)
				}
				time.Sleep(c.sendDue(time.Hour))
				if !slices.Equal(sent, tt.atOnce) {
					t.Fatalf("sent %v at once, want %v", sent, tt.atOnce)
				}
				if waited := time.Since(began); len(tt.later) > 0 && waited != noticeDelay {
					t.Errorf("the loop wakes after %v, want %v", waited, noticeDelay)
				}
				sent = nil
				if pause := c.sendDue(time.Hour); !slices.Equal(sent, tt.later) || pause != time.Hour {
					t.Errorf("sent %v later and pauses for %v, want %v and the whole pause", sent, pause, tt.later)
				}
			})
		})
	}
}
