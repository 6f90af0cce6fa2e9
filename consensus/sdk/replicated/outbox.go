package replicated

import "github.com/quorate/quorate/consensus/sdk/replicated/internal/replicaio"

// outbox holds a replica's messages back while its term or vote is not on disk (rule S1).
type outbox struct {
	link replicaio.Link
	held []addressed
}

type addressed struct {
	to uint64
	m  *message
}

// maxHeld bounds the messages that wait for a stalled disk. Later ones are lost, as they could be on the network.
const maxHeld = 256

func (o *outbox) send(to uint64, m *message, termIsDurable bool) {
	if termIsDurable {
		o.release()
		o.link.Send(to, m)
	} else if len(o.held) < maxHeld {
		o.held = append(o.held, addressed{to, m})
	}
}

func (o *outbox) release() {
	for _, a := range o.held {
		o.link.Send(a.to, a.m)
	}
	o.held = nil
}
