// Package quarantine keeps the records that a node takes out of use without a recorded decision to delete them.
//
// An entry is a directory below the data directory, and is recognised by its name (docs/formats/data-directory.md). It
// appears atomically and durably, and then stays until an operator removes it or its partition is used again. A caller
// first sets records aside, and removes them from their log only if that succeeded. A [Spare] is the exception: its
// deletion is decided, and only waits for a check.
package quarantine

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"log/slog"
	"path/filepath"
	"sync"
	"time"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/protocol/adminrpc"
)

// Store is the set-aside data in one data directory. It is safe for concurrent use.
type Store struct {
	fs       disk.FS
	dir      string
	log      *slog.Logger
	reserved func() int64 // may be nil

	spareAdded chan struct{}

	mu        sync.Mutex
	described map[string]adminrpc.Aside // the result of the last List; replaced, never changed
	measured  time.Time                 // when the oldest part of described was read
	inPlace   map[string]bool           // see Include
	spares    map[string]Spare
	arriving  string // the name that KeepSpare is giving to a directory
}

// New returns the store of a data directory. It touches no file.
func New(fsys disk.FS, dataDir string, log *slog.Logger) *Store {
	return &Store{fs: fsys, dir: dataDir, log: log, inPlace: map[string]bool{}, spares: map[string]Spare{}, spareAdded: make(chan struct{}, 1)}
}

// Leave makes large copies leave the reserved bytes free. Call it before the first copy.
func (s *Store) Leave(reserved func() int64) { s.reserved = reserved }

// Origin is the partition that records come from. It is zero for files that belong to no single partition.
type Origin struct {
	Topic     string
	TopicID   [16]byte
	Partition int32
}

func (o Origin) String() string {
	if o.Topic == "" {
		return "files"
	}
	return fmt.Sprintf("%s-%d", o.Topic, o.Partition)
}

// note is the content of an entry's logfile.AsideFile. It counts only while the directory has the name in it, so a
// directory may be renamed without a thought for its note.
type note struct {
	adminrpc.Aside
	// HighWatermark is set if the entry is a replica that may be used again.
	HighWatermark *int64 `json:"high_watermark,omitempty"`
	// SpareUpTo is the high watermark of a Spare.
	SpareUpTo *int64 `json:"spare_up_to,omitempty"`
	// SpareEpoch is Spare.LeaderEpoch.
	SpareEpoch int32 `json:"spare_epoch,omitempty"`
	// FilesIn is set if the entry's files are on another disk: in this directory, below the entry's name. A relative
	// path starts at the data directory.
	FilesIn string `json:"files_in,omitempty"`
}

func newNote(o Origin, kind adminrpc.Kind, reason string) note {
	n := note{Kind: kind, Topic: o.Topic, Partition: o.Partition, Reason: reason, Time: time.Now().UTC()} //nolint:forbidigo // a date
	if o.Topic != "" {
		n.TopicID = hex.EncodeToString(o.TopicID[:])
	}
	return n
}

func (s *Store) writeNote(dir string, n note) error {
	b, err := json.Marshal(n)
	if err != nil {
		return err
	}
	return disk.ReplaceFile(s.fs, filepath.Join(dir, logfile.AsideFile), append(b, '\n'))
}

// readNote reports false if an entry has no usable note. Its records can be read without one.
func (s *Store) readNote(name string) (n note, ok bool) {
	b, err := disk.ReadFile(s.fs, filepath.Join(s.path(name), logfile.AsideFile))
	if err != nil || json.Unmarshal(b, &n) != nil || n.Name != name {
		return note{}, false
	}
	return n, true
}

func (s *Store) path(name string) string { return filepath.Join(s.dir, name) }

func (s *Store) announce(name, reason string) {
	s.log.Warn("set records aside; see quorate aside list", "entry", name, "reason", reason)
}
