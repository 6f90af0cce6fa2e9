package log

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/core/storage/log/inspect"
)

// TestDumpCommitLog prints a commit log left by a crash, whose frames are still needed, and then one with a corrupt
// committed frame and a corrupt checkpoint.
func TestDumpCommitLog(t *testing.T) {
	fsys := disktest.New()
	w := openCommitted(t, fsys, 2, nil)
	for range 3 {
		for _, l := range w.logs {
			mustAppend(t, l, 0, batchOf(2, "r", 1))
			mustSync(t, l)
		}
	}
	if err := w.c.SavePoints(); err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if err := inspect.CommitLog(fsys, &out, "/data/wal", inspect.Options{Verify: true}); err != nil {
		t.Fatalf("%v\n%s", err, out.String())
	}
	for want, n := range map[string]int{"type: batches": 6, "needed: true": 12, "type: padding": 6, "isvalid: true": 6, "durableOffset: ": 2, "Dumping /data/wal/0000.ring": 1} {
		if got := strings.Count(out.String(), want); got != n {
			t.Errorf("%q appears %d times, want %d:\n%s", want, got, n, out.String())
		}
	}
	out.Reset()
	if err := inspect.CommitLog(fsys, &out, "/data/wal", inspect.Options{JSON: true}); err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(out.String()) {
		var o struct{ Kind, File string }
		if err := json.Unmarshal([]byte(line), &o); err != nil || o.Kind == "" || !strings.HasPrefix(o.File, "/data/wal/") {
			t.Errorf("%s: %+v, %v", line, o, err)
		}
	}
	flipByte(t, fsys, "/data/wal/0000.ring", 4096+70)
	err := inspect.CommitLog(fsys, &out, "/data/wal", inspect.Options{Verify: true})
	if err == nil || !strings.Contains(err.Error(), "/data/wal/0000.ring is damaged at byte 4096") {
		t.Errorf("a damaged frame: %v", err)
	}
	flipByte(t, fsys, "/data/wal/checkpoint", 20)
	err = inspect.CommitLog(fsys, &out, "/data/wal", inspect.Options{Verify: true})
	if err == nil || !strings.Contains(err.Error(), "/data/wal/checkpoint is damaged") {
		t.Errorf("a damaged checkpoint: %v", err)
	}
}

// TestDumpAsJSON expects one object per line, with all the information of the text format.
func TestDumpAsJSON(t *testing.T) {
	_, files, _ := damagedLog(t)
	fsys := disktest.New()
	for name, b := range files {
		putFile(t, fsys, "/t/"+name, b)
	}
	var out strings.Builder
	if err := inspect.Partition(fsys, &out, "/t", inspect.Options{Verify: true, Records: true, Indexes: true, JSON: true}); err != nil {
		t.Fatal(err)
	}
	kinds := map[string]int{}
	for line := range strings.Lines(out.String()) {
		var o struct{ Kind, File string }
		if err := json.Unmarshal([]byte(line), &o); err != nil || !strings.HasPrefix(o.File, "/t/") {
			t.Errorf("%s: %v", line, err)
		}
		kinds[o.Kind]++
	}
	for _, kind := range []string{"topicId", "logCheckpoint", "cleanShutdown", "leaderEpoch", "batch", "record", "producer", "indexEntry", "timeIndexEntry"} {
		if kinds[kind] == 0 {
			t.Errorf("no %s among %v", kind, kinds)
		}
	}
	if kinds["batch"] != 30 || kinds["record"] != 54 || kinds["problem"] != 0 {
		t.Errorf("got %v", kinds)
	}
}
