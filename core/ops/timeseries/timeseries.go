package timeseries

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/quorate/quorate/consensus/sdk/monotonic"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/clustertime"
	"github.com/quorate/quorate/core/coordinator/group"
	"github.com/quorate/quorate/core/ops/impersonation"
	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/core/storage/log"
)

const (
	// Step is the time between two points of a history.
	Step = 10 * time.Second
	// Window is how far a history reaches back.
	Window = time.Hour

	windowSteps = int(Window / Step)
	// askWait bounds a question to a node that responds, but is slow. Package impersonation detects a silent one sooner.
	askWait = 4 * time.Second
)

// ErrForbidden is returned for the cluster's figures to a person who may not describe the cluster.
var ErrForbidden = errors.New("the cluster's throughput requires the Describe permission on the cluster")

// Replicas is the part of replica.Manager that a History reads.
type Replicas interface {
	Traffic() (topics map[metadata.UUID]replica.Traffic, total replica.Traffic)
	Extents() []replica.Extent
	TimeAt(topic metadata.UUID, partition int32, offset int64, isolation replica.Isolation) (log.Ahead, error)
}

// Groups is the part of group.Coordinator that a History reads.
type Groups interface {
	Positions(ctx context.Context, limit int) ([]group.Position, error)
}

// Config connects a History to its broker. Every field is required.
type Config struct {
	Dialer   *impersonation.Dialer
	Image    func() *metadata.Image
	Replicas Replicas
	Groups   Groups
	Clock    *clustertime.Cluster // gives records their ages
	// MayDescribe applies the ACLs.
	MayDescribe func(impersonation.Identity, acl.Resource) bool
}

// History answers for the whole cluster.
type History struct {
	cfg     Config
	traffic *recorder
	sampler *sampler
	times   timeCache
	surveys singleflight.Group
	recent  atomic.Pointer[Survey] // nil once it is older than surveyLife

	askThroughput *impersonation.Question[struct{}, nodeThroughput]
	askRates      *impersonation.Question[struct{}, map[string]Rate]
	askOffsets    *impersonation.Question[struct{}, nodeOffsets]
	askTimes      *impersonation.Question[[]topicOffsets, []int64]
}

// New returns a History that answers other nodes. It must be called before the broker runs.
func New(cfg Config) *History {
	h := &History{cfg: cfg, traffic: newRecorder(cfg.Replicas, time.Now()), sampler: newSampler()}
	h.askThroughput = impersonation.NewQuestion(cfg.Dialer, "throughput", func(context.Context, struct{}) (nodeThroughput, error) {
		return h.traffic.throughput(time.Now()), nil
	})
	h.askRates = impersonation.NewQuestion(cfg.Dialer, "topic-rates", func(context.Context, struct{}) (map[string]Rate, error) {
		return h.traffic.topicRates(cfg.Image(), time.Now()), nil
	})
	h.askOffsets = impersonation.NewQuestion(cfg.Dialer, "offsets", h.ownOffsets)
	h.askTimes = impersonation.NewQuestion(cfg.Dialer, "record-times", h.ownTimes)
	return h
}

// Run records until ctx ends.
func (h *History) Run(ctx context.Context) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { h.sampler.run(ctx, h.sample) })
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(time.Until(monotonic.Next(time.Now(), Step))): // the same moments on every node
			h.traffic.record(time.Now())
			h.times.expire(time.Now())
		}
	}
}

// Absence is a node whose share is missing, in whole or in part.
type Absence struct {
	Broker int32
	Reason string // a sentence without a full stop that names the broker
}

// Missing lists the absent nodes by id.
type Missing []Absence

// askAll returns the answers of the nodes that gave one.
func askAll[Result any](ctx context.Context, q *impersonation.Question[struct{}, Result]) (answers []impersonation.Reply[Result], missing Missing) {
	ctx, cancel := context.WithTimeout(ctx, askWait)
	defer cancel()
	for _, r := range q.AskAll(ctx, struct{}{}) {
		if r.Err != nil {
			missing = append(missing, Absence{r.Broker, r.Err.Error()})
			continue
		}
		answers = append(answers, r)
	}
	return answers, missing
}

// mayDescribe returns a function that applies the ACLs for one type of resource, once for each name.
func (h *History) mayDescribe(who impersonation.Identity, kind acl.ResourceType) func(name string) bool {
	decided := map[string]bool{}
	return func(name string) bool {
		allowed, ok := decided[name]
		if !ok {
			allowed = h.cfg.MayDescribe(who, acl.Resource{Type: kind, Name: name})
			decided[name] = allowed
		}
		return allowed
	}
}
