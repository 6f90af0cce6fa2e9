package sdk

import (
	"sync"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensuspb"
	"github.com/quorate/quorate/consensus/internal/wire"
)

// unreadAnswers limits unread rejections, as a multiple of the window. Exceeding it breaks
// the stream, which cannot happen to a host that respects the window.
const unreadAnswers = 4

// window counts a stream's proposals until their answers are sent. This bounds the queued
// answers even if the host does not read.
type window struct {
	limits consensus.Limits
	wake   chan struct{} // cap 1: responses are queued

	mu        sync.Mutex
	proposals uint32
	bytes     uint64
	answers   []answer
}

// answer is a queued response.
type answer struct {
	response *consensuspb.ProposeResponse
	taken    bool // sending it frees room in the window
	bytes    int  // the proposal's size
}

func (w *window) reserve(p consensus.Proposal) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.proposals >= w.limits.MaxInflightProposals || w.bytes+uint64(len(p.Data)) > w.limits.MaxInflightBytes {
		return false
	}
	w.proposals++
	w.bytes += uint64(len(p.Data))
	return true
}

// reject responds to p without using the window. It returns false if the host is not reading its responses.
func (w *window) reject(p consensus.Proposal, err error) bool {
	w.mu.Lock()
	unread := len(w.answers)
	w.mu.Unlock()
	if unread > unreadAnswers*int(w.limits.MaxInflightProposals) {
		return false
	}
	w.answer(p, consensus.Result{Outcome: consensus.Rejected, Err: err}, false)
	return true
}

// answer queues r without blocking. taken is set if reserve accepted p.
func (w *window) answer(p consensus.Proposal, r consensus.Result, taken bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.answers = append(w.answers, answer{
		taken: taken, bytes: len(p.Data),
		response: &consensuspb.ProposeResponse{
			GroupId: uint64(p.Group), Term: p.Term, Sequence: p.Sequence,
			Result: &consensuspb.ProposeResponse_Outcome{Outcome: wire.ResultToProto(r)},
		},
	})
	select {
	case w.wake <- struct{}{}:
	default:
	}
}

// sendAll sends the queued responses. Only one goroutine calls it.
func (w *window) sendAll(send func(*consensuspb.ProposeResponse) error) error {
	w.mu.Lock()
	answers := w.answers
	w.answers = nil
	w.mu.Unlock()
	for _, a := range answers {
		w.release(a) // before sending, since the host may respond with more proposals
		if err := send(a.response); err != nil {
			return err
		}
	}
	return nil
}

func (w *window) release(a answer) {
	if !a.taken {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.proposals--
	w.bytes -= uint64(a.bytes)
}
