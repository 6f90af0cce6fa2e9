package asyncstderr

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// pipe is a reader that can stop reading and go away.
type pipe struct {
	stall chan struct{} // if not nil, writes block until it is closed

	mu   sync.Mutex
	gone bool
	got  bytes.Buffer
}

func (p *pipe) Write(b []byte) (int, error) {
	if p.stall != nil {
		<-p.stall
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.gone {
		return 0, syscall.EPIPE
	}
	return p.got.Write(b)
}

func (p *pipe) text() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.got.String()
}

func missing(n uint64) []byte { return fmt.Appendf(nil, "%d lines missing\n", n) }

// With a stalled reader, Write still returns, memory stays bounded, and the gap is reported where it occurred.
func TestBlockedReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &pipe{stall: make(chan struct{})}
		w := New(p, missing)
		defer close(w.wake)
		fmt.Fprint(w, "before\n")
		synctest.Wait() // the Writer is stuck with this line
		line := strings.Repeat("x", 1<<10-1) + "\n"
		const kept, lost = MaxBytes >> 10, 1000
		for range kept + lost {
			if n, err := w.Write([]byte(line)); n != len(line) || err != nil {
				t.Fatal(n, err)
			}
		}
		if got := w.Lost(); got != lost {
			t.Errorf("%d lines were dropped, want the %d beyond %d bytes", got, lost, MaxBytes)
		}
		close(p.stall)
		w.Flush(time.Minute)
		fmt.Fprint(w, "after\n")
		w.Flush(time.Minute)
		want := "before\n" + strings.Repeat(line, kept) + string(missing(lost)) + "after\n"
		if got := p.text(); got != want {
			t.Errorf("got %d bytes that end with %q, want %d", len(got), got[max(0, len(got)-60):], len(want))
		}
	})
}

// Only the lines written while the reader is gone are lost.
func TestReaderComesBack(t *testing.T) {
	p := &pipe{gone: true}
	w := New(p, missing)
	fmt.Fprint(w, "one\n")
	w.Flush(time.Minute)
	fmt.Fprint(w, "two\nthree\n")
	w.Flush(time.Minute)
	p.mu.Lock()
	p.gone = false
	p.mu.Unlock()
	fmt.Fprint(w, "four\n")
	w.Flush(time.Minute)
	if got, want := p.text(), "3 lines missing\nfour\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := w.Lost(); got != 3 {
		t.Errorf("%d lines were lost, want 3", got)
	}
}

// stuck is a writer that blocks until the test ends.
type stuck struct{ forever chan struct{} }

func (s stuck) Write([]byte) (int, error) {
	<-s.forever
	return 0, errors.New("closed")
}

// Flush does not wait for a reader that has long been stuck.
func TestFlushGivesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		forever := make(chan struct{})
		w := New(stuck{forever}, missing)
		defer close(w.wake)
		defer synctest.Wait()
		defer close(forever)
		fmt.Fprint(w, "line\n")
		for _, want := range []time.Duration{stalled, 0} {
			begun := time.Now()
			w.Flush(time.Hour)
			if got := time.Since(begun); got != want {
				t.Errorf("Flush took %s, want %s", got, want)
			}
		}
	})
}

// slow is a non-blocking pipe that is full most of the time.
type slow struct {
	pipe
	calls int
}

func (s *slow) Write(b []byte) (int, error) {
	s.calls++
	if s.calls%2 == 1 {
		n, _ := s.pipe.Write(b[:len(b)/2])
		return n, syscall.EAGAIN
	}
	return s.pipe.Write(b)
}

func TestFullPipeWithoutBlocking(t *testing.T) {
	s := &slow{}
	w := New(s, missing)
	fmt.Fprint(w, "hello world\n")
	w.Flush(time.Minute)
	if got := s.text(); got != "hello world\n" {
		t.Errorf("got %q", got)
	}
}
