package replicated

import (
	"encoding/json"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/logstore"
	"github.com/quorate/quorate/consensus/sdk/replicated/internal/replicaio"
)

var _ replicaio.Backend = (*backend[struct{}])(nil)

// StartStepped implements replicaio.Backend.
func (b *backend[M]) StartStepped(m replicaio.Machine) (replicaio.Replica, error) {
	l, err := recoverLoop(m)
	if err != nil {
		return nil, err
	}
	return &stepped[M]{inbox: l.inbox, algorithm: b.startAlgorithm(l, m), loop: l}, nil
}

// ParseMessage implements replicaio.Backend.
func (*backend[M]) ParseMessage(data []byte) ([]byte, []Entry, error) {
	m, err := parseMessage(data)
	return m.body, m.entries, err
}

// stepped implements replicaio.Replica. It fills the loop's inbox as group and receiver do, but never waits.
type stepped[M any] struct {
	receiver[M]
	loop *loop
}

func (s *stepped[M]) Receive(from uint64, data []byte) error {
	body, entries, err := decode[M](data)
	if err == nil {
		s.inbox.call(func(*loop) { s.algorithm.Receive(from, body, entries) })
	}
	return err
}

func (s *stepped[M]) ReceiveSnapshot(senderTerm uint64, in *logstore.Received) error {
	c, err := parseConfiguration(in.Meta.Config)
	if err == nil {
		s.inbox.call(func(l *loop) { _ = l.install(senderTerm, in, c) }) // a sender only logs a refusal
	}
	return err
}

func (s *stepped[M]) Propose(term uint64, data []byte, done func(consensus.Result)) {
	s.inbox.propose(proposal{term, data, done})
}

func (s *stepped[M]) ReadIndex(done func(uint64, error)) {
	s.inbox.call(func(l *loop) { l.readIndex(func(at position, err error) { done(at.index, err) }) })
}

func (s *stepped[M]) ChangeMembers(change consensus.Change) {
	s.inbox.call(func(l *loop) { l.changeMembers(l.members.settled.Index, change, func(consensus.Membership, error) {}) })
}

func (s *stepped[M]) HandOver(to uint64) {
	s.inbox.call(func(l *loop) { _ = l.handOver(to) }) // see replicaio.Replica
}

func (s *stepped[M]) Turn(ticked bool) bool {
	select {
	case <-s.inbox.wake:
	default:
	}
	s.loop.turn(ticked)
	return len(s.inbox.wake) > 0
}

func (s *stepped[M]) Close() { s.loop.closeAlgorithm() }

func (s *stepped[M]) State() replicaio.State {
	l := s.loop
	reported, _ := l.view.leadership.Get()
	c := l.members.history.latest()
	return replicaio.State{
		Term: l.log.state.Term, Vote: l.log.state.Vote, Leader: l.role.leader, Role: l.role.is, Reported: reported,
		Last: l.log.last(), Durable: l.log.durable, Committed: l.log.committed,
		ConfigIndex: c.Index, Members: c.Members, Voters: l.members.voters,
	}
}

func (s *stepped[M]) Entry(index uint64) (Entry, bool) {
	if entries := s.loop.log.Entries(index); len(entries) > 0 {
		return entries[0], true
	}
	return Entry{}, false
}

func (s *stepped[M]) Configuration(index uint64) (json.RawMessage, error) {
	c, err := s.loop.view.configuration(index)
	if err != nil {
		return nil, err
	}
	return c.encode(), nil
}
