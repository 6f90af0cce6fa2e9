package quarantine

import (
	"fmt"
	"path/filepath"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/protocol/adminrpc"
)

// OpenCatchment creates an entry into which the commit log can replay a partition's records, and returns its name. The
// segments will have holes where the earlier records were. Call CloseCatchment after the replay.
func (s *Store) OpenCatchment(o Origin, reason string) (name string, err error) {
	return s.build(o, newNote(o, adminrpc.Files, reason), func(dir string) error {
		return disk.WriteFile(s.fs, filepath.Join(dir, logfile.MetadataFile), logfile.EncodeTopicID(o.TopicID), true)
	})
}

// CloseCatchment removes the entry if it has received nothing.
func (s *Store) CloseCatchment(name string) error {
	bases, err := s.segments(s.path(name))
	if err != nil {
		return fmt.Errorf("list %s: %w", name, err)
	}
	if len(bases) == 0 {
		return s.fs.RemoveAll(s.path(name))
	}
	s.announce(name, s.describe(name).Reason)
	return nil
}
