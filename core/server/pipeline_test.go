package server

import (
	"context"
	"testing"
	"time"

	"github.com/quorate/quorate/protocol"
)

// stream feeds a pipeline with requests of one size.
type stream struct {
	pipeline
	size, unanswered int
	now              time.Time
}

// earned returns a stream whose client has shown its depth and has full credit.
func earned(size int) *stream {
	return &stream{pipeline: pipeline{deep: true, credit: credit{bytes: maxCredit}}, size: size}
}

// send returns the predictions for requests that are gap apart: w for one that waits, and s for one that starts a sync.
func (s *stream) send(requests int, gap time.Duration) (got string) {
	for range requests {
		followed := s.predict(s.size, max(s.unanswered, s.waiting))
		s.now = s.now.Add(gap)
		s.observe(s.size, followed, s.now)
		got += map[bool]string{true: "w", false: "s"}[followed]
	}
	return got
}

func TestWhichRequestsShareASync(t *testing.T) {
	const large = 200 << 10
	for name, tt := range map[string]struct {
		stream *stream
		want   string
	}{
		"large requests":             {earned(large), "wwswws"},
		"the smallest that wait":     {earned(minFollowedBytes), "wwswws"},
		"small requests":             {earned(minFollowedBytes - 1), "ssssss"},
		"two fill a round":           {earned(maxFollowedBytes / 2), "wswsws"},
		"one fills a round":          {earned(maxFollowedBytes), "ssssss"},
		"a client that keeps going":  {&stream{pipeline: earned(0).pipeline, size: large, unanswered: maxAhead}, "wwswws"},
		"a client near its limit":    {&stream{pipeline: earned(0).pipeline, size: large, unanswered: maxAhead + 1}, "ssssss"},
		"a client of unknown depth":  {&stream{pipeline: pipeline{credit: credit{bytes: maxCredit}}, size: large}, "ssssss"},
		"a connection earning trust": {&stream{pipeline: pipeline{deep: true, credit: credit{bytes: missBytes - 2*large}}, size: large}, "sswwsw"},
	} {
		if got := tt.stream.send(len(tt.want), followWithin/2); got != tt.want {
			t.Errorf("%s: got %s, want %s", name, got, tt.want)
		}
	}
}

func TestDepthIsRemembered(t *testing.T) {
	for unanswered, want := range map[int]string{pipelineDepth - 1: "sss", pipelineDepth: "wws"} {
		s := &stream{pipeline: pipeline{credit: credit{bytes: maxCredit}}, size: minFollowedBytes, unanswered: unanswered}
		s.send(1, 0)
		s.unanswered = 0
		if got := s.send(3, 0); got != want {
			t.Errorf("after %d unanswered requests: got %s, want %s", unanswered, got, want)
		}
	}
}

func TestPunctualClientKeepsItsCredit(t *testing.T) {
	s := earned(minFollowedBytes)
	if s.send(3000, followWithin/2); s.credit.bytes != maxCredit {
		t.Errorf("got a credit of %d bytes, want %d", s.credit.bytes, maxCredit)
	}
}

// A client that flushes sends its next request only after the response to the last. Another client's sync may end that
// wait early, so time does not reveal it.
func TestClientsThatWaitAreRarelyDelayed(t *testing.T) {
	const size, gibibytes, untilFullPrice = 128 << 10, 16, 16
	for perFlush := 1; perFlush <= 40; perFlush++ {
		p, delays := earned(size).pipeline, 0
		for i := range gibibytes << 30 / size {
			followed := p.predict(size, min(i%perFlush, maxAhead))
			p.observe(size, followed, time.Time{})
			if followed && (i+1)%perFlush == 0 {
				delays++
			}
		}
		limit := (gibibytes<<30 + maxCredit) / missBytes
		if perFlush*size <= 1<<20 {
			limit = gibibytes + untilFullPrice
		}
		if delays > limit {
			t.Errorf("%d requests per flush: %d flushes were delayed in %d GiB, want at most %d", perFlush, delays, gibibytes, limit)
		}
	}
}

func TestMissIsCheapAgainAfterALongStream(t *testing.T) {
	c := credit{bytes: shortCredit, doublings: maxDoublings}
	if c.payMiss(); c.bytes != shortCredit-missBytes {
		t.Errorf("got a credit of %d bytes, want %d", c.bytes, shortCredit-missBytes)
	}
}

// No gap is too long here, but the first request of a group would wait for both.
func TestSlowStreamIsRarelyDelayed(t *testing.T) {
	s := earned(minFollowedBytes)
	s.send(30, followWithin/2+1)
	if got := s.send(6, followWithin/2+1); got != "ssssss" {
		t.Errorf("got %s, want no request to wait", got)
	}
}

// followedHandler reports each request's prediction, and answers once the gate is closed.
type followedHandler struct {
	ackHandler
	followed chan bool
	gate     chan struct{}
}

func (h followedHandler) Begin(_ context.Context, _ *Session, r *Request) Answer {
	h.followed <- r.Followed
	return func(ctx context.Context) (protocol.Response, error) {
		select {
		case <-h.gate:
			return &protocol.ProduceResponse{}, nil
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

func TestOnlyClientsThatPipelineAreFollowed(t *testing.T) {
	const size = 256 << 10
	for _, inFlight := range []int{1, pipelineDepth - 1, pipelineDepth + 1} {
		h := followedHandler{followed: make(chan bool, 1), gate: make(chan struct{})}
		c, frame, followed := clientOf(t, h), request(0, produceOf(size), 9), false
		for range inFlight {
			c.send(frame)
			followed = <-h.followed || followed
		}
		close(h.gate)
		for range inFlight {
			c.answer()
		}
		for range missBytes / size {
			c.send(frame)
			followed = <-h.followed || followed
			c.answer()
		}
		if want := inFlight > pipelineDepth; followed != want {
			t.Errorf("with %d requests in flight, one was expected to be followed: %v, want %v", inFlight, followed, want)
		}
	}
}
