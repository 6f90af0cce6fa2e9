package impersonation

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/sleep"
)

const (
	pingLane = "ping"
	// pingEvery is the pause before each ping. Most questions are answered before the first one.
	pingEvery = 250 * time.Millisecond
	// patience is how long a broker may take to answer a ping. One that the controller has fenced gets less.
	patience       = 1500 * time.Millisecond
	fencedPatience = 250 * time.Millisecond
	// remember is how long a silent broker is still pinged after its last use, so that the next use fails at once.
	remember = 5 * time.Minute
)

// pinger is the part of interbroker.Pool that watches use.
type pinger interface {
	Request(ctx context.Context, broker int32, lane string, req kmsg.Request) (kmsg.Response, error)
}

// watches pings the brokers that are in use. A timeout on each request could not tell a frozen broker from a
// request that is meant to wait. A dead broker needs no watch, because its connections fail.
type watches struct {
	peers  pinger
	image  func() *metadata.Image
	ctx    context.Context // the lifetime of the Dialer
	cancel context.CancelFunc
	wg     sync.WaitGroup

	mu sync.Mutex
	of map[int32]*watch
}

// watch is the state of one broker. watches.mu guards it.
type watch struct {
	users    int
	lastUsed time.Time
	alive    context.Context // ends when the broker falls silent, and is replaced when it responds again
	end      context.CancelCauseFunc
}

func newWatches(peers pinger, image func() *metadata.Image) *watches {
	ctx, cancel := context.WithCancel(context.Background())
	return &watches{peers: peers, image: image, ctx: ctx, cancel: cancel, of: map[int32]*watch{}}
}

func (ws *watches) close() {
	ws.mu.Lock()
	ws.cancel()
	ws.mu.Unlock()
	ws.wg.Wait()
}

// watch returns a context that ends when the broker is found to be silent, which may already be the case. The caller
// must call release once.
func (ws *watches) watch(broker int32) (alive context.Context, release func()) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if ws.ctx.Err() != nil {
		return ws.ctx, func() {}
	}
	w := ws.of[broker]
	if w == nil {
		w = &watch{}
		w.alive, w.end = context.WithCancelCause(ws.ctx)
		ws.of[broker] = w
		ws.wg.Go(func() { ws.run(broker, w) })
	}
	w.users++
	return w.alive, func() {
		ws.mu.Lock()
		defer ws.mu.Unlock()
		w.users--
		w.lastUsed = time.Now()
	}
}

func (ws *watches) run(broker int32, w *watch) {
	for sleep.For(ws.ctx, pingEvery) {
		if ws.dropUnused(broker, w) {
			return
		}
		ws.note(broker, w, ws.isSilent(broker))
	}
}

func (ws *watches) dropUnused(broker int32, w *watch) bool {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if w.users > 0 || w.alive.Err() != nil && time.Since(w.lastUsed) < remember {
		return false
	}
	w.end(nil)
	delete(ws.of, broker)
	return true
}

func (ws *watches) isSilent(broker int32) bool {
	wait := patience
	if b, ok := ws.image().Broker(broker); !ok || b.Fenced {
		wait = fencedPatience
	}
	ctx, cancel := context.WithTimeout(ws.ctx, wait)
	defer cancel()
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "quorate", "ping"
	_, err := ws.peers.Request(ctx, broker, pingLane, req)
	return errors.Is(err, context.DeadlineExceeded)
}

func (ws *watches) note(broker int32, w *watch, silent bool) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	switch {
	case silent:
		w.end(fmt.Errorf("broker %d is %w: it does not respond", broker, ErrUnreachable))
	case w.alive.Err() != nil:
		w.alive, w.end = context.WithCancelCause(ws.ctx)
	}
}
