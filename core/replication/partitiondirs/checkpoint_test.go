package partitiondirs

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/core/storage/log/inspect"
)

func TestCheckpointRoundTrip(t *testing.T) {
	dir := t.TempDir()
	one, two := metadata.UUID{1}, metadata.UUID{15: 2}
	want := HighWatermarks{{"orders", 0, one}: 17, {"orders", 11, one}: 0, {"with-dashes.and_more", 2, two}: 1 << 40}
	if err := writeCheckpoint(disk.OS{}, dir, want); err != nil {
		t.Fatal(err)
	}
	got, err := ReadCheckpoint(disk.OS{}, dir)
	if err != nil || !maps.Equal(got, want) {
		t.Errorf("read %v, %v; want %v", got, err, want)
	}
	data, err := os.ReadFile(filepath.Join(dir, checkpointFile))
	if text := "2\n3\norders 0 17 01000000000000000000000000000000\norders 11 0 01000000000000000000000000000000\n" +
		"with-dashes.and_more 2 1099511627776 00000000000000000000000000000002\ncrc dc859284\n"; err != nil || string(data) != text {
		t.Errorf("file is %q, %v; want %q", data, err, text)
	}
}

// A power cut at any call leaves the old marks or the new ones, and the new ones once
// writing them has returned.
func TestCheckpointSurvivesPowerCuts(t *testing.T) {
	before, after := HighWatermarks{{"orders", 0, metadata.UUID{1}}: 17}, HighWatermarks{{"orders", 0, metadata.UUID{1}}: 18}
	for budget, done := 0, false; !done; budget++ {
		for seed := range uint64(20) {
			fsys := disktest.New()
			if err := errors.Join(fsys.MkdirAll("/data"), writeCheckpoint(fsys, "/data", before)); err != nil {
				t.Fatal(err)
			}
			fsys.Budget = budget
			err := writeCheckpoint(fsys, "/data", after)
			done = err == nil
			if err != nil && !errors.Is(err, disktest.ErrPower) {
				t.Fatal(err)
			}
			fsys.Crash(rand.New(rand.NewPCG(seed, 6)))
			fsys.Budget = -1
			got, err := ReadCheckpoint(fsys, "/data")
			if err != nil || !maps.Equal(got, after) && (done || !maps.Equal(got, before)) {
				t.Fatalf("cut at call %d, seed %d: %v, %v", budget, seed, got, err)
			}
		}
	}
}

func TestDumpHighWatermarks(t *testing.T) {
	dir := t.TempDir()
	dump := func(opts inspect.Options) (string, error) {
		var out strings.Builder
		err := DumpHighWatermarks(&out, dir, opts)
		return strings.ReplaceAll(out.String(), dir, "data"), err
	}
	if text, err := dump(inspect.Options{Verify: true}); text != "" || err != nil {
		t.Errorf("without a file: %q, %v", text, err)
	}
	marks := HighWatermarks{{"orders", 1, metadata.UUID{1}}: 17, {"orders", 0, metadata.UUID{1}}: 4}
	if err := writeCheckpoint(disk.OS{}, dir, marks); err != nil {
		t.Fatal(err)
	}
	const id = "AQAAAAAAAAAAAAAAAAAAAA"
	for _, tt := range []struct {
		opts inspect.Options
		want string
	}{
		{inspect.Options{Verify: true}, "Dumping data/replication-offset-checkpoint\n" +
			"topic: orders partition: 0 highWatermark: 4 topicId: " + id + "\ntopic: orders partition: 1 highWatermark: 17 topicId: " + id + "\n"},
		{inspect.Options{JSON: true}, `{"file":"data/replication-offset-checkpoint","highWatermark":4,"kind":"highWatermark","partition":0,"topic":"orders","topicId":"` + id + "\"}\n" +
			`{"file":"data/replication-offset-checkpoint","highWatermark":17,"kind":"highWatermark","partition":1,"topic":"orders","topicId":"` + id + "\"}\n"},
	} {
		if got, err := dump(tt.opts); got != tt.want || err != nil {
			t.Errorf("got %s(%v), want %s", got, err, tt.want)
		}
	}
	path := filepath.Join(dir, checkpointFile)
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	b[5] ^= 1
	if err := os.WriteFile(path, b, 0o600); err != nil {
		t.Fatal(err)
	}
	if text, err := dump(inspect.Options{}); err != nil || !strings.Contains(text, "PROBLEM: damaged file data/replication-offset-checkpoint") {
		t.Errorf("damaged: %s(%v)", text, err)
	}
	if text, err := dump(inspect.Options{Verify: true}); err == nil {
		t.Errorf("Verify accepted a damaged file: %s", text)
	}
}

