package snapshotfile

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/ops/snapshotformat"
	"github.com/quorate/quorate/test/must"
)

// readers has every way to read a file.
var readers = map[string]func(file string) error{
	"Read":        func(file string) error { _, err := Read(file); return err },
	"ReadArchive": func(file string) error { _, _, err := ReadArchive(file); return err },
	"ReadExport":  func(file string) error { _, _, err := ReadExport(file, ""); return err },
	"InspectFile": func(file string) error { _, err := InspectFile(file); return err },
}

func emptyArchive(t *testing.T) []byte {
	t.Helper()
	var b bytes.Buffer
	must.NoError(t, snapshotformat.Write(&b, snapshotformat.Header{Format: metadata.SnapshotFormat}, metadata.Empty().WriteSnapshot))
	return b.Bytes()
}

func TestHugeFiles(t *testing.T) {
	for name, tt := range map[string]struct {
		beginning string
		size      int64
		want      string
	}{
		"zeros":                       {"", 8 << 30, "damaged"},
		"another format":              {"\x1f\x8b", maxFileBytes, "damaged"},
		"an archive above the limit":  {snapshotformat.Magic, maxFileBytes + 1, "larger than 1 GiB"},
		"an export above the limit":   {"QUOMETA\x02", 8 << 30, "larger than 1 GiB"},
		"an archive with a long tail": {string(emptyArchive(t)), maxFileBytes, "trailing data"},
	} {
		file := filepath.Join(t.TempDir(), "sparse")
		must.NoError(t, os.WriteFile(file, []byte(tt.beginning), 0o600), os.Truncate(file, tt.size))
		for reader, read := range readers {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			err := read(file)
			runtime.ReadMemStats(&after)
			if err == nil || !strings.Contains(err.Error(), tt.want) || !strings.Contains(err.Error(), file) {
				t.Errorf("%s, %s: got %v, want the file's name and %q", name, reader, err, tt.want)
			}
			if used := after.TotalAlloc - before.TotalAlloc; used > 4<<20 {
				t.Errorf("%s, %s: allocated %d bytes", name, reader, used)
			}
		}
	}
}

// The pipe stays open, so a reader that wants more than the beginning would hang.
func TestWrongStreamIsRefusedAtItsBeginning(t *testing.T) {
	defer func(stdin *os.File) { os.Stdin = stdin }(os.Stdin)
	for reader, read := range readers {
		r, w, err := os.Pipe()
		must.NoError(t, err)
		_, err = w.Write(make([]byte, 100))
		must.NoError(t, err)
		os.Stdin = r
		if read("-") == nil {
			t.Errorf("%s accepted zeros", reader)
		}
		must.NoError(t, w.Close(), r.Close())
	}
}

func TestLimitOfAStream(t *testing.T) {
	for size, want := range map[int]error{10: nil, 11: errTooLarge} {
		if _, err := io.ReadAll(&limitedReader{from: bytes.NewReader(make([]byte, size)), left: 10}); !errors.Is(err, want) {
			t.Errorf("%d bytes: got %v, want %v", size, err, want)
		}
	}
}

func TestLimitHasRoomForAMillionPartitions(t *testing.T) {
	replicas := []int32{1, 2, 3}
	size := metadata.EncodedSize(metadata.PartitionRecord{Partition: 999, Replicas: replicas, ISR: replicas, Leader: 1, LeaderEpoch: 1e6})
	if 1e6*size > maxFileBytes/10 {
		t.Errorf("a partition takes %d bytes", size)
	}
}

func TestIntactArchive(t *testing.T) {
	file := filepath.Join(t.TempDir(), "metadata.qa")
	must.NoError(t, os.WriteFile(file, emptyArchive(t), 0o600))
	for reader, read := range readers {
		if err := read(file); err != nil {
			t.Errorf("%s: %v", reader, err)
		}
	}
}
