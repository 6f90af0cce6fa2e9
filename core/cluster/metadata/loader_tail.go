package metadata

import (
	"sync"

	"github.com/quorate/quorate/consensus"
)

// The bounds of a Tail. An observer that falls further behind reads a snapshot.
const (
	maxTailEntries = 4096
	maxTailBytes   = 4 << 20
)

// Tail holds the entries that a Loader applied last, for observers. It is ahead of the Loader's
// publishers, so that an observer does not wait for this broker's disk. It is safe for concurrent
// use.
type Tail struct {
	mu      sync.Mutex
	entries []consensus.Entry // dense; the last one is image's
	bytes   int
	image   *Image
	newer   chan struct{}
}

func newTail(img *Image) *Tail { return &Tail{image: img, newer: make(chan struct{})} }

// Tail returns the loader's newest entries.
func (l *Loader) Tail() *Tail { return l.tail }

// advance adds the entries that led to img. No entries mean that img came from a snapshot.
func (t *Tail) advance(img *Image, entries []consensus.Entry) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(entries) == 0 {
		t.entries, t.bytes = nil, 0
	}
	for _, e := range entries {
		t.entries, t.bytes = append(t.entries, e), t.bytes+len(e.Data)
		for len(t.entries) > maxTailEntries || t.bytes > maxTailBytes {
			t.bytes -= len(t.entries[0].Data)
			t.entries[0] = consensus.Entry{}
			t.entries = t.entries[1:]
		}
	}
	t.image = img
	close(t.newer)
	t.newer = make(chan struct{})
}

// Image returns the image at the end of the tail, and a channel that is closed when there is a
// newer one.
func (t *Tail) Image() (*Image, <-chan struct{}) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.image, t.newer
}

// After returns the entries that follow index: at least one if there are any, and otherwise up to
// maxBytes of data, which must not be changed. ok is false if the tail no longer reaches back to
// index.
func (t *Tail) After(index uint64, maxBytes int) (entries []consensus.Entry, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if index >= t.image.Index {
		return nil, true
	}
	missing := t.image.Index - index
	if missing > uint64(len(t.entries)) {
		return nil, false
	}
	for _, e := range t.entries[len(t.entries)-int(missing):] {
		if maxBytes -= len(e.Data); maxBytes < 0 && len(entries) > 0 {
			break
		}
		entries = append(entries, e)
	}
	return entries, true
}
