// Package asyncstderr keeps a log from holding up the program that writes it. The reader
// of a daemon's stderr may stop reading or go away: a terminal may be paused, and a log collector
// may hang or restart. A plain write then blocks, and so does every goroutine that logs.
//
// A [Writer] accepts lines without blocking and writes them from its own goroutine. Lines that do not fit are dropped
// and counted. When the reader resumes, a single line in their place reports how many are missing.
package asyncstderr

import (
	"bytes"
	"errors"
	"io"
	"sync"
	"syscall"
	"time"
)

const (
	// MaxBytes bounds the queued lines. A broker with thousands of partitions logs about a megabyte within its first
	// second.
	MaxBytes = 4 << 20
	// chunkBytes is the approximate size of one write, so that Flush can see progress.
	chunkBytes = 32 << 10
	// stalled is how long a write may block before Flush gives up.
	stalled = time.Second
	// retryPause is the time between two attempts to write to a full non-blocking pipe.
	retryPause = 50 * time.Millisecond
)

// Writer is an io.Writer that never blocks and never fails. Every Write is one or more
// whole lines. All methods may be called concurrently.
type Writer struct {
	out    io.Writer
	notice func(lines uint64) []byte
	wake   chan struct{} // cap 1: there is work to do

	mu       sync.Mutex
	waiting  []byte
	dropped  uint64 // lines dropped because the queue was full
	lost     uint64 // all lines that were ever dropped
	writing  bool
	moved    time.Time     // when a batch was begun or a write ended
	progress chan struct{} // closed and replaced whenever moved changes
}

// New returns a Writer to out. notice renders the line that says how many are missing.
// The goroutine of a Writer lives as long as the process.
func New(out io.Writer, notice func(lines uint64) []byte) *Writer {
	w := &Writer{out: out, notice: notice, wake: make(chan struct{}, 1), progress: make(chan struct{})}
	go w.run()
	return w
}

// Write implements io.Writer.
func (w *Writer) Write(p []byte) (int, error) {
	w.mu.Lock()
	if w.dropped > 0 || len(w.waiting)+len(p) > MaxBytes {
		w.drop(lines(p)) // drop later lines too, so that there is only one gap
	} else {
		w.waiting = append(w.waiting, p...)
	}
	w.mu.Unlock()
	select {
	case w.wake <- struct{}{}:
	default:
	}
	return len(p), nil
}

// Lost returns how many lines were dropped so far.
func (w *Writer) Lost() uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.lost
}

// Empty reports whether everything is written.
func (w *Writer) Empty() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.empty()
}

// empty is Empty while w.mu is held.
func (w *Writer) empty() bool { return !w.writing && len(w.waiting) == 0 }

// Flush waits until everything is written, for at most limit. It returns early if the
// reader has stalled.
func (w *Writer) Flush(limit time.Duration) {
	deadline := time.Now().Add(limit)
	for {
		w.mu.Lock()
		done, progress := w.empty(), w.progress
		giveUp := deadline
		if w.writing && w.moved.Add(stalled).Before(deadline) {
			giveUp = w.moved.Add(stalled)
		}
		w.mu.Unlock()
		wait := time.Until(giveUp)
		if done || wait <= 0 {
			return
		}
		select {
		case <-progress:
		case <-time.After(wait):
		}
	}
}

// drop counts lines that did not fit; w.mu is held.
func (w *Writer) drop(n uint64) {
	w.dropped += n
	w.lost += n
}

func (w *Writer) run() {
	var missing uint64 // dropped lines not yet reported
	for range w.wake {
		for {
			batch, dropped := w.take()
			if len(batch) == 0 && dropped == 0 {
				break
			}
			missing = w.reportDropped(missing) // the reader may be back since the last attempt
			missing = w.reportDropped(missing + w.writeLines(batch) + dropped)
		}
	}
}

// reportDropped reports the dropped lines and returns how many remain unreported.
func (w *Writer) reportDropped(missing uint64) uint64 {
	if missing > 0 && w.write(w.notice(missing)) == nil {
		return 0
	}
	return missing
}

// take returns the queued lines and the number dropped after them.
func (w *Writer) take() (batch []byte, dropped uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	batch, dropped = w.waiting, w.dropped
	w.waiting, w.dropped = nil, 0
	w.writing = len(batch) > 0 || dropped > 0
	w.mark()
	return batch, dropped
}

// writeLines writes a batch in chunks of whole lines and returns how many lines could
// not be written.
func (w *Writer) writeLines(batch []byte) (failed uint64) {
	for len(batch) > 0 {
		end := len(batch)
		if end > chunkBytes {
			end = chunkBytes + 1 + bytes.IndexByte(batch[chunkBytes:], '\n')
			if end == chunkBytes {
				end = len(batch)
			}
		}
		if w.write(batch[:end]) != nil {
			failed += lines(batch[:end])
		}
		batch = batch[end:]
	}
	w.mu.Lock()
	w.lost += failed
	w.mu.Unlock()
	return failed
}

// write writes all of p, waiting for the reader as long as there is one.
func (w *Writer) write(p []byte) error {
	for {
		n, err := w.out.Write(p)
		if !errors.Is(err, syscall.EAGAIN) {
			w.mu.Lock()
			defer w.mu.Unlock()
			w.mark()
			return err
		}
		p = p[n:]
		<-time.After(retryPause)
	}
}

// mark tells Flush that the reader is not stuck; w.mu is held.
func (w *Writer) mark() {
	w.moved = time.Now()
	close(w.progress)
	w.progress = make(chan struct{})
}

func lines(p []byte) uint64 { return uint64(max(1, bytes.Count(p, []byte{'\n'}))) }
