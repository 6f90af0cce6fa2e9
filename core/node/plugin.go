package node

import (
	"context"
	"log/slog"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/core/replication/loglet"
)

// plugin is a launched backend: a *host.Host or a *host.Embedded.
type plugin interface {
	loglet.Backend
	SubscribeSharing(ctx context.Context, g consensus.GroupID, from uint64, handle func(consensus.Batch) error) error
}

// embedder is Options.Embed.
type embedder func(name string) (consensus.Backend, error)

// launch starts a backend in this process, or in one of its own if e is nil.
func (e embedder) launch(ctx context.Context, spec host.Spec, log *slog.Logger) (plugin, error) {
	if e == nil {
		return host.Launch(ctx, spec, log)
	}
	backend, err := e(spec.Name)
	if err != nil {
		return nil, err
	}
	return host.Embed(ctx, backend, spec, log)
}
