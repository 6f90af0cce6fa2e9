package peers

import "sync/atomic"

const (
	// outboxBytes limits the data that waits in memory for one peer, whatever the number of groups.
	outboxBytes = 32 << 20
	// smallMessage is the size up to which only the number of messages is limited, so that votes and heartbeats pass.
	smallMessage = 4 << 10
)

// outgoing is a queued message.
type outgoing struct {
	lane    *lane
	message Message
	bytes   int64
}

// outbox is the bounded channel from all groups to one peer's sender. It is safe for concurrent use and never blocks,
// because a group's loop must not wait for the network.
type outbox struct {
	messages chan outgoing

	// The limits apply to the messages in the channel, together with those in the sender's rotation.
	count atomic.Int64
	bytes atomic.Int64
}

func newOutbox(limit int) *outbox { return &outbox{messages: make(chan outgoing, limit)} }

// put passes a message to the sender, and reports whether there was room.
func (o *outbox) put(l *lane, m Message) bool {
	// The message is counted first, so that concurrent calls cannot exceed a limit together.
	next := outgoing{lane: l, message: m, bytes: int64(m.Size())}
	count := o.count.Add(1)
	bytes := o.bytes.Add(next.bytes)
	hasBacklog := l.count.Add(1) > 1

	limit := int64(cap(o.messages))
	if hasBacklog {
		limit -= limit / 8 // the rest is kept for quiet groups
	}
	fits := count <= limit
	if fits && hasBacklog && next.bytes > 0 && bytes > outboxBytes {
		next = o.spill(next)
		fits = next.bytes <= smallMessage
	}
	if fits {
		select {
		case o.messages <- next:
			return true
		default:
		}
	}
	o.release(next)
	return false
}

// spill replaces a counted message by its small form, if it has one.
func (o *outbox) spill(large outgoing) outgoing {
	s, ok := large.message.(Spiller)
	if !ok {
		return large
	}
	m := s.Spill()
	small := outgoing{lane: large.lane, message: m, bytes: int64(m.Size())}
	o.bytes.Add(small.bytes - large.bytes)
	return small
}

// release stops counting a message.
func (o *outbox) release(m outgoing) {
	m.lane.count.Add(-1)
	o.bytes.Add(-m.bytes)
	o.count.Add(-1)
}

// length returns the number of waiting messages. count exceeds the limit for a moment when put refuses one.
func (o *outbox) length() int { return min(int(o.count.Load()), cap(o.messages)) }

// lane is one group's share of one outbox.
type lane struct {
	link    *Link
	count   atomic.Int64 // its part of outbox.count
	waiting []outgoing   // belongs to the sender's rotation
}

// lanes holds a group's lane for each peer. It is replaced, and never changed. The key is peer.retired, which identifies
// the peer without keeping its outbox in memory.
type lanes map[chan struct{}]*lane

// lane returns the group's lane to a peer. It takes no lock.
func (k *Link) lane(p *peer) *lane {
	for {
		old := k.lanes.Load()
		var known lanes
		if old != nil {
			known = *old
		}
		if l, ok := known[p.retired]; ok {
			return l
		}
		next := known.withoutRetired()
		next[p.retired] = &lane{link: k}
		swapped := k.lanes.CompareAndSwap(old, &next)
		if swapped {
			return next[p.retired]
		}
	}
}

func (ls lanes) withoutRetired() lanes {
	kept := lanes{}
	for retired, l := range ls {
		select {
		case <-retired:
		default:
			kept[retired] = l
		}
	}
	return kept
}
