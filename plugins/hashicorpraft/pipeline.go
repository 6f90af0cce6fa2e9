package hashicorpraft

import (
	"sync"
	"time"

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
	p := &pipeline{
		AppendPipeline: inner, id: id, peers: t.peers, gate: t.gate, replica: t.replica, window: newWindow(),
		answers: make(chan raft.AppendFuture), closed: make(chan struct{}), next: t.peers.position(id),
	}
	t.peers.setState(id, stateReplicate)
	go p.relay()
	go p.announceCommits()
	return p, nil
}

const (
	// announceDelay is how long a new commit index waits for entries to travel with.
	announceDelay = time.Millisecond
	// topicAnnounceDelay replaces it in groups for topics, where no producer waits for a follower to apply an entry.
	topicAnnounceDelay = 10 * time.Millisecond
	// repeatInterval is the minimum time between requests with no news. They reveal that the peer has
	// restarted, and so needs the commit index again.
	repeatInterval = 250 * time.Millisecond
)

// pipeline sends entries to a peer that keeps up, in messages of bounded size, and tells it of commits.
//
// It also works around a deadlock in the library's pipeline (v1.8.0). The response reader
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
	replica replica
	window  *window

	sending sync.Mutex                // gives the library's sender and announceCommits turns on the connection
	next    raft.AppendEntriesRequest // empty; continues the last request and has its commit index
	sentAt  time.Time
}

// relay forwards responses in order until one fails or the pipeline is closed.
func (p *pipeline) relay() {
	defer p.window.close()
	for {
		select {
		case f := <-p.AppendPipeline.Consumer():
			p.window.answered()
			last := f.Response().Term > f.Request().Term || !f.Response().Success
			if !last {
				p.peers.matched(p.id, f.Request())
			}
			if !last && p.replica.awaitDurable(f.Request()) != nil { // the log has failed or is closing
				f.Response().Success, last = false, true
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

// AppendEntries implements raft.AppendPipeline. If req has entries, it sends them and the rest of the log, and
// leaves the last message's entries in req, from which the library learns where to continue. The library gets a
// response for each message. It does not use the future, which is always nil.
func (p *pipeline) AppendEntries(req *raft.AppendEntriesRequest, _ *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	p.gate.idle(handler{peer: p.id}) // an earlier term's handler may have exited while busy
	err := p.sendFrom(req)
	if err != nil { // the library logs the peer
		p.gate.pass(handler{peer: p.id})
	}
	return nil, err
}

func (p *pipeline) sendFrom(req *raft.AppendEntriesRequest) error {
	p.sending.Lock()
	defer p.sending.Unlock()
	last := successor(req).PrevLogEntry
	switch {
	case len(req.Entries) > 0:
		last = max(last, p.replica.lastIndex())
	case req.LeaderCommitIndex <= p.next.LeaderCommitIndex && time.Since(p.sentAt) < repeatInterval:
		return nil
	}
	for message := *req; ; message = p.next {
		sent, err := p.sendLocked(message, last)
		req.Entries = sent
		if err != nil || p.next.PrevLogEntry == last {
			return err
		}
	}
}

// sendLocked sends one message with entries up to last, and returns its entries.
func (p *pipeline) sendLocked(message raft.AppendEntriesRequest, last uint64) ([]*raft.Log, error) {
	if err := p.replica.fill(&message, last); err != nil {
		return nil, err
	}
	if _, err := p.AppendPipeline.AppendEntries(&message, new(raft.AppendEntriesResponse)); err != nil {
		return nil, err
	}
	p.window.sent(limitAfter(message.Entries, p.peers.inFlight(p.id)))
	p.next, p.sentAt = successor(&message), time.Now()
	return message.Entries, nil
}

// announceCommits sends the commit index when no entries carry it. The library would do so only after
// its CommitTimeout, and making that short would keep every idle group busy.
func (p *pipeline) announceCommits() {
	wait := announceDelay
	if p.replica.forTopics() {
		wait = topicAnnounceDelay
	}
	delay := time.NewTimer(wait)
	defer delay.Stop()
	for {
		commit, changed := p.replica.committed()
		delay.Reset(wait)
		select {
		case <-delay.C:
		case <-p.closed:
			return
		}
		if !p.announce(commit) {
			return // the library's next request fails too, and ends the pipeline
		}
		select {
		case <-changed:
		case <-p.closed:
			return
		}
	}
}

// announce sends an empty request unless the peer has been told of commit, and reports whether the pipeline works.
func (p *pipeline) announce(commit uint64) bool {
	p.sending.Lock()
	defer p.sending.Unlock()
	if min(commit, p.next.PrevLogEntry) <= p.next.LeaderCommitIndex {
		return true
	}
	_, err := p.sendLocked(p.next, p.next.PrevLogEntry)
	return err == nil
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
