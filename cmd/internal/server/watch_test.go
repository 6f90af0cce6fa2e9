package server

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

func TestFileWatch(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "quorate.yaml")
	write := func(text string) func() error {
		return func() error { return os.WriteFile(path, []byte(text), 0o600) }
	}
	swapLink := func() error {
		other := filepath.Join(dir, "other")
		return errors.Join(os.WriteFile(other, []byte("one two three"), 0o600), os.Symlink(other, path+".new"), os.Rename(path+".new", path))
	}
	nothing := func() error { return nil }
	synctest.Test(t, func(t *testing.T) {
		if err := write("one")(); err != nil {
			t.Fatal(err)
		}
		w := newFileWatch(path)
		go w.run(t.Context())
		for _, step := range []struct {
			name     string
			do       func() error
			reported bool
		}{
			{"untouched", nothing, false},
			{"still untouched", nothing, false},
			{"half written", write("one two"), false},
			{"written", write("one two three"), false},
			{"has stayed the same", nothing, true},
			{"is reported once", nothing, false},
			{"replaced by a link", swapLink, false},
			{"the link has stayed", nothing, true},
			{"removed", func() error { return os.Remove(path) }, false},
			{"stays away", nothing, true},
			{"is missed once", nothing, false},
		} {
			if err := step.do(); err != nil {
				t.Fatal(err)
			}
			time.Sleep(watchInterval)
			synctest.Wait()
			if reported := len(w.changed) > 0; reported != step.reported {
				t.Errorf("%s: reported is %v", step.name, reported)
			} else if reported {
				<-w.changed
			}
		}
	})
}
