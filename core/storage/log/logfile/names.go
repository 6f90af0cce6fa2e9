package logfile

import (
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
)

// File names in a log's directory. The suffixes follow an offset; see Name.
const (
	LogSuffix       = ".log"
	IndexSuffix     = ".index"
	TimeIndexSuffix = ".timeindex"
	TxnIndexSuffix  = ".txnindex"
	SnapshotSuffix  = ".snapshot"
	ReplaySuffix    = ".replay"
	DeletedSuffix   = ".deleted"

	// Compaction appends these to a segment's file names: the first while it writes the files, and the
	// second once they are complete.
	CleanedSuffix = ".cleaned"
	SwapSuffix    = ".swap"

	EpochsFile     = "leader-epoch-checkpoint"
	MetadataFile   = "partition.metadata"
	CheckpointFile = "log-checkpoint"
	CleanFile      = "clean-shutdown"
	TxnSumsFile    = "txn-checksums"
	AsideFile      = "aside.json"      // why the directory was set aside
	RecopyFile     = "recopy-complete" // all .cleaned files are ready to replace their segments
)

// Name returns Kafka's path for a file named after an offset: 20 digits and the suffix.
func Name(dir string, offset int64, suffix string) string {
	return filepath.Join(dir, fmt.Sprintf("%020d%s", offset, suffix))
}

// ParseName returns the offset in a file name, and whether the name has that form and suffix.
func ParseName(name, suffix string) (int64, bool) {
	digits, ok := strings.CutSuffix(name, suffix)
	if !ok || len(digits) != 20 {
		return 0, false
	}
	offset, err := strconv.ParseInt(digits, 10, 64)
	return offset, err == nil && offset >= 0
}
