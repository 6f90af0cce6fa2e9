// Package mirror makes read-only topics follow another cluster with the same offsets, and promotes them to ordinary ones.
//
// On every broker, package copier copies the records. On the controller's broker, this package copies the list of topics,
// their settings, groups' offsets and settings, ACLs and quotas, and carries out operators' commands. DESIGN.md has the invariants.
package mirror

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/mirror/copier"
	"github.com/quorate/quorate/core/replication/mirror/offsetmessages"
)

// policy returns the settings by which this cluster authorizes requests.
func (c *Config) policy(img *metadata.Image) acl.Policy {
	return img.BrokerConfig(c.BrokerID, c.Static).Policy()
}

// Config connects a Service to its broker.
type Config struct {
	copier.Config
	Static metadata.Static
	Peers  interbroker.Caller
	// Ready is closed once the images are current and the logs are open.
	Ready <-chan struct{}
	// ControllerID returns the broker whose controller is active, if it is known.
	ControllerID func() (int32, bool)
	// ActiveTerm returns the term of this broker's controller, if that is active.
	ActiveTerm func() (uint64, bool)
	// Coordinator returns a group's coordinator, or -1. It creates the offsets topic if necessary.
	Coordinator func(ctx context.Context, group string) int32
	// CopyOffsets stores offsets with this broker's coordinator.
	CopyOffsets func(context.Context, offsetmessages.Reading, offsetmessages.Group) (offsetmessages.Outcome, error)
}

// Service is a broker's part in all mirrors. It is safe for concurrent use.
type Service struct {
	cfg       Config
	log       *slog.Logger
	copier    *copier.Copier
	overseers map[string]*overseer // for each configured source
	readings  atomic.Uint64
	problems  *prometheus.GaugeVec
}

// New returns a Service, and adds what it answers for other brokers to calls.
func New(cfg Config, calls interbroker.Calls, log *slog.Logger, metrics prometheus.Registerer) *Service {
	log = log.With("component", "mirror")
	s := &Service{cfg: cfg, log: log, copier: copier.New(cfg.Config, log), overseers: map[string]*overseer{}}
	s.problems = prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: "quorate_mirror_problems", Help: "Failures in the last attempt to copy a source's topics, settings, offsets and ACLs. Only the controller reports it.",
	}, []string{"source"})
	for name := range cfg.Sources {
		s.overseers[name] = newOverseer(s, name)
	}
	metrics.MustRegister(s.copier, s.problems)
	s.register(calls)
	return s
}

// Run mirrors until ctx ends. It returns nil.
func (s *Service) Run(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return nil
	case <-s.cfg.Ready:
	}
	var copying sync.WaitGroup
	copying.Go(func() { s.copier.Run(ctx) })
	copier.ForEachMirror(ctx, s.cfg.Images, func(ctx context.Context, name string) { s.overseer(name).run(ctx) })
	copying.Wait()
	for _, o := range s.overseers {
		o.disconnect()
	}
	return nil
}

// overseer returns a source's overseer. That of an unknown source fails to connect, and says why.
func (s *Service) overseer(name string) *overseer {
	if o := s.overseers[name]; o != nil {
		return o
	}
	return newOverseer(s, name)
}
