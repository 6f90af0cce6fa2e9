package telemetry

import (
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/quota"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/record"
)

// Receiver tells clients what to push and receives their pushes.
type Receiver struct {
	rules  atomic.Pointer[rules]
	intake intake
	store  *store
	pushes *prometheus.CounterVec
	log    *slog.Logger
}

// NewReceiver returns a receiver without subscriptions, which exports to reg.
func NewReceiver(log *slog.Logger, reg prometheus.Registerer) *Receiver {
	r := &Receiver{
		intake: intake{limiter: quota.NewLimiter()},
		store:  newStore(storeBytes),
		pushes: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "quorate_telemetry_pushes_total",
			Help: "Pushes of client metrics, by error code.",
		}, []string{"error"}),
		log: log.With("component", "telemetry"),
	}
	r.rules.Store(&rules{})
	reg.MustRegister(r.store, r.pushes)
	return r
}

// OnImage takes the subscriptions from an image. Calls must not overlap.
func (r *Receiver) OnImage(_, img *metadata.Image) {
	next := rules{}
	for _, name := range img.ConfigNames(metadata.ClientMetricsResource) {
		rule, err := r.rules.Load().parse(name, img.Config(metadata.ConfigResource{Type: metadata.ClientMetricsResource, Name: name}))
		if err != nil {
			r.log.Error("ignoring an invalid client metrics subscription", "subscription", name, "error", err)
			continue
		}
		next[name] = rule
	}
	r.rules.Store(&next)
}

// Subscription returns what a client has to push.
func (r *Receiver) Subscription(c Client) Subscription { return r.rules.Load().of(c) }

// Push is one PushTelemetry request.
type Push struct {
	Client       Client
	Subscription int32
	Terminating  bool // the client is closing, and may push ahead of its interval
	Codec        record.Codec
	Payload      []byte // OpenTelemetry's MetricsData
}

// Receive replaces a client's metrics. maxBytes bounds the payload, before and after it is
// decompressed. The error is a *protocol.Error.
func (r *Receiver) Receive(p Push, maxBytes int) error {
	err := r.receive(p, maxBytes)
	r.pushes.WithLabelValues(protocol.CodeOf(err).String()).Inc()
	return err
}

func (r *Receiver) receive(p Push, maxBytes int) error {
	if p.Client.Instance == [16]byte{} {
		return protocol.Errorf(protocol.InvalidRequest, "the push has no client instance id")
	}
	s := r.Subscription(p.Client)
	if p.Subscription != s.ID() {
		return protocol.Errorf(protocol.UnknownSubscriptionID, "the subscription has changed")
	}
	if len(s.Prefixes) == 0 {
		return nil
	}
	next := report{sender: p.Client.sender(), at: time.Now(), interval: s.Interval, terminating: p.Terminating, subscription: p.Subscription}
	if err := r.store.admit(p.Client.Instance, next); err != nil {
		return err
	}
	var err error
	if next.series, next.bytes, err = r.intake.read(p, s, maxBytes); err != nil {
		return err
	}
	return r.store.put(p.Client.Instance, next)
}
