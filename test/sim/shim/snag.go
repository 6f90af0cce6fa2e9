package shim

import (
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unsafe"
)

// A Snag stops the goroutines that run one function, at their next lock or I/O. They keep the locks that they hold.
type Snag struct {
	Function string // the end of its full name, such as "metadata.(*Loader).apply"
	Until    time.Time

	caught atomic.Bool
}

// Caught reports whether the snag has stopped a goroutine.
func (s *Snag) Caught() bool { return s.caught.Load() }

// stopwatch times a goroutine's work. It is no part of that work, and its lock cannot be held for long.
const stopwatch = "/grayfailure.(*Step)."

type setSnag struct {
	*Snag
	freed chan struct{}
}

var (
	snagCount atomic.Int32 // spares most locks the map
	snagMu    sync.Mutex
	snags     = map[unsafe.Pointer]setSnag{}
	functions = map[uintptr]string{} // by program counter
)

// Catch sets a snag in the process in place of an earlier one. s may be nil.
func (p *Process) Catch(s *Snag) {
	p.Free()
	if s == nil {
		return
	}
	snagMu.Lock()
	defer snagMu.Unlock()
	snags[p.labels] = setSnag{s, make(chan struct{})}
	snagCount.Add(1)
}

// Free removes the process's snag early.
func (p *Process) Free() {
	snagMu.Lock()
	defer snagMu.Unlock()
	if s, ok := snags[p.labels]; ok {
		delete(snags, p.labels)
		snagCount.Add(-1)
		close(s.freed)
	}
}

func catch() {
	s, ok := snagOfCaller()
	if !ok {
		return
	}
	s.caught.Store(true)
	select {
	case <-time.After(time.Until(s.Until)):
	case <-s.freed:
	}
}

func snagOfCaller() (setSnag, bool) {
	snagMu.Lock()
	defer snagMu.Unlock()
	s, ok := snags[goroutineLabels()]
	if !ok || time.Until(s.Until) <= 0 {
		return s, false
	}
	var stack [64]uintptr
	for _, pc := range stack[:runtime.Callers(2, stack[:])] {
		if functions[pc] == "" {
			functions[pc] = runtime.FuncForPC(pc - 1).Name()
		}
		switch {
		case strings.Contains(functions[pc], stopwatch):
			return s, false
		case strings.HasSuffix(functions[pc], s.Function):
			return s, true
		}
	}
	return s, false
}
