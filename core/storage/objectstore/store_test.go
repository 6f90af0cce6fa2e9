package objectstore_test

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/core/storage/objectstore"
	"github.com/quorate/quorate/core/storage/objectstore/objectstoretest"
)

func TestMemoryBehindAMonitor(t *testing.T) {
	objectstoretest.Run(t, objectstore.NewMonitor(new(objectstore.Memory), slog.New(slog.DiscardHandler), nil), 10)
}

func TestDir(t *testing.T) {
	dir := t.TempDir()
	objectstoretest.Run(t, objectstore.Dir(dir), 10)
	objectstoretest.Uploads(t, objectstore.Dir(dir))
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("the directory still holds %v: %v", left, err)
	}
}

func TestMissingDirDoesNotLookEmpty(t *testing.T) {
	ctx, s := t.Context(), objectstore.Dir(filepath.Join(t.TempDir(), "unmounted"))
	var listErr error
	for _, err := range s.List(ctx, "a/") {
		listErr = err
	}
	for _, err := range []error{listErr, s.Put(ctx, "a/b", strings.NewReader("x")), s.ReadAt(ctx, "a/b", make([]byte, 1), 0), s.Delete(ctx, "a/b")} {
		if err == nil || errors.Is(err, objectstore.ErrNotFound) || !strings.Contains(err.Error(), "create or mount") {
			t.Errorf("got %v", err)
		}
	}
}

func TestMonitorFollowsAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		var log strings.Builder
		m := objectstore.NewMonitor(objectstore.Dir(dir), slog.New(slog.NewTextHandler(&log, nil)), nil)
		go m.Run(t.Context())
		time.Sleep(time.Minute)
		before := m.State()
		os.Rename(dir, dir+".away")
		m.Delete(t.Context(), "a")
		synctest.Wait()
		if before.Error != "" || m.State().Error == "" {
			t.Fatalf("got %+v before the outage, and %+v during it", before, m.State())
		}
		time.Sleep(time.Hour)
		synctest.Wait()
		os.Rename(dir+".away", dir)
		time.Sleep(20 * time.Second)
		synctest.Wait()
		if after := m.State(); after.Error != "" || len(after.Marks) != 1 || !slices.Equal(after.Marks, before.Marks) || strings.Count(log.String(), "\n") != 2 {
			t.Errorf("got %+v before the outage, %+v after it, and the log:\n%s", before, after, &log)
		}
	})
}

func TestParseURL(t *testing.T) {
	for text, want := range map[string]objectstore.Location{
		"s3://b": {Bucket: "b"}, "S3://b/": {Bucket: "b"}, "s3://b/x/y/": {Bucket: "b", Prefix: "x/y/"}, "file:///mnt/a b/": {Dir: "/mnt/a b"},
	} {
		if got, err := objectstore.ParseURL(text); err != nil || got != want {
			t.Errorf("%s: got %+v, %v", text, got, err)
		}
	}
	for _, text := range []string{"b", "/mnt", "https://b", "s3://", "s3://key:hunter2@b", "s3://b?secret=hunter2", "s3://host:9000/b", "s3://b/../c", "file://mnt/a", "file:a", "file:///"} {
		if _, err := objectstore.ParseURL(text); err == nil || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: got %v", text, err)
		}
	}
}

func TestEmptyMountPointIsNoLoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, dir := t.Context(), t.TempDir()
		m := objectstore.NewMonitor(objectstore.Dir(dir), slog.New(slog.DiscardHandler), nil)
		go m.Run(ctx)
		synctest.Wait()
		os.Rename(dir, dir+".away")
		os.Mkdir(dir, 0o700)
		time.Sleep(time.Hour)
		var listErr error
		for _, err := range m.List(ctx, "a/") {
			listErr = err
		}
		for _, err := range []error{listErr, m.Put(ctx, "a/b", strings.NewReader("x")), m.ReadAt(ctx, "a/b", make([]byte, 1), 0)} {
			if err == nil || errors.Is(err, objectstore.ErrNotFound) || !strings.Contains(err.Error(), "lacks its mark") {
				t.Errorf("got %v", err)
			}
		}
	})
}
