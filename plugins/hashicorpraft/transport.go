package hashicorpraft

import (
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"time"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/consensus"
)

// transport wraps the library's transport. It adds the data to the library's requests (see outline), and reports
// each response to peers.
type transport struct {
	*raft.NetworkTransport
	layer    *layer
	peers    *peers
	replica  replica
	election time.Duration
	gate     *responseGate
	rivals   *rivals
	inbox    *inbox
	stopping chan struct{} // closed before the library shuts down, which waits for requests in progress
}

func newTransport(network *raft.NetworkTransport, self raft.ServerID, l *layer, p *peers, r replica, election time.Duration) *transport {
	t := &transport{
		NetworkTransport: network, layer: l, peers: p, replica: r, election: election,
		gate: newResponseGate(), rivals: newRivals(), stopping: make(chan struct{}),
	}
	t.inbox = newInbox(network, self, l.closed, t.received)
	return t
}

// received sees each incoming request other than a heartbeat before the library does.
func (t *transport) received(command any) {
	switch req := command.(type) {
	case *raft.RequestPreVoteRequest:
		t.rivals.note(req)
	case *raft.AppendEntriesRequest:
		skipCovered(req, t.replica.snapshotIndex())
	}
}

// skipCovered removes the part of req that this replica's snapshot covers. Those entries are committed, so they
// match any current leader's. The library would look for them in the compacted log and refuse the request,
// until the leader has gone back far enough to send a snapshot.
func skipCovered(req *raft.AppendEntriesRequest, snapshot uint64) {
	if req.PrevLogEntry > snapshot {
		return
	}
	covered := min(snapshot-req.PrevLogEntry, uint64(len(req.Entries)))
	req.PrevLogEntry, req.PrevLogTerm, req.Entries = 0, 0, req.Entries[covered:] // the library does not check entry 0
}

// Consumer implements raft.Transport.
func (t *transport) Consumer() <-chan raft.RPC { return t.inbox.requests }

// SetHeartbeatHandler implements raft.Transport. It discards the library's handler; see inbox.
func (*transport) SetHeartbeatHandler(func(raft.RPC)) {}

// rpcTimeout is how long a peer has to respond.
func rpcTimeout(t consensus.Timing) time.Duration { return max(2*time.Second, 4*t.ElectionTimeout) }

var (
	_ raft.Transport   = (*transport)(nil)
	_ raft.WithPreVote = (*transport)(nil)
	_ raft.WithClose   = (*transport)(nil)
)

// AppendEntries implements raft.Transport. The library also uses it for heartbeats. It may send fewer entries
// than req has, and leaves those in req, from which the library learns where to continue.
func (t *transport) AppendEntries(id raft.ServerID, target raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if isHeartbeat(req) {
		return t.exchange(id, target, req, resp)
	}
	t.gate.idle(handler{peer: id})
	last := successor(req).PrevLogEntry
	if t.peers.position(id).Term != req.Term { // still looking for the end of the common log, one entry per request
		last = min(last, req.PrevLogEntry+1)
	}
	if err := t.replica.fill(req, last); err != nil {
		return err
	}
	for {
		err := t.exchange(id, target, req, resp)
		t.peers.setPosition(id, req, err == nil && resp.Success)
		if err == nil {
			break
		}
		// A link may carry heartbeats and lose entries. Each timeout would then lengthen the library's pause.
		if !t.awaitReturn(id, req.Term) || !errors.Is(socketError(err), os.ErrDeadlineExceeded) {
			return err
		}
	}
	if err := t.replica.awaitDurable(req); err != nil {
		return err
	}
	if readsPeer(req, resp) {
		t.gate.pass(handler{peer: id})
	}
	return nil
}

// exchange sends a complete request and records the result.
func (t *transport) exchange(id raft.ServerID, target raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	round := t.peers.round.Load() // read before sending; see group.confirm
	began := time.Now()
	err := t.NetworkTransport.AppendEntries(id, target, req, resp)
	if err == nil && isHeartbeat(req) {
		t.peers.noteRoundTrip(id, time.Since(began))
	}
	t.peers.appended(id, round, req, resp, err)
	return err
}

// socketError returns the error behind one from the library's decoder, which has no Unwrap method.
func socketError(err error) error {
	if decoding, ok := err.(interface{ Cause() error }); ok {
		return decoding.Cause()
	}
	return err
}

// memberCheckInterval is how often awaitReturn checks whether the peer was removed.
const memberCheckInterval = 100 * time.Millisecond

// awaitReturn delays the report of a failed request until the peer answers a heartbeat, or is no longer this
// leader's concern. The library doubles its pause after every failure, up to 10 s, and would leave a returning
// peer without entries for that long. Its pause between heartbeats is at most half an election timeout.
func (t *transport) awaitReturn(id raft.ServerID, term uint64) (returned bool) {
	for {
		silent, answered := t.peers.silent(id)
		wanted, changed := t.replica.replicatesTo(id, term)
		if !silent || !wanted {
			return wanted
		}
		select {
		case <-answered:
		case <-changed:
		case <-time.After(memberCheckInterval):
		}
	}
}

// RequestPreVote implements raft.WithPreVote. See rivals for why it may ask twice.
func (t *transport) RequestPreVote(id raft.ServerID, target raft.ServerAddress, req *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	ask := func() error { return t.NetworkTransport.RequestPreVote(id, target, req, resp) }
	t.rivals.reset(id)
	err := skipStale(ask)
	if err != nil || resp.Granted || resp.Term > req.Term || !t.rivals.awaitWeaker(id, req, t.election, t.stopping) {
		return err
	}
	return skipStale(ask)
}

// maxPool is how many idle connections the library keeps per peer.
const maxPool = 3

// skipStale repeats a request that may have failed on a pooled connection to a peer that has
// since restarted. The library would count that as a refusal and wait for an election timeout.
func skipStale(request func() error) error {
	err := request()
	for i := 0; i < maxPool && hungUp(err); i++ {
		err = request()
	}
	return err
}

// hungUp reports whether err means that an established connection had ended: the peer closed it, or it went silent.
func hungUp(err error) bool {
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return op.Op != "dial" && (!op.Timeout() || errors.Is(err, syscall.ETIMEDOUT))
	}
	return errors.Is(err, io.EOF)
}

// InstallSnapshot implements raft.Transport. It first asks whether the peer has the snapshot's last entry, and
// if so reports success without sending anything: the library also sends a snapshot when only the peer's
// acknowledgements were lost.
func (t *transport) InstallSnapshot(id raft.ServerID, target raft.ServerAddress, req *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	t.gate.idle(handler{peer: id})
	probe := raft.AppendEntriesRequest{RPCHeader: req.RPCHeader, Term: req.Term, PrevLogEntry: req.LastLogIndex, PrevLogTerm: req.LastLogTerm}
	var answer raft.AppendEntriesResponse
	err := t.exchange(id, target, &probe, &answer)
	switch {
	case err != nil:
	case answer.Success:
		*resp = raft.InstallSnapshotResponse{RPCHeader: answer.RPCHeader, Term: answer.Term, Success: true}
	default:
		t.peers.setState(id, stateSnapshot)
		err = t.NetworkTransport.InstallSnapshot(id, target, req, resp, data)
		t.peers.snapshotSent(id, err == nil && resp.Success)
	}
	switch {
	case err != nil:
		t.awaitReturn(id, req.Term)
	case resp.Term > req.Term:
		t.gate.pass(handler{peer: id})
	}
	return err
}
