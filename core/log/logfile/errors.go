package logfile

import (
	"fmt"
	"path/filepath"

	"github.com/quorate/quorate/core/wal/disk"
)

// CorruptError says that a file of the log is damaged where a crash cannot have
// damaged it: what was there had been on stable storage. Nothing was changed.
type CorruptError struct {
	File   string // path
	Offset int64  // position of the damage in File, in bytes
	Reason string
}

// Error says what is damaged and how to go on.
func (e *CorruptError) Error() string {
	last := ", or start once with --unsafe-truncate, which ends the partition there: what was acknowledged behind it is lost"
	if filepath.Base(e.File) == MetadataFile {
		last = ""
	}
	return fmt.Sprintf("%s is damaged at byte %d: %s; if other replicas of the partition are alive, move its directory away and start again to have it copied from them, else restore the file from a backup%s", e.File, e.Offset, e.Reason, last)
}

// Unwrap makes it an ErrDamaged.
func (e *CorruptError) Unwrap() error { return disk.ErrDamaged }

// damage says why the bytes at pos are not a batch. It is what a torn write looks
// like, so the caller decides what it means.
type Damage struct {
	Pos    int64
	Reason string
}

func (d *Damage) Error() string { return fmt.Sprintf("at byte %d: %s", d.Pos, d.Reason) }
