package plugindevserver

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/fsnotify/fsnotify"
)

// quiet is the time without changes after which a save is reported: editors write several files,
// and a checkout writes hundreds.
const quiet = 150 * time.Millisecond

// saves watches directories. Watching a directory twice is harmless, and removed directories are dropped automatically.
type saves struct {
	watcher *fsnotify.Watcher
	saved   chan struct{} // signals a save; capacity 1
}

func newSaves() (*saves, error) {
	w, err := fsnotify.NewWatcher()
	if err != nil {
		return nil, err
	}
	return &saves{watcher: w, saved: make(chan struct{}, 1)}, nil
}

// watch adds directories and drops those that are no longer listed.
func (s *saves) watch(dirs []string) error {
	for _, dir := range s.watcher.WatchList() {
		if !slices.Contains(dirs, dir) {
			_ = s.watcher.Remove(dir) // it may be gone already
		}
	}
	for _, dir := range dirs {
		if err := s.watcher.Add(dir); err != nil {
			return err
		}
	}
	return nil
}

// run reports saves until ctx ends or the watcher fails.
func (s *saves) run(ctx context.Context) error {
	defer func() { _ = s.watcher.Close() }() // the watcher is no longer needed
	var settled <-chan time.Time
	for {
		select {
		case e, ok := <-s.watcher.Events:
			if !ok {
				return ctx.Err()
			}
			if matters(e) {
				settled = time.After(quiet)
			}
		case err := <-s.watcher.Errors:
			return err
		case <-settled:
			settled = nil
			select {
			case s.saved <- struct{}{}:
			default:
			}
		case <-ctx.Done():
			return nil
		}
	}
}

// matters reports whether a change may affect the source. Editors' temporary files and tests do
// not.
func matters(e fsnotify.Event) bool {
	name := filepath.Base(e.Name)
	switch {
	case e.Op == fsnotify.Chmod:
		return false
	case strings.HasPrefix(name, "."), strings.HasPrefix(name, "#"), strings.HasSuffix(name, "~"), strings.HasSuffix(name, "_test.go"):
		return false
	}
	return true
}
