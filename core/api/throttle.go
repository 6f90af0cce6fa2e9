package api

import (
	"math"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/acl"
	"github.com/quorate/quorate/core/quota"
	"github.com/quorate/quorate/protocol"
)

// meter charges one connection against one of its quotas. The zero meter has no limit.
type meter struct {
	limiter *quota.Limiter
	limit   quota.Limit
	conn    uint64
}

func (a *API) meter(s *Session, k quota.Kind) meter {
	if s.Kind == Cluster {
		return meter{}
	}
	limit, ok := a.images.Current().Quotas().Limit(k, strings.TrimPrefix(s.Principal, acl.UserPrefix), s.ClientID)
	if !ok {
		return meter{}
	}
	return meter{a.limiter, limit, s.ID}
}

func (m meter) limited() bool { return m.limiter != nil }

// charge records usage and returns how long the connection has to pause.
func (m meter) charge(amount float64) time.Duration {
	if !m.limited() {
		return 0
	}
	return m.limiter.Charge(time.Now(), m.limit, m.conn, amount)
}

// maxRequestPause bounds the pause for request time, as in Kafka: the time is measured by the
// clock, and a stall of the broker must not cost a consumer its session.
const maxRequestPause = time.Second

// chargeTime is charge for the request quota.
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

// throttle raises a response's throttle_time_ms to the pause. The server mutes the connection for
// that long when it sends the response (KIP-219).
func throttle(resp protocol.Response, pause time.Duration) {
	r, ok := resp.(interface {
		kmsg.ThrottleResponse
		kmsg.SetThrottleResponse
	})
	if ok && pause > 0 {
		millis, _ := r.Throttle()
		r.SetThrottle(max(millis, int32(pause.Milliseconds())))
	}
}

// waitingCost is the most request time that is charged for a step that waits for records, other
// members, replicas or the controller. Go does not measure the CPU time of a goroutine.
const waitingCost = 100 * time.Microsecond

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
	// fetchSeconds is how much of its rate a consumer gets in one response. Small responses keep
	// pauses short, so that a changed quota applies soon.
	fetchSeconds = 0.25
	// maxDebtSeconds is how far a quota can be overdrawn before fetches return nothing. This stops
	// consumers that reconnect instead of pausing.
	maxDebtSeconds = 10
	// overdrawnPause is the pause after such an empty response.
	overdrawnPause = time.Second
)

// fetchAllowance lowers the size of a response to what the quota allows. If ok is false, the
// response must be empty.
func (m meter) fetchAllowance(maxBytes int) (allowed int, ok bool) {
	if !m.limited() {
		return maxBytes, true
	}
	return int(min(float64(maxBytes), math.Ceil(m.limit.Rate*fetchSeconds))), m.balance() >= -m.limit.Rate*maxDebtSeconds
}
