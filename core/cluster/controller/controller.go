package controller

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/grayfailure"
	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/protocol"
)

// Prober checks whether a broker's process is running. *interbroker.Pool implements it.
type Prober interface {
	Probe(ctx context.Context, broker int32) interbroker.ProbeResult
}

// Controller makes the cluster's decisions while this broker's replica leads the metadata log.
type Controller struct {
	cfg    Config
	client consensus.Client
	images *metadata.Loader
	prober Prober
	log    *slog.Logger
	active atomic.Pointer[term] // nil while another broker is the active controller

	stepDownHistory stepDownHistory
	// looping lasts for one iteration of the term's loop, and proposing for one proposal.
	looping, proposing grayfailure.Step
	// uncommitted is the last proposal, unless that has been committed.
	uncommitted atomic.Pointer[proposed]
}

// New returns a controller. probe may be nil, in which case a broker is not fenced until
// its session expires.
func New(cfg Config, client consensus.Client, images *metadata.Loader, probe Prober, log *slog.Logger) *Controller {
	return &Controller{cfg: cfg, client: client, images: images, prober: probe, log: log.With("component", "controller")}
}

// Run acts as the controller for each term in which this replica leads, and
// returns nil when ctx ends. An error means that the metadata log belongs to
// another cluster.
func (c *Controller) Run(ctx context.Context) error {
	var overseeing sync.WaitGroup
	defer overseeing.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if c.cfg.Oversight != nil {
		overseeing.Go(func() { c.stepDownIfUnfit(ctx) })
	}
	for ctx.Err() == nil {
		lead, changed := c.client.LeaderFor(consensus.Metadata)
		if lead.Role != consensus.LeaderReady {
			select {
			case <-changed:
			case <-ctx.Done():
			}
			continue
		}
		if err := c.lead(ctx, lead); err != nil {
			return err
		}
		// Usually leadership has changed by now. If it has not, the backend rejected its own leader's
		// proposal: pause before retrying.
		sleep.OrSignal(ctx, c.cfg.HeartbeatInterval, changed)
	}
	return nil
}

// OldestStep returns the age of the active controller's proposal or loop iteration, whichever is older. A proposal
// that outlives the leadership waits for the next leader, which is not this broker's fault.
func (c *Controller) OldestStep() time.Duration {
	lead, _ := c.client.LeaderFor(consensus.Metadata)
	if t := c.active.Load(); t == nil || !leads(lead) || lead.Term != t.number {
		return c.looping.Age()
	}
	return max(c.looping.Age(), c.proposing.Age())
}

// lead runs one term, once this replica has applied everything committed in earlier terms.
func (c *Controller) lead(ctx context.Context, lead consensus.Leadership) error {
	if !c.catchUp(ctx, lead) {
		return nil
	}
	img := c.images.Current()
	if img.Gate.Term != lead.Term {
		return nil // another term has begun already
	}
	if img.Switch.Step == metadata.HandedOver {
		return nil // lead is from the old log; the new one may use the same term
	}
	if img.ClusterID != "" && img.ClusterID != c.cfg.ClusterID {
		return fmt.Errorf("the metadata log belongs to cluster %q, this broker to %q", img.ClusterID, c.cfg.ClusterID)
	}
	c.log.Info("controller active", "term", lead.Term, "index", img.Index)
	t := newTerm(c, lead, img)
	c.looping.Begin()
	t.run(ctx)
	c.looping.End()
	c.log.Info("controller resigned", "term", lead.Term)
	return nil
}

// catchUp waits for the entry that made this replica ready. It returns false if
// the leadership ends first.
func (c *Controller) catchUp(ctx context.Context, lead consensus.Leadership) bool {
	for {
		newer := c.images.Changed()
		now, changed := c.client.LeaderFor(consensus.Metadata)
		if now.Role != consensus.LeaderReady || now.Term != lead.Term {
			return false
		}
		if c.images.Current().Index >= lead.ReadyIndex {
			return true
		}
		select {
		case <-newer:
		case <-changed:
		case <-ctx.Done():
			return false
		}
	}
}

// Handle decides one of the requests listed in decide.go.
//
// It returns once the decision is committed and visible in this broker's image; index is the
// metadata index that the response depends on, or 0. The error is NOT_CONTROLLER if the request was
// certainly not decided, and ctx's error if it may still be decided.
func (c *Controller) Handle(ctx context.Context, req kmsg.Request) (resp kmsg.Response, index uint64, err error) {
	t := c.active.Load()
	if t == nil {
		return nil, 0, errNotController()
	}
	t.clocks.note(req, nodesOf(c.images.Current(), c.cfg.Oversight))
	resp, index, err = t.handle(ctx, req)
	if err == nil { // with the newer image, which has a broker that has just joined
		t.clocks.tell(resp, nodesOf(c.images.Current(), c.cfg.Oversight))
	}
	return resp, index, err
}

func (t *term) handle(ctx context.Context, req kmsg.Request) (resp kmsg.Response, index uint64, err error) {
	if beat, ok := req.(*kmsg.BrokerHeartbeatRequest); ok {
		if resp := t.noteHeartbeat(beat, time.Now()); resp != nil {
			return resp, 0, nil
		}
	}
	if registration, ok := req.(*kmsg.BrokerRegistrationRequest); ok {
		if _, known := t.c.images.Current().Broker(registration.BrokerID); known {
			t.live.knock(registration.BrokerID, time.Now())
		}
	}
	return t.submit(ctx, req)
}

func errNotController() error {
	return protocol.Errorf(protocol.NotController, "this broker is not the active controller")
}
