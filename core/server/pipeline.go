package server

import "time"

const (
	// pipelineDepth is how many requests a client must be known to keep in flight. It can then keep sending while a
	// group of them is synced.
	pipelineDepth = 4
	// maxAhead is how many unanswered requests may precede a followed one. With more, the client is probably waiting.
	maxAhead = 2
	// maxFollowed is how many requests in a row may wait for the next.
	maxFollowed = 2
	// minFollowedBytes is the size from which a request suggests that its client has a backlog.
	minFollowedBytes = 64 << 10
	// maxFollowedBytes bounds the waiting requests. Beyond it, a sync costs little next to the write.
	maxFollowedBytes = 512 << 10

	// followWithin is how soon the rest of a group has to be read. It is just below the commit log's limit for the wait.
	followWithin = 4 * time.Millisecond
)

// pipeline predicts whether a Produce request will be followed by another; see Request.Followed.
// Only the reader uses a pipeline.
type pipeline struct {
	deep   bool // the client has reached pipelineDepth
	credit credit

	waiting, waitingBytes int       // the latest requests, if they were predicted to be followed
	since                 time.Time // when the first of them had been read
}

// predict is called when a request begins to arrive. unanswered counts the earlier requests, and may include one whose
// response has just been sent.
func (p *pipeline) predict(size, unanswered int) (followed bool) {
	p.deep = p.deep || unanswered >= pipelineDepth
	if p.waiting > 0 && unanswered == 0 { // the client may have been waiting for the response
		p.miss()
	}
	return p.deep && p.credit.coversMiss() && unanswered <= maxAhead &&
		size >= minFollowedBytes && p.waiting < maxFollowed && p.waitingBytes+size < maxFollowedBytes
}

// observe is called when the request has been read, with the prediction for it.
func (p *pipeline) observe(size int, followed bool, now time.Time) {
	if p.waiting > 0 && now.Sub(p.since) > followWithin {
		p.miss()
	}
	p.credit.earn(size)
	if !followed {
		p.waiting, p.waitingBytes = 0, 0
		return
	}
	if p.waiting == 0 {
		p.since = now
	}
	p.waiting, p.waitingBytes = p.waiting+1, p.waitingBytes+size
}

func (p *pipeline) miss() {
	p.credit.payMiss()
	p.waiting, p.waitingBytes = 0, 0
}
