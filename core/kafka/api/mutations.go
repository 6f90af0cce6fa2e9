package api

import (
	"errors"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/controller"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/quota"
	"github.com/quorate/quorate/protocol"
)

// The first versions that support THROTTLING_QUOTA_EXCEEDED. Older clients are served and then throttled.
const (
	createTopicsKnowsQuota     = 6
	deleteTopicsKnowsQuota     = 5
	createPartitionsKnowsQuota = 3
)

// maxMutationPause keeps an older client's next request within the usual request timeout of 30 s.
const maxMutationPause = 20 * time.Second

// maxUnknownCharge bounds the charge for a request whose outcome is unknown, in partitions. Its counts
// have not been validated, and an absurd one would exhaust the quota for years.
const maxUnknownCharge = 10_000

var errMutationQuota = protocol.Errorf(protocol.ThrottlingQuotaExceeded, "controller_mutation_rate is exceeded: retry after throttle_time_ms")

// mutations applies controller_mutation_rate to one request (KIP-599). Topics are admitted until
// the quota is overdrawn. Only partitions that were really created or deleted are charged, unless the
// outcome is unknown.
type mutations struct {
	meter    meter
	images   metadata.Images
	before   *metadata.Image
	strict   bool
	balance  float64
	admitted map[string]bool
	asked    float64 // partitions that the admitted topics would create or delete
	timedOut bool
}

// mutations begins a request. Topics are refused only if strict is set.
func (t *throttler) mutations(s *Session, strict bool) *mutations {
	m := &mutations{meter: t.meter(s, quota.Mutation), images: t.images, before: t.images.Current(), strict: strict}
	m.meter.conn = 0 // all connections share one debt, because all are refused until it is paid off
	if m.meter.limited() {
		m.balance, m.admitted = m.meter.balance(), map[string]bool{}
	}
	return m
}

// refuses reports whether the quota forbids bringing a topic to a number of partitions.
func (m *mutations) refuses(topic string, partitions int) bool {
	if !m.meter.limited() {
		return false
	}
	if m.strict && m.balance < m.asked {
		return true
	}
	m.asked += m.cost(topic, partitions)
	m.admitted[topic] = true
	return false
}

// refusesNew is like refuses, but for a new topic. The default number of partitions is estimated as one.
func (m *mutations) refusesNew(t kmsg.CreateTopicsRequestTopic) bool {
	_, exists := m.before.Topic(t.Topic)
	return !exists && m.refuses(t.Topic, max(int(t.NumPartitions), len(t.ReplicaAssignment), 1))
}

func (m *mutations) cost(topic string, partitions int) float64 {
	return math.Abs(float64(partitions - partitionCount(m.before, topic)))
}

// failed notes that the controller's answer did not arrive. After a timeout the change may still be
// applied, so it is charged anyway. Otherwise a short timeout would bypass the quota.
func (m *mutations) failed(err error) {
	m.timedOut = protocol.CodeOf(err) == protocol.RequestTimedOut && !errors.Is(err, controller.ErrNoController)
}

// settle charges what the request has changed, and returns the client's pause.
func (m *mutations) settle() time.Duration {
	after, changed := m.images.Current(), 0.0
	for topic := range m.admitted {
		changed += m.cost(topic, partitionCount(after, topic))
	}
	if m.timedOut {
		changed = max(changed, min(m.asked, maxUnknownCharge))
	}
	pause := m.meter.charge(changed)
	if m.strict || changed == 0 { // refusals enforce the quota, or there was nothing to limit
		return min(pause, pauseStep)
	}
	return min(pause, maxMutationPause)
}

func partitionCount(img *metadata.Image, topic string) int {
	if t, ok := img.Topic(topic); ok {
		return len(t.Partitions)
	}
	return 0
}
