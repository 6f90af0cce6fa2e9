package hashicorpraft

import (
	"sync"

	"github.com/hashicorp/raft"
)

// AppendEntriesPipeline implements raft.Transport. The library uses one for a
// peer that keeps up.
func (t *transport) AppendEntriesPipeline(id raft.ServerID, target raft.ServerAddress) (raft.AppendPipeline, error) {
	t.gate.idle(handler{peer: id})
	inner, err := t.NetworkTransport.AppendEntriesPipeline(id, target)
	if err != nil {
		return nil, err
	}
	p := &pipeline{AppendPipeline: inner, id: id, peers: t.peers, gate: t.gate, answers: make(chan raft.AppendFuture), closed: make(chan struct{})}
	t.peers.setState(id, stateReplicate)
	go p.relay()
	return p, nil
}

// pipeline works around a deadlock in the library's pipeline (v1.8.0). The response reader
// exits at the first failure and expects the sender to close the pipeline. But the sender
// may be blocked on the decoder, which in turn is blocked on the reader. The peer then
// receives no entries for the rest of the term, the connection leaks, and Shutdown never
// returns.
//
// Here responses pass through relay, which closes the pipeline once the reader has
// received the failure.
type pipeline struct {
	raft.AppendPipeline
	id      raft.ServerID
	peers   *peers
	gate    *responseGate
	answers chan raft.AppendFuture
	once    sync.Once
	closed  chan struct{} // closed by the sender
}

// relay forwards responses in order until one fails or the pipeline is closed.
func (p *pipeline) relay() {
	for {
		select {
		case f := <-p.AppendPipeline.Consumer():
			last := f.Response().Term > f.Request().Term || !f.Response().Success
			if !last {
				p.peers.matched(p.id, f.Request())
			}
			select {
			case p.answers <- gatedResponse{AppendFuture: f, gate: p.gate, peer: p.id}:
			case <-p.closed:
				return
			}
			if last {
				_ = p.AppendPipeline.Close() // the sender sees that it is closed
				return
			}
		case <-p.closed:
			return
		}
	}
}

// Consumer implements raft.AppendPipeline.
func (p *pipeline) Consumer() <-chan raft.AppendFuture { return p.answers }

// AppendEntries implements raft.AppendPipeline.
func (p *pipeline) AppendEntries(req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	p.gate.idle(handler{peer: p.id}) // an earlier term's handler may have exited while busy
	clampCommit(req)
	f, err := p.AppendPipeline.AppendEntries(req, resp)
	if err != nil { // the library logs the peer
		p.gate.pass(handler{peer: p.id})
	}
	return f, err
}

// Close implements raft.AppendPipeline.
func (p *pipeline) Close() error {
	p.once.Do(func() {
		close(p.closed)
		p.gate.idle(handler{peer: p.id})
		p.gate.idle(handler{peer: p.id, pipelined: true})
		p.peers.setState(p.id, stateProbe)
	})
	return p.AppendPipeline.Close()
}
