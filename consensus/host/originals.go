package host

import (
	"slices"
	"sync"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensuspb"
	"github.com/quorate/quorate/consensus/internal/wire"
)

const (
	// abridgeBytes is one frame of HTTP/2. Abridging less would save no system call.
	abridgeBytes = 16 << 10
	// maxOriginals is more than a loglet's window holds.
	maxOriginals = 1024
)

// originals holds a group's large proposals until they are delivered, so that the plugin need not send them back.
type originals struct {
	mu        sync.Mutex
	proposals []consensus.Proposal // in the order in which they were enqueued
}

func (o *originals) add(p consensus.Proposal) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.proposals) == maxOriginals {
		o.proposals = slices.Delete(o.proposals, 0, 1)
	}
	o.proposals = append(o.proposals, p)
}

// complete restores an entry if it is abridged, and reports whether it is whole. It forgets the proposals that the log has
// passed, because their memory is about to be reused.
func (o *originals) complete(e *consensuspb.Entry) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	at := slices.IndexFunc(o.proposals, func(p consensus.Proposal) bool { return p.Term == e.Term && wire.Resembles(e, p.Data) })
	whole := e.OmittedBytes == 0 || at >= 0 && wire.Complete(e, o.proposals[at].Data)
	o.proposals = slices.DeleteFunc(slices.Delete(o.proposals, 0, at+1), func(p consensus.Proposal) bool { return p.Term < e.Term })
	return whole
}
