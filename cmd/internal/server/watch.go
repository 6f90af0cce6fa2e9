package server

import (
	"context"
	"os"
	"time"
)

// watchInterval is the time between looks at a watched file. Polling also sees a symbolic link being swapped, which
// is how Kubernetes updates a ConfigMap.
const watchInterval = time.Second

// fileWatch reports changes to a file.
type fileWatch struct {
	path string
	// reported is the file as it was at the start or the last report; nil if it was missing.
	reported os.FileInfo
	// changed has capacity 1.
	changed chan struct{}
}

// newFileWatch notes the file's state. Call it before reading the file, so that no change is missed.
func newFileWatch(path string) *fileWatch {
	w := &fileWatch{path: path, changed: make(chan struct{}, 1)}
	w.reported = w.look()
	return w
}

// run watches until ctx ends. It reports a change once the file has stayed the same for an interval, so that a file
// is not read while it is being written.
func (w *fileWatch) run(ctx context.Context) {
	tick := time.NewTicker(watchInterval)
	defer tick.Stop()
	for last := w.reported; ; {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		now := w.look()
		if sameVersion(now, last) && !sameVersion(now, w.reported) {
			w.reported = now
			select {
			case w.changed <- struct{}{}:
			default: // a reload is already pending
			}
		}
		last = now
	}
}

func (w *fileWatch) look() os.FileInfo {
	info, err := os.Stat(w.path)
	if err != nil {
		return nil // the reload reports why
	}
	return info
}

func sameVersion(a, b os.FileInfo) bool {
	if a == nil || b == nil {
		return a == nil && b == nil
	}
	return os.SameFile(a, b) && a.Size() == b.Size() && a.ModTime().Equal(b.ModTime())
}
