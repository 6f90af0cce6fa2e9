package backendswitch

import (
	"context"
	"sync/atomic"

	"github.com/quorate/quorate/consensus"
)

// process is the backend of one generation, from its launch until it has stopped.
type process struct {
	Generation
	cancel   context.CancelCauseFunc
	launched chan struct{} // closed when link is set; never if the launch fails
	done     chan struct{} // closed when the backend has stopped or failed permanently
	link     atomic.Pointer[link]
	err      error // valid after done
}

// start launches a backend and runs it in the background, until ctx ends or stop is called.
func start(ctx context.Context, g Generation, launch func(context.Context) (Backend, error)) *process {
	ctx, cancel := context.WithCancelCause(ctx)
	p := &process{Generation: g, cancel: cancel, launched: make(chan struct{}), done: make(chan struct{})}
	go func() {
		defer close(p.done)
		backend, err := launch(ctx)
		if err != nil {
			p.err = err
			return
		}
		p.link.Store(newLink(g, backend))
		close(p.launched)
		p.err = backend.Run(ctx)
	}()
	return p
}

// stop returns once the backend is gone. A nil process is stopped already.
func (p *process) stop() { p.stopBecause(context.Canceled) }

// stopBecause is like stop, and tells the backend why.
func (p *process) stopBecause(cause error) {
	if p != nil {
		p.cancel(cause)
		<-p.done
	}
}

// ended returns done, or nil for a nil process.
func (p *process) ended() <-chan struct{} {
	if p == nil {
		return nil
	}
	return p.done
}

// running returns the backend, or nil before its launch and after its end.
func (p *process) running() consensus.Client {
	if k := p.link.Load(); k != nil && !closed(p.done) {
		return k.Client
	}
	return nil
}

func closed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
