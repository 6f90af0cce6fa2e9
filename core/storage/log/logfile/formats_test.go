package logfile

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/disk/disktest"
)

// holding returns a file system with one file in /log.
func holding(t *testing.T, name string, content []byte) disk.FS {
	t.Helper()
	fsys := disktest.New()
	if err := disk.WriteFile(fsys, "/log/"+name, content, false); err != nil {
		t.Fatal(err)
	}
	return fsys
}

func TestCheckpointFormat(t *testing.T) {
	for text, want := range map[string]Checkpoint{
		"start 0\nrecovery-point 0\n":          {},
		"start 1\nrecovery-point 2\nclean 3\n": {Start: 1, RecoveryPoint: 2, Gaps: true, Clean: 3},
	} {
		file := fmt.Sprintf("1\n%scrc %08x\n", text, checksum([]byte("1\n"+text)))
		if got := string(want.Encode()); got != file {
			t.Errorf("encoded as %q, want %q", got, file)
		}
		if got, err := ReadCheckpoint(holding(t, CheckpointFile, []byte(file)), "/log"); got != want || err != nil {
			t.Errorf("%q: %+v, %v", file, got, err)
		}
	}
}

func TestDamagedAndNewerCheckpointsAreDistinguished(t *testing.T) {
	files := [][]byte{
		[]byte("0\nstart 0\nrecovery-point 0\n"),
		Checkpoint{Start: -1}.Encode(),
		Checkpoint{RecoveryPoint: -1}.Encode(),
		Checkpoint{Gaps: true, Clean: -1}.Encode(),
	}
	good := Checkpoint{Start: 1, Gaps: true}.Encode()
	for i := range good {
		flipped := slices.Clone(good)
		flipped[i] ^= 2
		files = append(files, good[:i], flipped)
	}
	for _, file := range files {
		if _, err := ReadCheckpoint(holding(t, CheckpointFile, file), "/log"); !errors.Is(err, disk.ErrDamaged) {
			t.Errorf("%q: got %v, want disk.ErrDamaged", file, err)
		}
	}
	newer := fmt.Appendf(nil, "2\ncrc %08x\n", checksum([]byte("2\n")))
	_, err := ReadCheckpoint(holding(t, CheckpointFile, newer), "/log")
	if _, ok := errors.AsType[*disk.VersionError](err); !ok {
		t.Errorf("a newer version: %v", err)
	}
}

func TestOnlyAWholeCleanMarkerCounts(t *testing.T) {
	want := CleanMarker{End: 3, ActiveBase: 2, ActiveSize: 70}
	file := want.Encode()
	for n := range len(file) + 1 {
		if got, ok := ReadCleanMarker(holding(t, CleanFile, file[:n]), "/log"); ok != (n == len(file)) || ok && got != want {
			t.Errorf("%q: %+v, %v", file[:n], got, ok)
		}
	}
}

func TestEpochsFile(t *testing.T) {
	for file, want := range map[string][]EpochStart{"0\n0\n": nil, "0\n3\n0 0\n1 0\n4 9\n": {{0, 0}, {1, 0}, {4, 9}}} {
		got, err := ReadEpochs(holding(t, EpochsFile, []byte(file)), "/log")
		if err != nil || !slices.Equal(got, want) || string(EncodeEpochs(want)) != file {
			t.Errorf("%q: read %v, %v; encoded %q", file, got, err, EncodeEpochs(want))
		}
	}
	for file, want := range map[string]string{
		"":                 "version or count",
		"1\n0\n":           "version or count",
		"0\n2\n0 0\n":      "version or count",
		"0\n1\nx\n":        "line 3",
		"0\n1\n-1 0\n":     "line 3",
		"0\n1\n0 -1\n":     "line 3",
		"0\n2\n1 0\n1 5\n": "line 4",
		"0\n2\n1 5\n2 4\n": "line 4",
	} {
		_, err := ReadEpochs(holding(t, EpochsFile, []byte(file)), "/log")
		if !errors.Is(err, disk.ErrDamaged) || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", file, err, want)
		}
	}
}

func TestTopicIDFile(t *testing.T) {
	want := [16]byte{1, 15: 255}
	file := EncodeTopicID(want)
	if got, ok, err := ReadTopicID(holding(t, MetadataFile, file), "/log"); got != want || !ok || err != nil {
		t.Errorf("got %v, %v, %v", got, ok, err)
	}
	for n := range file {
		// Truncating the log cannot repair this file, so the error must not suggest it.
		_, _, err := ReadTopicID(holding(t, MetadataFile, file[:n]), "/log")
		if !errors.Is(err, disk.ErrDamaged) || strings.Contains(err.Error(), "--unsafe-truncate") {
			t.Errorf("%q: %v", file[:n], err)
		}
	}
}

func TestParseName(t *testing.T) {
	for _, want := range []int64{0, 1<<63 - 1} {
		if got, ok := ParseName(Name("", want, LogSuffix), LogSuffix); got != want || !ok {
			t.Errorf("offset %d: got %d, %v", want, got, ok)
		}
	}
	for _, name := range []string{"0.log", Name("", -1, LogSuffix), Name("", 0, IndexSuffix), "99999999999999999999.log"} {
		if _, ok := ParseName(name, LogSuffix); ok {
			t.Errorf("%s counts as a segment", name)
		}
	}
}

func TestDecodeIndexEntry(t *testing.T) {
	b := []byte{3: 1, 7: 2, 11: 3}
	for width, want := range map[int]IndexEntry{OffsetEntrySize: {Relative: 1, Position: 2}, TimeEntrySize: {Timestamp: 1<<32 + 2, Relative: 3}} {
		if got := DecodeIndexEntry(b, width); got != want {
			t.Errorf("width %d: got %+v, want %+v", width, got, want)
		}
	}
}
