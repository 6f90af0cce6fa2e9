package ring

import (
	"fmt"

	"github.com/quorate/quorate/core/storage/disk"
)

// DamageError reports that a durable frame is unreadable. No file was changed.
type DamageError struct {
	File   string
	Offset int64  // position of the damage in File, in bytes
	Reason string // what is wrong, and the evidence that the frame had been durable
}

func (e *DamageError) Error() string {
	return fmt.Sprintf("commit log %s is damaged at byte %d: %s; data acknowledged after that point may be lost: if other replicas of this node's partitions are alive, move the data directory aside, and kafka/wal.dir if that is elsewhere, and start with empty ones and cluster/join: true to copy the partitions from those replicas, keeping the old ones until all are in sync; otherwise start once with --unsafe-truncate to continue without that data", e.File, e.Offset, e.Reason)
}

// Unwrap returns disk.ErrDamaged.
func (e *DamageError) Unwrap() error { return disk.ErrDamaged }
