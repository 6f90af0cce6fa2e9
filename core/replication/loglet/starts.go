package loglet

import (
	"sync"
	"time"

	"github.com/quorate/quorate/consensus"
)

// startReported is how long a member reports a partition's start after it has last turned a consumer away.
const startReported = time.Minute

// starts holds the log starts that a member reports to its leader. Each member applies retention on its own timer, so a leader
// may have records that a follower has deleted. Only the partitions that consumers have missed records in are reported,
// because a loglet carries thousands. It is safe for concurrent use.
type starts struct {
	mu     sync.Mutex
	bySlot map[uint32]reportedStart
	news   bool // a report is due
}

type reportedStart struct {
	offset int64
	at     time.Time
}

// note reports whether the start is new.
func (s *starts) note(slot uint32, offset int64, now time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.bySlot == nil {
		s.bySlot = map[uint32]reportedStart{}
	}
	isNew := s.bySlot[slot].offset != offset
	s.bySlot[slot] = reportedStart{offset, now}
	s.news = s.news || isNew
	return isNew
}

// report returns Progress.Starts, and whether any of them is new since the last call.
func (s *starts) report(now time.Time) (offsets map[uint32]int64, news bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for slot, start := range s.bySlot {
		if now.Sub(start.at) > startReported {
			delete(s.bySlot, slot)
			continue
		}
		if offsets == nil {
			offsets = map[uint32]int64{}
		}
		offsets[slot] = start.offset
	}
	news, s.news = s.news, false
	return offsets, news
}

// ReportStart tells a loglet's leader where this member's log of a slot starts. Call it for a consumer that asks for earlier
// records, so that the leader does not send it here again. It does not block.
func (s *Set) ReportStart(id consensus.GroupID, slot uint32, offset int64) {
	if m := s.state.Load().members[id]; m != nil && m.starts.note(slot, offset, time.Now()) {
		wake(m.poke)
	}
}

// StartOf returns the start that a member has reported for a slot of a loglet that this broker leads, or 0.
func (s *Set) StartOf(id consensus.GroupID, slot uint32, broker int32) int64 {
	m := s.state.Load().members[id]
	if m == nil {
		return 0
	}
	return m.roster.startOf(slot, broker)
}
