package replica

import (
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/interbroker"
)

// fetchWindow holds a fetcher's early fetches, and returns their answers in order. The fetcher's goroutine owns it.
type fetchWindow struct {
	started chan interbroker.StartedFetch
	answers chan earlyAnswer
	close   func() // abandons the fetches

	flying int
	sentAt time.Time
	spare  [][]byte
}

type earlyAnswer struct {
	resp   *kmsg.FetchResponse
	memory []byte
	err    error
}

// openFetchWindow gives each answer the whole timeout after the one before, because they share a link that may be slow.
func openFetchWindow(ctx context.Context, timeout time.Duration) *fetchWindow {
	w := &fetchWindow{started: make(chan interbroker.StartedFetch, interbroker.MaxDepth), answers: make(chan earlyAnswer, interbroker.MaxDepth)}
	ctx, abandon := context.WithCancel(ctx)
	var waiting sync.WaitGroup
	waiting.Go(func() {
		for await := range w.started {
			limited, cancel := context.WithTimeout(ctx, timeout)
			resp, memory, err := await(limited)
			cancel()
			w.answers <- earlyAnswer{resp, memory, err}
		}
	})
	w.close = func() {
		abandon()
		close(w.started)
		waiting.Wait()
	}
	return w
}

// next waits for an answer, or until the pace allows another fetch.
func (w *fetchWindow) next(pace interbroker.Pace) (a earlyAnswer, answered bool) {
	var due <-chan time.Time
	if w.flying < pace.Depth {
		wait := pace.Gap - time.Since(w.sentAt)
		if w.flying == 0 || wait <= 0 {
			return a, false
		}
		due = time.After(wait)
	}
	select {
	case <-due:
		return a, false
	case a = <-w.answers:
		w.flying--
		return a, true
	}
}

func (w *fetchWindow) add(f interbroker.StartedFetch) {
	w.flying, w.sentAt = w.flying+1, time.Now()
	w.started <- f
}

// buffer returns the memory of an applied response, or nil.
func (w *fetchWindow) buffer() (memory []byte) {
	if last := len(w.spare) - 1; last >= 0 {
		memory, w.spare = w.spare[last], w.spare[:last]
	}
	return memory
}

func (w *fetchWindow) recycle(memory []byte) { w.spare = append(w.spare, memory) }
