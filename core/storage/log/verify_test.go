package log

import (
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/core/storage/log/logfile"
)

// TestDamageIsNotServed flips a bit in each file of a cleanly closed log. The log must either rebuild its original
// state from intact data or fail with an error that names a file.
//
//test:omit race portable
func TestDamageIsNotServed(t *testing.T) {
	names, files, want := damagedLog(t)
	for _, name := range names {
		for at := 0; at < len(files[name]); at += 1 + len(files[name])/150 {
			fsys := disktest.New()
			for other, b := range files {
				b = slices.Clone(b)
				if other == name {
					b[at] ^= 1 << (at % 8)
				}
				if err := disk.WriteFile(fsys, "/t/"+other, b, true); err != nil {
					t.Fatal(err)
				}
			}
			l, err := Open("/t", smallConfig(), slog.New(slog.DiscardHandler), WithFS(fsys), WithTopicID([16]byte{1}))
			if err != nil {
				wantRefused(t, err)
				continue
			}
			served := readAgainst(t, l, want, true, slices.Equal)
			if !served && !strings.HasSuffix(name, logfile.LogSuffix) && name != logfile.EpochsFile {
				t.Errorf("byte %d of %s is damaged, and intact records were not served", at, name)
			}
			if served && strings.HasSuffix(name, logfile.LogSuffix) {
				t.Errorf("byte %d of %s is damaged, but everything was served", at, name)
			}
			for ts := range int64(3) {
				if _, _, _, _, err := l.OffsetForTime(999 + ts); err != nil {
					wantRefused(t, err)
				}
			}
			if err := l.Close(); err != nil {
				t.Errorf("byte %d of %s: close: %v", at, name, err)
			}
			if strings.HasSuffix(name, logfile.LogSuffix) {
				continue
			}
			if l, err = Open("/t", smallConfig(), slog.New(slog.DiscardHandler), WithFS(fsys), WithTopicID([16]byte{1})); err != nil {
				t.Errorf("byte %d of %s: reopen: %v", at, name, err)
				continue
			}
			for _, s := range l.pub.view.Load().segments {
				if s.size.Load() > 200 && s.offsets.count() == 0 {
					t.Errorf("byte %d of %s: segment %d has no index after it was opened again", at, name, s.base)
				}
			}
			if err := l.Close(); err != nil {
				t.Error(err)
			}
		}
	}
}

// TestDamageIsFoundWhileServing checks that any read of a corrupt batch in a sealed segment reports its location.
func TestDamageIsFoundWhileServing(t *testing.T) {
	fsys := disktest.New()
	_, files, want := damagedLog(t)
	for name, b := range files {
		if err := disk.WriteFile(fsys, "/t/"+name, b, true); err != nil {
			t.Fatal(err)
		}
	}
	at := int64(len(want[0]) + len(want[1]))
	flipByte(t, fsys, logfile.Name("/t", 0, logfile.LogSuffix), at+70)
	l := open(t, "/t", smallConfig(), WithFS(fsys), WithTopicID([16]byte{1}))
	if b, err := l.Read(0, l.End(), len(want[0]), true); err != nil || !slices.Equal(b, want[0]) {
		t.Errorf("reading before the damage: %d bytes, %v", len(b), err)
	}
	_, err := l.Span(4, l.End(), 1<<20, true)
	c, ok := errors.AsType[*CorruptError](err)
	if !ok || c.File != logfile.Name("/t", 0, logfile.LogSuffix) || c.Offset != at {
		t.Errorf("got %v, want damage at byte %d", err, at)
	}
}
