package sdk

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensuspb"
)

// twoEntries is a log whose reads return one entry each. The third read fails.
type twoEntries struct {
	consensus.Group
	role    consensus.Role
	changed chan struct{}
	bytes   int
	backlog uint64
}

func (l twoEntries) Leadership() (consensus.Leadership, <-chan struct{}) {
	return consensus.Leadership{Role: l.role}, l.changed
}

func (l twoEntries) Read(from uint64, _ int) ([]consensus.Entry, uint64, <-chan struct{}, error) {
	if from > 2 {
		return nil, 0, nil, consensus.ErrShuttingDown
	}
	return []consensus.Entry{{Index: from, Data: make([]byte, l.bytes)}}, from + l.backlog, nil, nil
}

// timedStream notes when each batch is sent.
type timedStream struct {
	consensuspb.Consensus_SubscribeServer
	began time.Time
	sent  []time.Duration
}

func (*timedStream) Context() context.Context { return context.Background() }

func (s *timedStream) Send(m *consensuspb.SubscribeResponse) error { return s.SendMsg(m) }

func (s *timedStream) SendMsg(any) error {
	s.sent = append(s.sent, time.Since(s.began))
	return nil
}

func TestOnlyFollowersOfTopicsGatherEntries(t *testing.T) {
	const topics = consensus.Metadata + 1
	closed := make(chan struct{})
	close(closed)
	for _, tt := range []struct {
		name  string
		id    consensus.GroupID
		log   twoEntries
		pause time.Duration
	}{
		{"a follower", topics, twoEntries{role: consensus.Follower}, gatherTime},
		{"a leader", topics, twoEntries{role: consensus.LeaderReady}, 0},
		{"the metadata", consensus.Metadata, twoEntries{role: consensus.Follower}, 0},
		{"large entries", topics, twoEntries{role: consensus.Follower, bytes: gatherBytes}, 0},
		{"a backlog", topics, twoEntries{role: consensus.Follower, backlog: 1}, 0},
		{"the leadership changes", topics, twoEntries{role: consensus.Follower, changed: closed}, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				stream := &timedStream{began: time.Now()}
				err := NewServer(noBackend{}).deliver(&group{id: tt.id, log: tt.log}, &consensuspb.SubscribeRequest{FromIndex: 1}, stream)
				if want := []time.Duration{0, tt.pause}; !errors.Is(err, consensus.ErrShuttingDown) || !slices.Equal(stream.sent, want) {
					t.Errorf("sent batches after %v and ended with %v, want them after %v", stream.sent, err, want)
				}
			})
		})
	}
}