// summed adds the line with the checksum.
func summed(text string) string {
	return fmt.Sprintf("%scrc %08x\n", text, crc32.Checksum([]byte(text), castagnoli))
}

func TestDecodeCheckpoint(t *testing.T) {
	const id = "01000000000000000000000000000000"
	tests := []struct {
		name, text, wantErr string
	}{
		{name: "no entries", text: summed("2\n0\n")},
		{name: "empty", wantErr: "version is missing"},
		{name: "newer version", text: summed("3\n0\n"), wantErr: "version is 3"},
		{name: "without its checksum", text: "2\n0\n", wantErr: "checksum is missing"},
		{name: "Kafka format", text: "0\n1\norders 0 1\n", wantErr: "checksum is missing"},
		{name: "without an id", text: summed("2\n1\norders 0 1\n"), wantErr: "not a topic"},
		{name: "with an invalid id", text: summed("2\n1\norders 0 1 x\n"), wantErr: "not a topic id"},
		{name: "without a count", text: summed("2\n"), wantErr: "number of entries is missing"},
		{name: "cut short", text: summed("2\n2\norders 0 1 " + id + "\n"), wantErr: "1 entries instead of 2"},
		{name: "with an invalid offset", text: summed("2\n1\norders 0 x " + id + "\n"), wantErr: "not a topic"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			_, err := decodeCheckpoint([]byte(tt.text))
			if (err == nil) != (tt.wantErr == "") || err != nil && !strings.Contains(err.Error(), tt.wantErr) {
				t.Errorf("error is %v, want %q", err, tt.wantErr)
			}
		})
	}
}

// A damaged checkpoint must not decode: a high watermark that is too high exposes uncommitted records.
func TestDamagedCheckpointIsRefused(t *testing.T) {
	whole := encodeCheckpoint(HighWatermarks{{"orders", 0, metadata.UUID{1}}: 17, {"orders", 1, metadata.UUID{1}}: 4})
	for at := range whole {
		for bit := range 8 {
			b := bytes.Clone(whole)
			b[at] ^= 1 << bit
			if marks, err := decodeCheckpoint(b); err == nil {
				t.Errorf("bit %d of byte %d flipped: got %v, want an error", bit, at, marks)
			}
		}
		if marks, err := decodeCheckpoint(whole[:at]); err == nil {
			t.Errorf("truncated to %d bytes: got %v, want an error", at, marks)
		}
	}
}

// FuzzDecodeCheckpoint repairs the input's checksum so that the fuzzer reaches the parser.
func FuzzDecodeCheckpoint(f *testing.F) {
	f.Add(string(encodeCheckpoint(HighWatermarks{{"orders", 0, metadata.UUID{1}}: 17, {"payments", 11, metadata.UUID{2}}: 1 << 40})))
	f.Fuzz(func(t *testing.T, text string) {
		if at := strings.LastIndex(text, "crc "); at >= 0 {
			text = summed(text[:at])
		}
		marks, err := decodeCheckpoint([]byte(text))
		if err != nil {
			return
		}
		again, err := decodeCheckpoint(encodeCheckpoint(marks))
		if err != nil || !maps.Equal(marks, again) {
			t.Errorf("%v became %v, %v", marks, again, err)
		}
	})
}
