package quarantine

import (
	"log/slog"
	"os"
	"syscall"
	"testing"

	"github.com/quorate/quorate/core/storage/disk"
)

type noNewFiles struct{ disk.FS }

func (f noNewFiles) OpenFile(name string, flag int) (disk.File, error) {
	if flag&os.O_CREATE != 0 {
		return nil, syscall.ENOSPC
	}
	return f.FS.OpenFile(name, flag)
}

func TestASpareOfAFullDiskIsAnOrdinaryEntryAfterARestart(t *testing.T) {
	fsys, dir, logger := disk.OS{}, t.TempDir(), slog.New(slog.DiscardHandler)
	if err := fsys.MkdirAll(dir + "/t-0"); err != nil {
		t.Fatal(err)
	}
	s := New(noNewFiles{fsys}, dir, logger)
	if err := s.KeepSpare(Origin{Topic: "t"}, 1, 0); err != nil || len(s.Spares()) != 1 {
		t.Fatalf("got the spares %v, %v; want one", s.Spares(), err)
	}
	s = New(fsys, dir, logger)
	if err := s.LoadSpares(); err != nil || len(s.Spares()) != 0 {
		t.Errorf("got the spares %v, %v; want none", s.Spares(), err)
	}
	if entries, err := s.List(); err != nil || len(entries) != 1 {
		t.Errorf("got the entries %v, %v; want one", entries, err)
	}
}
