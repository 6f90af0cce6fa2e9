package server

import "github.com/quorate/quorate/protocol"

// outboxBytes is the size at which collected responses are sent even if more are ready.
const outboxBytes = minResponse / 2

// outbox collects consecutive Produce responses, so that the acknowledgements from one sync go out
// in a single write. The writer owns it, and empties it before it waits for anything.
type outbox struct{ pending *buffer }

// add encodes a response. It returns its size, and whether the outbox must be sent now.
func (o *outbox) add(header protocol.RequestHeader, resp protocol.WholeResponse) (size int, full bool) {
	if o.pending == nil {
		o.pending = getBuffer(minResponse)
	}
	before := len(o.pending.b)
	o.pending.b = protocol.AppendResponse(o.pending.b, header, resp)
	return len(o.pending.b) - before, len(o.pending.b) >= outboxBytes
}

// flush passes the collected responses, if any, to send.
func (o *outbox) flush(send func([]byte) error) error {
	b := o.pending
	if b == nil {
		return nil
	}
	o.pending = nil
	defer putBuffer(b)
	return send(b.b)
}
