// Package copier fetches the records of the mirrored partitions that a broker leads, and appends them with their offsets.
// The rules are in the DESIGN.md of package mirror.
package copier

import (
	"context"
	"log/slog"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/core/cluster/controller"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/clustertime"
	"github.com/quorate/quorate/core/replication/mirror/source"
	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/core/storage/log"
)

// ID identifies a partition here.
type ID struct {
	Topic     metadata.UUID
	Partition int32
}

// Log is a replica on this broker. *replica.Partition implements it.
type Log interface {
	State() replica.PartitionState
	Producers() ([]log.Producer, error)
	ReadLocal(from int64, maxBytes int) ([]byte, error)
	AppendCopy(epoch int32, batches []byte) (replica.Appended, error)
	AwaitAcks(ctx context.Context, a replica.Appended, acks int16) error
	FollowStart(ctx context.Context, epoch int32, offset int64) error
}

// Logs finds a replica on this broker.
type Logs func(ID) (Log, error)

// Images gives the committed metadata. *metadata.Loader implements it.
type Images interface {
	Current() *metadata.Image
	Changed() <-chan struct{}
}

// Controller returns once this broker's image shows a change. controller.Reporter implements it.
type Controller interface {
	ChangeMirror(context.Context, controller.MirrorChange) (controller.MirrorOutcome, error)
}

// Config connects a Copier to its broker.
type Config struct {
	BrokerID   int32
	Sources    map[string]source.Config
	Images     Images
	Logs       Logs
	Controller Controller
	Clock      *clustertime.Cluster // nil means the machine's
}

// Copier copies for all mirrors. It is a prometheus.Collector.
type Copier struct {
	cfg    Config
	log    *slog.Logger
	copied *prometheus.CounterVec
	meters sync.Map // by source: *meters
}

// New returns a Copier, which does nothing until Run.
func New(cfg Config, logger *slog.Logger) *Copier {
	return &Copier{cfg: cfg, log: logger, copied: prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "quorate_mirror_copied_bytes_total", Help: "Bytes that this broker has copied from a mirror's source.",
	}, []string{"source"})}
}

// Run copies until ctx ends.
func (c *Copier) Run(ctx context.Context) {
	ForEachMirror(ctx, c.cfg.Images, func(ctx context.Context, name string) {
		own := &meters{total: c.copied.WithLabelValues(name)}
		c.meters.Store(name, own)
		defer c.meters.Delete(name)
		defer c.copied.DeleteLabelValues(name)
		l := &link{cfg: &c.cfg, name: name, log: c.log.With("source", name), meters: own, fetchers: map[int32]*fetcher{}}
		l.run(ctx)
	})
}

// ForEachMirror runs f in a goroutine for each mirror, with a context that ends when the mirror is deleted. It returns when ctx
// has ended and all of them have returned.
func ForEachMirror(ctx context.Context, images Images, f func(ctx context.Context, name string)) {
	stops := map[string]func(){}
	for {
		changed := images.Changed()
		img, ended := images.Current(), ctx.Err() != nil
		for name, stop := range stops {
			if _, exists := img.Mirror(name); !exists || ended {
				stop()
				delete(stops, name)
			}
		}
		if ended {
			return
		}
		for _, m := range img.Mirrors() {
			if stops[m.Source] == nil {
				stops[m.Source] = spawn(ctx, func(ctx context.Context) { f(ctx, m.Source) })
			}
		}
		select {
		case <-ctx.Done():
		case <-changed:
		}
	}
}

// spawn runs f in a goroutine. stop cancels it and waits for it.
func spawn(ctx context.Context, f func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		f(ctx)
	}()
	return func() {
		cancel()
		<-done
	}
}
