package etcdraft

import (
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"
)

// noticeDelay is how long a new commit index waits for entries to travel with.
const noticeDelay = 10 * time.Millisecond

// commitNotices holds back the empty appends with which a leader announces a commit. No producer waits for them, and
// the next entries carry the same news. Each would otherwise cost the follower a wake-up, a write and a response.
//
// A notice is only delayed, or replaced by a later append. Raft tolerates both, and a peer's messages stay in order.
type commitNotices struct {
	send  func(*raftpb.Message)
	holds bool // false for the metadata, whose commits requests on every node wait for

	held []*raftpb.Message // at most one for each peer
	due  time.Time         // of the held messages
}

// dispatch sends a message or holds it back.
func (c *commitNotices) dispatch(m *raftpb.Message) {
	isAppend, idle := m.GetType() == raftpb.MsgApp, len(c.held) == 0
	if i := slices.IndexFunc(c.held, func(h *raftpb.Message) bool { return h.GetTo() == m.GetTo() }); i >= 0 {
		if !isAppend {
			c.send(c.held[i])
		}
		c.held = slices.Delete(c.held, i, i+1)
	}
	if !c.holds || !isAppend || len(m.GetEntries()) > 0 {
		c.send(m)
		return
	}
	if idle {
		c.due = time.Now().Add(noticeDelay)
	}
	c.held = append(c.held, m)
}

// sendDue sends the notices that have waited long enough, and returns how much of a pause the others allow.
func (c *commitNotices) sendDue(pause time.Duration) time.Duration {
	if left := time.Until(c.due); len(c.held) > 0 && left > 0 {
		return min(pause, left)
	}
	c.flush()
	return pause
}

func (c *commitNotices) flush() {
	for _, m := range c.held {
		c.send(m)
	}
	c.held = c.held[:0]
}
