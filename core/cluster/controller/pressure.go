package controller

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/consensus/sdk/monotonic"
	"github.com/quorate/quorate/protocol"
)

const (
	// pressureGrace is how long the backend may push back before requests are refused, so that a
	// short burst is tolerated.
	pressureGrace = 100 * time.Millisecond
	// minThrottle and maxThrottle bound how long a client is told to wait. Kafka's bound is the
	// length of its quota's window, a second by default.
	minThrottle = 10 * time.Millisecond
	maxThrottle = time.Second
)

// pressure tracks how long the backend has been answering OVERLOADED because proposals arrive
// faster than it accepts them. It is safe for concurrent use.
type pressure struct {
	since monotonic.Instant // zero without pressure
}

// note records that a proposal was pushed back, and reports whether it is the first.
func (p *pressure) note(now time.Time) (first bool) { return p.since.CompareAndSwap(time.Time{}, now) }

// ease records that a proposal was accepted, and reports whether there was pressure.
func (p *pressure) ease() bool { return p.since.Clear() }

// lasts returns how long the backend has been pushing back.
func (p *pressure) lasts(now time.Time) time.Duration {
	since := p.since.Load()
	if since.IsZero() {
		return 0
	}
	return max(now.Sub(since), 1)
}

// throttle returns the throttle time for a client whose request was delayed by d.
func throttle(d time.Duration) time.Duration {
	if d <= 0 {
		return 0
	}
	return min(max(d, minThrottle), maxThrottle)
}

// slowDown adds the delay to a client's response. Brokers are not throttled.
func slowDown(resp kmsg.Response, held time.Duration) {
	if resp == nil || isDirect(resp.RequestKind()) {
		return
	}
	if r, ok := resp.(kmsg.SetThrottleResponse); ok && held > 0 {
		r.SetThrottle(int32(throttle(held).Milliseconds()))
	}
}

// throttled is the response to a request that is refused because too many are queued: each of its
// topics gets THROTTLING_QUOTA_EXCEEDED. It is nil for request types and versions that do not
// support the code (KIP-599); such requests wait instead.
func throttled(req kmsg.Request) kmsg.Response {
	code, message := result(protocol.Errorf(protocol.ThrottlingQuotaExceeded,
		"the metadata log cannot keep up with changes; nothing was changed, try again after throttle_time_ms"))
	switch req := req.(type) {
	case *kmsg.CreateTopicsRequest:
		if req.Version < 6 {
			return nil
		}
		resp := kmsg.NewPtrCreateTopicsResponse()
		for _, t := range req.Topics {
			out := kmsg.NewCreateTopicsResponseTopic()
			out.Topic, out.ErrorCode, out.ErrorMessage = t.Topic, code, message
			resp.Topics = append(resp.Topics, out)
		}
		return resp
	case *kmsg.DeleteTopicsRequest:
		if req.Version < 5 {
			return nil
		}
		resp := kmsg.NewPtrDeleteTopicsResponse()
		for _, name := range req.TopicNames {
			out := kmsg.NewDeleteTopicsResponseTopic()
			out.Topic, out.ErrorCode, out.ErrorMessage = &name, code, message
			resp.Topics = append(resp.Topics, out)
		}
		for _, t := range req.Topics {
			out := kmsg.NewDeleteTopicsResponseTopic()
			out.Topic, out.TopicID, out.ErrorCode, out.ErrorMessage = t.Topic, t.TopicID, code, message
			resp.Topics = append(resp.Topics, out)
		}
		return resp
	case *kmsg.CreatePartitionsRequest:
		if req.Version < 3 {
			return nil
		}
		resp := kmsg.NewPtrCreatePartitionsResponse()
		for _, t := range req.Topics {
			out := kmsg.NewCreatePartitionsResponseTopic()
			out.Topic, out.ErrorCode, out.ErrorMessage = t.Topic, code, message
			resp.Topics = append(resp.Topics, out)
		}
		return resp
	}
	return nil
}

// refuse returns the response, with a throttle time, for a refused request, or nil to accept the
// request.
func (t *term) refuse(req kmsg.Request, now time.Time) kmsg.Response {
	held := t.pressure.lasts(now)
	if len(t.mailbox) < cap(t.mailbox) && held < pressureGrace {
		return nil
	}
	resp := throttled(req)
	if resp != nil {
		resp.SetVersion(req.GetVersion())
		slowDown(resp, max(held, pressureGrace))
	}
	return resp
}
