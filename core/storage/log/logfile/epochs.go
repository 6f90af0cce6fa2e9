package logfile

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/quorate/quorate/core/storage/disk"
)

// EpochStart is the offset at which a leader epoch starts.
type EpochStart struct {
	Epoch int32
	Start int64
}

// EncodeEpochs returns Kafka's leader-epoch-checkpoint: the version, the count and one line per epoch.
func EncodeEpochs(epochs []EpochStart) []byte {
	b := fmt.Appendf(nil, "0\n%d\n", len(epochs))
	for _, e := range epochs {
		b = fmt.Appendf(b, "%d %d\n", e.Epoch, e.Start)
	}
	return b
}

// DecodeEpochs is the inverse of EncodeEpochs.
func DecodeEpochs(b []byte) ([]EpochStart, error) {
	lines := strings.Split(strings.TrimSuffix(string(b), "\n"), "\n")
	if len(lines) < 2 || lines[0] != "0" || lines[1] != strconv.Itoa(len(lines)-2) {
		return nil, errors.New("version or count is wrong")
	}
	epochs := make([]EpochStart, 0, len(lines)-2)
	for i, line := range lines[2:] {
		var e EpochStart
		if _, err := fmt.Sscanf(line, "%d %d", &e.Epoch, &e.Start); err != nil {
			return nil, fmt.Errorf("line %d: %w", i+3, err)
		}
		if e.Epoch < 0 || e.Start < 0 || i > 0 && (e.Epoch <= epochs[i-1].Epoch || e.Start < epochs[i-1].Start) {
			return nil, fmt.Errorf("line %d: epochs and offsets must increase", i+3)
		}
		epochs = append(epochs, e)
	}
	return epochs, nil
}

// ReadEpochs reads leader-epoch-checkpoint. A missing file means no epochs.
func ReadEpochs(fsys disk.FS, dir string) ([]EpochStart, error) {
	name := filepath.Join(dir, EpochsFile)
	b, err := disk.ReadFile(fsys, name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	epochs, err := DecodeEpochs(b)
	if err != nil {
		return nil, &CorruptError{File: name, Reason: err.Error()}
	}
	return epochs, nil
}
