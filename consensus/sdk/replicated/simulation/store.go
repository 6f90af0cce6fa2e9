package simulation

import (
	"time"

	"github.com/quorate/quorate/consensus/sdk/logstore"
)

// store is a replica's writer. It implements replicaio.Store, and writes the queued tasks with one sync, as logstore does.
type store struct {
	owner *replica
	dice  dice
	disk  disk

	queue        []logstore.Task
	writing      int // how many tasks of the queue are being written
	stalledUntil time.Duration
	delivered    uint64
}

func (s *store) Submit(t logstore.Task) {
	s.queue = append(s.queue, t)
	s.begin()
}

func (s *store) Deliver(index uint64) { s.delivered = max(s.delivered, index) }

func (s *store) Installed(in *logstore.Received) { s.Deliver(in.Index) }

func (*store) Discard(*logstore.Received) error { return nil } // a simulated snapshot has no file

func (s *store) begin() {
	if w := s.owner.world; s.writing == 0 && len(s.queue) > 0 {
		s.writing = len(s.queue)
		s.owner.after(max(s.stalledUntil-w.now, 0)+s.dice.upTo(w.settings.duration(diskMillis)), eventWritten)
	}
}

func (s *store) written() {
	for _, t := range s.queue[:s.writing] {
		s.write(t)
		t.Done()
	}
	s.queue, s.writing = s.queue[s.writing:], 0
	s.begin()
}

func (s *store) write(t logstore.Task) {
	w := s.owner.world
	replaced, err := s.disk.write(t)
	if err != nil {
		w.fail(ruleDense, s.disk.last(), "Replica %d makes a write that its log refuses: %v.", s.owner.id, err)
	} else if replaced != 0 {
		w.checker.replaced(s.owner, replaced)
	}
}

// crash loses the tasks that are not synced. A part of those that were being written may have reached the disk.
func (s *store) crash() {
	s.disk.state.Commit = s.disk.syncedCommit
	if s.writing > 0 && s.dice.chance(30) {
		whole := s.dice.intN(s.writing + 1)
		for _, t := range s.queue[:whole] {
			s.write(t)
		}
		if whole < s.writing { // the log has a task's entries before its term and vote
			torn := s.queue[whole].Entries
			s.write(logstore.Task{Entries: torn[:s.dice.intN(len(torn)+1)]})
		}
	}
	s.disk.syncedCommit = s.disk.state.Commit
	s.queue, s.writing, s.stalledUntil, s.delivered = nil, 0, 0, s.disk.mark.Index
}
