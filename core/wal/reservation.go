package wal

// A Reservation is space in the committer's queue. Participant.Append consumes it, and Release returns
// the rest. The zero value holds no space. A Reservation belongs to one goroutine.
type Reservation struct {
	committer *Committer
	bytes     int
}

// Release returns the unused space. Further calls do nothing.
func (r *Reservation) Release() {
	if r.bytes > 0 {
		r.committer.unreserve(r.bytes)
	}
	*r = Reservation{}
}

// consume uses up to n bytes and returns how many were missing. Bytes are missing only if the log's
// sync mode changed after the reservation was made.
func (r *Reservation) consume(n int) (missing int) {
	used := min(n, r.bytes)
	r.bytes -= used
	return n - used
}

// admit implements Participant.Reserve. It keeps the queue from exhausting memory and the ring from
// overflowing.
func (c *Committer) admit(n int, waits func()) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if waits != nil && c.err() == nil && !c.roomFor(n) {
		c.mu.Unlock()
		waits()
		c.mu.Lock()
	}
	for c.err() == nil && !c.roomFor(n) {
		c.metrics.stalls.Inc()
		kick(c.atOnce)
		c.room.Wait()
	}
	if err := c.err(); err != nil {
		return err
	}
	c.queued += int64(n)
	return nil
}

// roomFor reports whether n more bytes may be queued. c.mu is held.
func (c *Committer) roomFor(n int) bool {
	return !c.blocked && (c.queued == 0 || c.queued+int64(n) <= c.cfg.QueueBytes)
}

// unreserve returns reserved bytes that were not queued.
func (c *Committer) unreserve(n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.queued -= int64(n)
	c.room.Broadcast()
}
