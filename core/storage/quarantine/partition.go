package quarantine

import (
	"encoding/hex"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/protocol/adminrpc"
)

// MovePartition durably renames the directory of a log that is not open, and returns the entry's name. It needs no
// free space.
func (s *Store) MovePartition(o Origin, reason string) (name string, err error) {
	return s.move(o, newNote(o, adminrpc.Partition, reason))
}

// Park is like MovePartition for an intact replica, which Parked then offers for use.
func (s *Store) Park(o Origin, highWatermark int64, reason string) (name string, err error) {
	n := newNote(o, adminrpc.Partition, reason)
	n.HighWatermark = &highWatermark
	return s.move(o, n)
}

func (s *Store) move(o Origin, n note) (string, error) {
	n.Name = log.StrayName(o.String())
	if err := s.moveAs(o, n); err != nil {
		return "", err
	}
	s.announce(n.Name, n.Reason)
	return n.Name, nil
}

func (s *Store) moveAs(o Origin, n note) error {
	dir := s.path(o.String())
	if e, err := log.ReadExtent(s.fs, dir); err == nil { // the offsets of a damaged log stay unknown
		n.Offsets = &adminrpc.Range{Start: e.Start, End: e.End}
	}
	if err := s.writeNote(dir, n); err != nil {
		s.log.Warn("cannot record why a partition is set aside", "entry", n.Name, "error", err)
	}
	if err := s.rename(o.String(), n.Name); err != nil {
		return fmt.Errorf("set aside %s: %w", o, err)
	}
	return nil
}

// Vacate renames whatever has a name that a partition needs. It may be the operator's, so nothing is written into it.
func (s *Store) Vacate(name string) error {
	to := log.StrayName(name)
	if err := s.fs.Rename(s.path(name), s.path(to)); err != nil {
		return fmt.Errorf("set aside %s, whose name a partition needs: %w", s.path(name), err)
	}
	s.log.Warn("setting aside a directory whose name another partition needs; see quorate aside list", "from", s.path(name), "directory", s.path(to))
	return nil
}

func (s *Store) rename(from, to string) error {
	if err := s.fs.Rename(s.path(from), s.path(to)); err != nil {
		return err
	}
	return s.fs.SyncDir(s.dir)
}

// Parked is a replica that Park has set aside.
type Parked struct {
	Name          string
	HighWatermark int64
}

// Parked returns the latest parked replica of each partition.
func (s *Store) Parked() (map[Origin]Parked, error) {
	parked := map[Origin]Parked{}
	err := s.eachReplica(func(o Origin, n note) {
		if n.HighWatermark != nil {
			parked[o] = Parked{n.Name, *n.HighWatermark}
		}
	})
	return parked, err
}

// eachReplica calls f for the whole partitions that have a note, oldest first.
func (s *Store) eachReplica(f func(Origin, note)) error {
	names, err := s.fs.ReadDir(s.dir)
	if err != nil {
		return fmt.Errorf("list data directory: %w", err)
	}
	var notes []note
	for _, name := range slices.DeleteFunc(names, func(name string) bool { return !isEntry(name) }) {
		if n, ok := s.readNote(name); ok && n.Kind == adminrpc.Partition {
			notes = append(notes, n)
		}
	}
	slices.SortStableFunc(notes, func(a, b note) int { return a.Time.Compare(b.Time) })
	for _, n := range notes {
		if id, ok, _ := logfile.ReadTopicID(s.fs, s.path(n.Name)); ok && hex.EncodeToString(id[:]) == n.TopicID {
			f(Origin{n.Topic, id, n.Partition}, n)
		}
	}
	return nil
}

// BringBack makes a parked replica the partition's directory again. The error matches fs.ErrNotExist if the entry has
// been removed.
func (s *Store) BringBack(o Origin, p Parked) error {
	if err := s.rename(p.Name, o.String()); err != nil {
		return fmt.Errorf("use %s again: %w", p.Name, err)
	}
	s.log.Info("using a partition again that was set aside", "entry", p.Name)
	return disk.RemoveIfThere(s.fs, filepath.Join(s.path(o.String()), logfile.AsideFile))
}

// Supersede records that another replica has taken the place of a parked one, which stays aside permanently.
func (s *Store) Supersede(p Parked) error {
	n, ok := s.readNote(p.Name)
	if !ok {
		return nil
	}
	n.HighWatermark = nil
	return s.writeNote(s.path(p.Name), n)
}
