package hashicorpraft

import (
	"context"
	"sync"

	"github.com/hashicorp/raft"
)

// responseGate works around a data race in the library (v1.8.0, hashicorp/raft#681). A leader
// overwrites its record of a peer when the address changes, and the goroutines that handle the
// peer's responses read that record without its lock. The gate delays them until the change is applied.
//
// The library does not report when it has handled a response, so a handler counts as busy until
// it next calls the transport.
type responseGate struct {
	mu      sync.Mutex
	changed sync.Cond
	held    raft.ServerID // the peer whose responses are held back, if any
	busy    map[handler]bool
}

// handler names one of the library's two goroutines that handle a peer's responses.
type handler struct {
	peer      raft.ServerID
	pipelined bool
}

func newResponseGate() *responseGate {
	g := &responseGate{busy: map[handler]bool{}}
	g.changed.L = &g.mu
	return g
}

// pass waits while h's peer is held, and then marks h as busy.
func (g *responseGate) pass(h handler) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for g.held == h.peer {
		g.changed.Wait()
	}
	g.busy[h] = true
}

// idle records that h has finished with its last response.
func (g *responseGate) idle(h handler) {
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.busy, h)
	g.changed.Broadcast()
}

// hold calls change while none of peer's responses is being handled. Calls must not overlap.
//
// Once ctx is done, the gate opens and change runs unprotected. Waiting longer could deadlock: a
// handler may have exited while busy, and a new leader accepts no change until its peers respond.
func (g *responseGate) hold(ctx context.Context, peer raft.ServerID, change func()) {
	g.setHeld(peer)
	open := sync.OnceFunc(func() { g.setHeld("") })
	defer open()
	defer context.AfterFunc(ctx, open)()

	g.mu.Lock()
	for g.held == peer && (g.busy[handler{peer: peer}] || g.busy[handler{peer: peer, pipelined: true}]) {
		g.changed.Wait()
	}
	g.mu.Unlock()
	change()
}

func (g *responseGate) setHeld(peer raft.ServerID) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.held = peer
	g.changed.Broadcast()
}

// readsPeer reports whether the library reads its record of the peer when it handles resp.
func readsPeer(req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) bool {
	return resp.Term > req.Term || (resp.Success && len(req.Entries) > 0)
}

// gatedResponse takes the pipeline's handler through the gate.
type gatedResponse struct {
	raft.AppendFuture
	gate *responseGate
	peer raft.ServerID
}

// Response implements raft.AppendFuture. The handler calls it once, before it reads the peer.
func (f gatedResponse) Response() *raft.AppendEntriesResponse {
	h, resp := handler{peer: f.peer, pipelined: true}, f.AppendFuture.Response()
	f.gate.idle(h)
	if readsPeer(f.Request(), resp) {
		f.gate.pass(h)
	}
	return resp
}
