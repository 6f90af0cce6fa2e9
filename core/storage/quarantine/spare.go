package quarantine

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"

	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/protocol/adminrpc"
)

// A Spare is a replica that a move has taken away. It is kept until a remaining replica has been checked. That is part
// of every move, so List leaves it out until Reveal is called.
type Spare struct {
	Origin
	Name          string
	HighWatermark int64
	LeaderEpoch   int32 // of the partition when the replica became a spare
	Steps         int   // of its check that have succeeded
	Failing       bool  // Reveal was called, and the check has made no progress since

	hidden bool
}

// KeepSpare is like MovePartition, and adds the entry to Spares. Calls must not overlap.
func (s *Store) KeepSpare(o Origin, highWatermark int64, leaderEpoch int32) error {
	n := newNote(o, adminrpc.Partition, adminrpc.AwaitsCheck)
	n.Name, n.SpareUpTo, n.SpareEpoch = log.StrayName(o.String()), &highWatermark, leaderEpoch
	s.mu.Lock()
	s.arriving = n.Name
	s.mu.Unlock()
	if err := s.moveAs(o, n); err != nil {
		return err
	}
	s.addSpare(o, n)
	return nil
}

// LoadSpares finds the spares of earlier runs.
func (s *Store) LoadSpares() error {
	return s.eachReplica(func(o Origin, n note) {
		if n.SpareUpTo != nil {
			s.addSpare(o, n)
		}
	})
}

func (s *Store) addSpare(o Origin, n note) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.spares[n.Name], s.arriving = Spare{Origin: o, Name: n.Name, HighWatermark: *n.SpareUpTo, LeaderEpoch: n.SpareEpoch, hidden: true}, ""
	select {
	case s.spareAdded <- struct{}{}:
	default:
	}
}

// SpareAdded signals to a single receiver that Spares has grown.
func (s *Store) SpareAdded() <-chan struct{} { return s.spareAdded }

// Spares returns the spares, sorted by name.
func (s *Store) Spares() []Spare {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.SortedFunc(maps.Values(s.spares), func(a, b Spare) int { return cmp.Compare(a.Name, b.Name) })
}

// Reveal makes List show a spare, and logs once why it is still needed.
func (s *Store) Reveal(name, reason string) {
	s.mu.Lock()
	spare, ok := s.spares[name]
	news := spare.hidden
	if ok {
		spare.hidden, spare.Failing = false, true
		s.spares[name] = spare
	}
	s.mu.Unlock()
	if news {
		s.announce(name, reason)
	}
}

// NoteProgress records that a step of a spare's check has succeeded.
func (s *Store) NoteProgress(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if spare, ok := s.spares[name]; ok {
		spare.Steps, spare.Failing = spare.Steps+1, false
		s.spares[name] = spare
	}
}

// Retain durably turns a spare into an ordinary entry, which only an operator removes.
func (s *Store) Retain(spare Spare, reason string) error {
	n := newNote(spare.Origin, adminrpc.Partition, reason)
	n.Name, n.Offsets = spare.Name, s.describe(spare.Name).Offsets
	if err := s.writeNote(s.path(n.Name), n); err != nil {
		return fmt.Errorf("%s cannot be marked to stay: %w", n.Name, err)
	}
	s.mu.Lock()
	delete(s.spares, n.Name)
	s.described = nil // it may have the former reason
	s.mu.Unlock()
	s.announce(n.Name, reason)
	return nil
}

// RemoveSpare deletes a spare like any replica, so files that the operator has put there stay.
func (s *Store) RemoveSpare(spare Spare) error {
	gone := log.GoneName(spare.String())
	err := s.rename(spare.Name, gone)
	s.forgetSpare(spare.Name)
	if err != nil {
		return err
	}
	return log.RemoveGone(s.fs, s.path(gone))
}

func (s *Store) forgetSpare(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.spares, name)
}

// unlisted reports whether a name is that of a hidden spare, or has vanished, as spares do at any time.
func (s *Store) unlisted(name string) bool {
	s.mu.Lock()
	hidden := s.spares[name].hidden || name == s.arriving
	s.mu.Unlock()
	if hidden {
		return true
	}
	_, err := s.fs.ReadDir(s.path(name))
	return errors.Is(err, fs.ErrNotExist) && !log.IsSymlink(s.path(name))
}
