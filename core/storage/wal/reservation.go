package wal

// A Reservation is space in the committer's queue. Participant.Append consumes it, and Release returns
// the rest. The zero value holds no space. A Reservation belongs to one goroutine.
type Reservation struct {
	committer *Committer
	bytes     int
	deferSync bool
}

// DeferSync keeps the append from starting a sync, so that one sync can cover a whole request. A later append
// or Committer.StartDeferredSync starts it, or else a timer after maxDeferral.
func (r *Reservation) DeferSync() { r.deferSync = true }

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

// queueSpace accounts for the space in the queue. Committer.mu guards it.
type queueSpace struct {
	reserved   int64       // payload bytes reserved and not yet committed
	ringFull   bool        // appends must wait for a checkpoint
	applicants []applicant // oldest first
}

// An applicant waits for queue space.
type applicant struct {
	bytes  int
	answer chan error // capacity 1; nil means that the bytes are reserved
}

// admit implements Participant.Reserve. It keeps the queue from exhausting memory and the ring from
// overflowing. Callers are admitted in order, or small appends would starve a large one.
func (c *Committer) admit(p *Participant, n int, waits func()) error {
	c.mu.Lock()
	if waits != nil && c.mustWait(p, n) {
		c.mu.Unlock()
		waits()
		c.mu.Lock()
	}
	if !c.mustWait(p, n) {
		defer c.mu.Unlock()
		return c.reserve(n)
	}
	a := applicant{n, make(chan error, 1)}
	c.space.applicants = append(c.space.applicants, a)
	c.mu.Unlock()
	c.metrics.stalls.Inc()
	kick(c.wake.roundNow)
	return <-a.answer
}

// mustWait reports whether a new request for n bytes has to wait. c.mu is held.
func (c *Committer) mustWait(p *Participant, n int) bool {
	return c.err() == nil && (len(c.space.applicants) > 0 || !c.roomFor(n)) && !c.mayOvertake(p, n)
}

// overtakingShare is the fraction by which small appends may overfill the queue.
const overtakingShare = 8

// mayOvertake keeps a small append from waiting for the space that the syncs of other logs' segments will free. It
// starves no applicant, because those syncs end while the large appends wait. c.mu is held.
func (c *Committer) mayOvertake(p *Participant, n int) bool {
	limit := c.queueBytes()
	return !c.space.ringFull && c.drainers.busyWithOthers(p) && !p.isLarge(n) && c.space.reserved+int64(n) <= limit+limit/overtakingShare
}

// admitApplicants answers the oldest applicants that fit, or all once the committer has stopped. c.mu is held.
func (c *Committer) admitApplicants() {
	for len(c.space.applicants) > 0 && (c.err() != nil || c.roomFor(c.space.applicants[0].bytes)) {
		a := c.space.applicants[0]
		c.space.applicants = c.space.applicants[1:]
		a.answer <- c.reserve(a.bytes)
	}
}

// reserve takes n bytes of the queue, unless the committer has stopped. c.mu is held.
func (c *Committer) reserve(n int) error {
	if err := c.err(); err != nil {
		return err
	}
	c.space.reserved += int64(n)
	return nil
}

// roomFor reports whether n more bytes may be queued. c.mu is held.
func (c *Committer) roomFor(n int) bool {
	return !c.space.ringFull && (c.space.reserved == 0 || c.space.reserved+int64(n) <= c.queueBytes())
}

// queueBytes limits the queue to one file on a small disk, because a round is written even if the ring has to grow for it.
func (c *Committer) queueBytes() int64 {
	if limits, fitted := c.ring.Limits(); fitted {
		return min(c.cfg.QueueBytes, limits.SegmentBytes)
	}
	return c.cfg.QueueBytes
}

// overdraw takes n bytes of the queue whether or not there is room.
func (c *Committer) overdraw(n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.space.reserved += int64(n)
}

// unreserve returns reserved bytes that were not queued.
func (c *Committer) unreserve(n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.space.reserved -= int64(n)
	c.admitApplicants()
}
