package shim

import (
	"context"
	"runtime/pprof"
	"sync"
	"sync/atomic"
	"time"
	"unsafe"
)

// Process is a goroutine and all goroutines that descend from it. They are recognized by their
// profiler labels, which are the only thing that a goroutine inherits.
type Process struct {
	labels unsafe.Pointer
	timer  *time.Timer // ends the pause
	until  time.Time
}

var (
	pausedCount atomic.Int32 // spares most locks the map
	pausedMu    sync.Mutex
	paused      = map[unsafe.Pointer]chan struct{}{} // a channel is closed when its process resumes
)

//go:linkname goroutineLabels runtime/pprof.runtime_getProfLabel
func goroutineLabels() unsafe.Pointer

// NewProcess makes the calling goroutine the first of a new process.
func NewProcess(ctx context.Context, name string) *Process {
	pprof.SetGoroutineLabels(pprof.WithLabels(ctx, pprof.Labels("process", name)))
	return &Process{labels: goroutineLabels()}
}

// Pause is like SIGSTOP for at least d: each goroutine of the process stops at its next lock or
// call of Yield, while its timers and deadlines expire.
func (p *Process) Pause(d time.Duration) {
	pausedMu.Lock()
	defer pausedMu.Unlock()
	if paused[p.labels] == nil {
		paused[p.labels] = make(chan struct{})
		pausedCount.Add(1)
		p.timer, p.until = time.AfterFunc(d, p.Resume), time.Now().Add(d)
	} else if d > time.Until(p.until) {
		p.timer.Reset(d)
		p.until = time.Now().Add(d)
	}
}

// Resume ends a pause early.
func (p *Process) Resume() {
	pausedMu.Lock()
	defer pausedMu.Unlock()
	if resumed := paused[p.labels]; resumed != nil {
		p.timer.Stop()
		delete(paused, p.labels)
		pausedCount.Add(-1)
		close(resumed)
	}
}

// Paused reports whether the process is paused.
func (p *Process) Paused() bool { return resumption(p.labels) != nil }

// Yield blocks while the caller's process is paused, or the caller is caught in a snag.
func Yield() {
	if snagCount.Load() > 0 {
		catch()
	}
	if pausedCount.Load() == 0 {
		return
	}
	for resumed := resumption(goroutineLabels()); resumed != nil; resumed = resumption(goroutineLabels()) {
		<-resumed
	}
}

func resumption(labels unsafe.Pointer) <-chan struct{} {
	pausedMu.Lock()
	defer pausedMu.Unlock()
	return paused[labels]
}
