package partitiondirs

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/quorate/quorate/core/cluster/election"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/disk"
)

// stateFile holds a diskState; see docs/formats/data-directory.md.
const stateFile = "replica-state"

const stateHeader = "1\nstamp %d\nreplica %d\nstopped %t\n"

// diskState is what one run of the broker tells the next about its logs.
type diskState struct {
	epoch   uint64 // the disk epoch, which grows with every write; the controller records it
	replica uint64
	stopped bool // the logs were closed, and are all on disk
	logs    map[PartitionID]logState
}

type logState struct {
	risk     election.LossRisk
	end      int64 // 0 unless stopped
	disputed bool
}

// encode avoids fmt for the entries: after a crash, every partition on a loglet has one at every checkpoint.
func (s diskState) encode() []byte {
	const usualLineBytes = 56
	b := fmt.Appendf(make([]byte, 0, (len(s.logs)+2)*usualLineBytes), stateHeader, s.epoch, s.replica, s.stopped)
	keys := slices.AppendSeq(make([]PartitionID, 0, len(s.logs)), maps.Keys(s.logs))
	slices.SortFunc(keys, PartitionID.compare)
	for _, key := range keys {
		if l := s.logs[key]; l != (logState{}) {
			b = append(hex.AppendEncode(b, key.TopicID[:]), ' ')
			for _, n := range []int64{int64(key.Partition), int64(l.risk), l.end} {
				b = append(strconv.AppendInt(b, n, 10), ' ')
			}
			b = append(strconv.AppendBool(b, l.disputed), '\n')
		}
	}
	return fmt.Appendf(b, "crc %08x\n", crc32.Checksum(b, castagnoli))
}

func decodeDiskState(b []byte) (diskState, error) {
	body, ok := withoutChecksum(b)
	if !ok {
		return diskState{}, errors.New("its checksum is missing or does not match")
	}
	s, r := diskState{logs: map[PartitionID]logState{}}, bytes.NewReader(body)
	if _, err := fmt.Fscanf(r, stateHeader, &s.epoch, &s.replica, &s.stopped); err != nil {
		return diskState{}, fmt.Errorf("header: %w", err)
	}
	for r.Len() > 0 {
		var (
			id        []byte
			partition int32
			l         logState
		)
		if _, err := fmt.Fscanf(r, "%x %d %d %d %t\n", &id, &partition, &l.risk, &l.end, &l.disputed); err != nil || len(id) != len(metadata.UUID{}) {
			return diskState{}, fmt.Errorf("entry %d is malformed", len(s.logs)+1)
		}
		s.logs[PartitionID{metadata.UUID(id), partition}] = l
	}
	return s, nil
}

// StoppedCleanly reports whether a stopped broker is known to have closed all its logs.
func StoppedCleanly(fsys disk.FS, dataDir string) bool { return lastDiskState(fsys, dataDir).stopped }

// lastDiskState returns what a stopped broker has recorded, which is nothing if the file cannot be read.
func lastDiskState(fsys disk.FS, dataDir string) diskState {
	content, err := disk.ReadFile(fsys, filepath.Join(dataDir, stateFile))
	if err != nil {
		return diskState{}
	}
	state, err := decodeDiskState(content)
	if err != nil {
		return diskState{}
	}
	return state
}
