package api

import (
	"context"
	"math"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/quota"
	"github.com/quorate/quorate/protocol"
)

// throttler charges clients against their quotas.
type throttler struct {
	images  Images
	limiter *quota.Limiter
}

// meter charges one connection against one of its quotas. The zero meter has no limit.
type meter struct {
	limiter *quota.Limiter
	limit   quota.Limit
	conn    uint64
}

func (t *throttler) meter(s *Session, k quota.Kind) meter {
	if s.Kind == Cluster {
		return meter{}
	}
	limit, ok := t.images.Current().Quotas().Limit(k, strings.TrimPrefix(s.Principal, acl.UserPrefix), s.ClientID)
	if !ok {
		return meter{}
	}
	return meter{t.limiter, limit, s.ID}
}

// quotasChanged returns a function that reports whether a client's quotas differ from those in since.
func (t *throttler) quotasChanged(s *Session, since *metadata.Image) func() bool {
	user := strings.TrimPrefix(s.Principal, acl.UserPrefix)
	before := since.Quotas().Effective(user, s.ClientID)
	return func() bool { return t.images.Current().Quotas().Effective(user, s.ClientID) != before }
}

func (m meter) limited() bool { return m.limiter != nil }

// charge records usage and returns how long the connection has to pause.
func (m meter) charge(amount float64) time.Duration {
	if !m.limited() {
		return 0
	}
	return m.limiter.Charge(time.Now(), m.limit, m.conn, amount)
}

// maxRequestPause bounds the pause for request time, as in Kafka: it is wall-clock time,
// and a broker stall must not cost a consumer its session.
const maxRequestPause = time.Second

// chargeTime is like charge, but for the request quota.
func (m meter) chargeTime(d time.Duration) time.Duration {
	if !m.limited() {
		return 0
	}
	percent := min(100*d.Seconds(), m.limit.Rate*maxRequestPause.Seconds())
	if m.balance() < -m.limit.Rate*maxDebtSeconds {
		return maxRequestPause // more debt would only outlast the load
	}
	return min(m.charge(percent), maxRequestPause)
}

func (m meter) balance() float64 { return m.limiter.Balance(time.Now(), m.limit) }

type throttledResponse interface {
	kmsg.ThrottleResponse
	kmsg.SetThrottleResponse
}

// throttle raises a response's throttle_time_ms to the pause. The server mutes the connection for
// that long when it sends the response (KIP-219).
func throttle(resp protocol.Response, pause time.Duration) {
	if r, ok := resp.(throttledResponse); ok && pause > 0 {
		millis, _ := r.Throttle()
		r.SetThrottle(max(millis, int32(pause.Milliseconds())))
	}
}

// makeLiftable lets a change of the client's quotas end the pause that a response announces. The
// response reports at most pauseStep, and muting enforces the rest.
func (t *throttler) makeLiftable(s *Session, r *Request, since *metadata.Image, resp protocol.Response) {
	throttled, ok := resp.(throttledResponse)
	if !ok || s.Kind == Cluster {
		return
	}
	if millis, _ := throttled.Throttle(); millis > 0 {
		r.UnmuteWhen(t.quotasChanged(s, since))
		r.Mute(time.Duration(millis) * time.Millisecond)
		throttled.SetThrottle(min(millis, int32(pauseStep.Milliseconds())))
	}
}

// waitingCost is the maximum request time charged for a step that waits for records, other
// members, replicas or the controller. Go does not measure the CPU time of a goroutine.
const waitingCost = 100 * time.Microsecond

// waitedKey is the context key of a request's total waiting time, a *time.Duration.
type waitedKey struct{}

// noteWait exempts a wait from the request quota, for a handler that is otherwise charged in full.
func noteWait(ctx context.Context, d time.Duration) {
	if waited, ok := ctx.Value(waitedKey{}).(*time.Duration); ok {
		*waited += d
	}
}

// workOf returns how much of a handler's elapsed time counts against the request quota.
func workOf(key kmsg.Key, elapsed time.Duration) time.Duration {
	switch key {
	case kmsg.Metadata, kmsg.ListOffsets, kmsg.OffsetForLeaderEpoch, kmsg.DescribeACLs, kmsg.DescribeConfigs,
		kmsg.DescribeLogDirs, kmsg.ListPartitionReassignments, kmsg.DescribeClientQuotas, kmsg.DescribeUserSCRAMCredentials,
		kmsg.DescribeCluster, kmsg.DescribeProducers, kmsg.PushTelemetry, kmsg.ListConfigResources, kmsg.DescribeTopicPartitions:
		return elapsed
	}
	return min(elapsed, waitingCost)
}

const (
	// pauseStep is the part of a pause that one response reports. Clients sleep for
	// throttle_time_ms, and the broker cannot wake them when the quota changes.
	pauseStep = 500 * time.Millisecond
	// maxUnreported bounds the rest of a producer's pause, during which its requests wait unread.
	// Five pipelined requests then stay within the usual request timeout of 30 s.
	maxUnreported = 5 * time.Second
	// maxProducerPause bounds the pause of a producer whose requests are too large for maxUnreported.
	maxProducerPause = 30 * time.Second
	// maxNewProducerDelay bounds the wait of a new producer. If it timed out, it would reconnect and never be admitted.
	maxNewProducerDelay = 10 * time.Second
)

// chargeProduced is like charge, but for the produce quota. It prefers pauses that the broker can end.
func (m meter) chargeProduced(bytes int) time.Duration {
	if !m.limited() {
		return 0
	}
	return m.limiter.ChargeInSteps(time.Now(), m.limit, m.conn, float64(bytes), pauseStep+maxUnreported, maxProducerPause)
}

// producerThrottle returns the part of a producer's pause that goes into throttle_time_ms.
func producerThrottle(pause time.Duration) time.Duration {
	return max(min(pause, pauseStep), pause-maxUnreported)
}

// delayNewProducer delays a connection's first Produce request for as long as its quota is
// overdrawn. Otherwise a producer could skip every pause by reconnecting.
func (t *throttler) delayNewProducer(ctx context.Context, s *Session, r *Request) error {
	if !r.FirstProduce {
		return nil
	}
	img, m := t.images.Current(), t.meter(s, quota.Produce)
	if !m.limited() {
		return nil
	}
	seconds := min(max(0, -m.balance()/m.limit.Rate), maxNewProducerDelay.Seconds())
	r.UnmuteWhen(t.quotasChanged(s, img))
	return r.Delay(ctx, time.Duration(seconds*float64(time.Second)))
}

const (
	// fetchSeconds limits a response to this many seconds' worth of the rate, to keep pauses short.
	fetchSeconds = 0.25
	// maxDebtSeconds is how far a quota can be overdrawn before all its fetches return nothing.
	// This stops consumers that reconnect instead of pausing.
	maxDebtSeconds = 10
	// fetchSlack is the longest remaining pause that is carried over instead of causing an empty response.
	fetchSlack = 50 * time.Millisecond
)

// fetchAllowance lowers the size of a response to what the quota allows. If the consumer still
// has to pause, the response must be empty.
func (m meter) fetchAllowance(maxBytes int) (allowed int, pause time.Duration) {
	if !m.limited() {
		return maxBytes, 0
	}
	if m.balance() < -m.limit.Rate*maxDebtSeconds {
		return 0, pauseStep
	}
	if rest := m.charge(0); rest > fetchSlack {
		return 0, min(rest, pauseStep)
	}
	return int(min(float64(maxBytes), math.Ceil(m.limit.Rate*fetchSeconds))), 0
}
