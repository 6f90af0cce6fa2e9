package hashicorpraft

import (
	"fmt"

	"github.com/quorate/quorate/consensus"
)

// memberKey is the stable-store key that records that this replica has been a member. The
// latest configuration alone cannot distinguish a removed replica from a joining one,
// whose first snapshot may predate its addition.
var memberKey = []byte("QuorateMember")

// wasMember reports whether this replica has ever been in a configuration. It persists a
// positive answer, because compaction removes the evidence.
func (s *store) wasMember(replica uint64) bool {
	s.mu.Lock()
	known := s.marked
	found := known
	for _, c := range s.members {
		if _, in := serverOf(c.Configuration, replica); in {
			found = true
		}
	}
	s.mu.Unlock()
	if found && !known {
		s.mark()
	}
	return found
}

// mark durably records that this replica has been a member. A failure ends the process.
func (s *store) mark() {
	if s.failed.Load() != nil {
		return
	}
	if err := s.wal.SetUint64(memberKey, 1); err != nil {
		_ = s.fail(fmt.Errorf("%w: write the membership mark: %w", consensus.ErrStorageFailed, err)) // every later write returns the error
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.marked = true
}

// recoverMark reads what mark wrote.
func (s *store) recoverMark() error {
	value, err := s.wal.GetUint64(memberKey)
	if err != nil && !isMissingKey(err) {
		return fmt.Errorf("%w: read the membership mark: %w", consensus.ErrStorageFailed, err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.marked = value != 0
	return nil
}

// isMissingKey reports whether err means that a key was never set. The library also
// matches this error by its text.
func isMissingKey(err error) bool { return err.Error() == "not found" }
