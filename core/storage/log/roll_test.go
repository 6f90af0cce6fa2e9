package log

import (
	"bytes"
	"fmt"
	"math"
	"path/filepath"
	"testing"
	"time"

	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/protocol/record"
)

// A full index also rolls the segment.
func TestRollByIndexSize(t *testing.T) {
	cfg := smallConfig()
	cfg.SegmentBytes, cfg.IndexIntervalBytes, cfg.SegmentIndexBytes = 1<<20, 1, 3*logfile.OffsetEntrySize
	l := open(t, t.TempDir(), cfg)
	for range 20 {
		mustAppend(t, l, 0, batchOf(1, "r", 1))
	}
	for i, s := range l.pub.view.Load().segments {
		if n := s.offsets.count(); n > 3 {
			t.Errorf("segment %d has %d index entries, 3 are allowed", i, n)
		}
	}
	if n := len(l.pub.view.Load().segments); n != 5 { // the first batch of a segment has no entry
		t.Errorf("%d segments, want 5", n)
	}
}

// With jitter, logs created together roll at different times, but never later than without it.
func TestRollJitter(t *testing.T) {
	now := time.UnixMilli(1_000_000)
	cfg := smallConfig()
	cfg.SegmentBytes, cfg.SegmentAge, cfg.SegmentJitter = 1<<20, 100*time.Minute, 50*time.Minute
	dir := t.TempDir()
	var logs []*Log
	for i := range 20 {
		l := open(t, filepath.Join(dir, fmt.Sprintf("t-%d", i)), cfg, WithClock(func() time.Time { return now }))
		mustAppend(t, l, 0, batchOf(1, "r", 1_000_000))
		logs = append(logs, l)
	}
	rolled := func() (n int) {
		for _, l := range logs {
			mustAppend(t, l, 0, batchOf(1, "r", now.UnixMilli()))
			if len(l.pub.view.Load().segments) > 1 {
				n++
			}
		}
		return n
	}
	for _, step := range []struct {
		after    time.Duration
		min, max int
	}{{49 * time.Minute, 0, 0}, {75 * time.Minute, 3, 17}, {101 * time.Minute, 20, 20}} {
		now = time.UnixMilli(1_000_000).Add(step.after)
		if n := rolled(); n < step.min || n > step.max {
			t.Errorf("after %v: %d of 20 logs have rolled, want %d to %d", step.after, n, step.min, step.max)
		}
	}
}

// Imported history is split by record timestamp, so it expires as if it had been written in real time. This holds on
// the leader, on a follower that copies many batches at once, and after a clean or unclean restart.
func TestRollByRecordTime(t *testing.T) {
	const day = 24 * time.Hour
	now := time.UnixMilli(1_700_000_000_000)
	cfg := smallConfig()
	cfg.SegmentBytes, cfg.SegmentAge = 1<<20, day
	var history [][]byte
	for i := range 20 {
		history = append(history, batchOf(1, "r", now.Add(time.Duration(i-20)*day).UnixMilli()))
	}
	asLeader := func(t *testing.T, l *Log, batches [][]byte) {
		for _, b := range batches {
			mustAppend(t, l, 0, bytes.Clone(b))
		}
	}
	reopen := func(t *testing.T, l *Log) *Log { return open(t, l.dir.path, cfg, WithClock(l.dir.now)) }
	for name, load := range map[string]func(t *testing.T, l *Log) *Log{
		"leader": func(t *testing.T, l *Log) *Log { asLeader(t, l, history); return l },
		"follower": func(t *testing.T, l *Log) *Log {
			whole := cfg
			whole.SegmentAge = 0
			leader := open(t, t.TempDir(), whole)
			asLeader(t, leader, history)
			all, err := leader.Read(0, leader.End(), 1<<20, true)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := copyInto(l, all); err != nil {
				t.Fatal(err)
			}
			return l
		},
		"clean restart": func(t *testing.T, l *Log) *Log {
			asLeader(t, l, history[:3])
			if err := l.Close(); err != nil {
				t.Fatal(err)
			}
			l = reopen(t, l)
			asLeader(t, l, history[3:])
			return l
		},
		"crash": func(t *testing.T, l *Log) *Log {
			asLeader(t, l, history[:3])
			mustSync(t, l)
			l = reopen(t, l)
			asLeader(t, l, history[3:])
			return l
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := load(t, open(t, t.TempDir(), cfg, WithClock(func() time.Time { return now.Add(time.Minute) })))
			// Records exactly one day apart share a segment; only a larger gap rolls it.
			if n := len(l.pub.view.Load().segments); n != 10 {
				t.Errorf("%d segments, want 10", n)
			}
			if _, err := l.Retain(t.Context(), RetentionPolicy{MaxAge: 7 * day, MaxBytes: -1, UpTo: l.End()}); err != nil {
				t.Fatal(err)
			}
			if l.Start() != 14 {
				t.Errorf("the log starts at %d after retention, want 14", l.Start())
			}
		})
	}
}

// Record timestamps decide when to roll. The clock is used only if the first record has no timestamp.
func TestRollAge(t *testing.T) {
	const none, base = record.NoTimestamp, int64(1_000_000)
	hour := time.Hour.Milliseconds()
	for _, tt := range []struct {
		name   string
		age    time.Duration
		append bool // LogAppendTime
		times  []int64
		wait   time.Duration // between appends
		want   int           // segments
	}{
		{"the clock does not count", time.Hour, false, []int64{base, base, base}, 2 * time.Hour, 1},
		{"older records", time.Hour, false, []int64{base + 9*hour, base, base + 9*hour}, 0, 1},
		{"only the first record has a timestamp", time.Hour, false, []int64{base, none, none}, 2 * time.Hour, 1},
		{"records without timestamps", time.Hour, false, []int64{none, none, none, none}, 40 * time.Minute, 2},
		{"the broker's time", time.Hour, true, []int64{base, base, base, base}, 40 * time.Minute, 2},
		{"year 9999", time.Hour, false, []int64{base, 253402300799999, 253402300799999}, 0, 2},
		{"year 9999 without a limit", math.MaxInt64, false, []int64{base, 253402300799999}, 0, 1},
	} {
		t.Run(tt.name, func(t *testing.T) {
			now := time.UnixMilli(1_700_000_000_000)
			cfg := smallConfig()
			cfg.SegmentBytes, cfg.SegmentAge, cfg.LogAppendTime, cfg.SegmentJitter = 1<<20, tt.age, tt.append, 0
			l := open(t, t.TempDir(), cfg, WithClock(func() time.Time { return now }))
			for _, ts := range tt.times {
				mustAppend(t, l, 0, batchOf(1, "r", ts))
				now = now.Add(tt.wait)
			}
			if n := len(l.pub.view.Load().segments); n != tt.want {
				t.Errorf("%d segments, want %d", n, tt.want)
			}
		})
	}
}
