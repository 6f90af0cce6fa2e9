package logfile

import (
	"strings"

	"github.com/quorate/quorate/core/storage/disk"
)

// IsOwn reports whether a log gives one of its files this name. Any other entry of a log's directory
// belongs to the operator, and must not be removed.
func IsOwn(name string) bool {
	for _, transient := range []string{disk.TmpSuffix, DeletedSuffix, CleanedSuffix, SwapSuffix} {
		name = strings.TrimSuffix(name, transient)
	}
	switch name {
	case EpochsFile, MetadataFile, CheckpointFile, CleanFile, TxnSumsFile, AsideFile, RecopyFile:
		return true
	}
	for _, suffix := range []string{LogSuffix, IndexSuffix, TimeIndexSuffix, TxnIndexSuffix, SnapshotSuffix, ReplaySuffix} {
		if _, ok := ParseName(name, suffix); ok {
			return true
		}
	}
	return false
}
