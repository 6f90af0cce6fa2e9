package hashicorpraft

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/durablefs"
	"github.com/quorate/quorate/plugins/hashicorpraft/internal/raftwal"
)

// Values of the log_store option.
const (
	storeSegments = "seglog"
	storeRaftWAL  = "raft-wal"
)

const (
	logFolder = "log"
	storeMark = "log_store" // file that records which store created the log
)

// openLog opens the log in dir with the store that created it. A new log uses the store
// that o selects.
func openLog(dir string, o Options) (wal, error) {
	made, err := storeOf(dir)
	if err != nil {
		return nil, err
	}
	switch {
	case made == "":
		made = o.LogStore
		if made == "" {
			made = storeSegments
		}
		if err := durablefs.WriteFile(filepath.Join(dir, storeMark), []byte(made+"\n")); err != nil {
			return nil, fmt.Errorf("%w: %w", consensus.ErrStorageFailed, err)
		}
	case o.LogStore != "" && o.LogStore != made:
		return nil, fmt.Errorf("%w: the log in %s was created with log_store %s, but %s is configured: set it to %[3]s",
			consensus.ErrDataIncompatible, dir, made, o.LogStore)
	}
	var w wal
	if made == storeRaftWAL {
		w, err = raftwal.Open(filepath.Join(dir, logFolder), uint32(o.LogSegmentBytes), o.logger().With("component", "raft-wal"))
	} else {
		w, err = openSegmentLog(filepath.Join(dir, logFolder), o)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: open the log: %w", consensus.ErrStorageFailed, err)
	}
	return w, nil
}

// storeOf returns the store that created the log in dir, or "" if there is no log.
func storeOf(dir string) (string, error) {
	b, err := os.ReadFile(filepath.Join(dir, storeMark))
	switch name := strings.TrimSuffix(string(b), "\n"); {
	case err == nil && (name == storeSegments || name == storeRaftWAL):
		return name, nil
	case err == nil:
		return "", fmt.Errorf("%w: %s names neither %s nor %s",
			consensus.ErrStorageFailed, filepath.Join(dir, storeMark), storeSegments, storeRaftWAL)
	case !errors.Is(err, os.ErrNotExist):
		return "", fmt.Errorf("%w: %w", consensus.ErrStorageFailed, err)
	}
	files, err := os.ReadDir(filepath.Join(dir, logFolder))
	switch {
	case errors.Is(err, os.ErrNotExist) || err == nil && len(files) == 0:
		return "", nil
	case err != nil:
		return "", fmt.Errorf("%w: %w", consensus.ErrStorageFailed, err)
	}
	return "", fmt.Errorf("%w: %s contains a log, but its %s file is missing", consensus.ErrStorageFailed, dir, storeMark)
}
