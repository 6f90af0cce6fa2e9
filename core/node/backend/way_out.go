package backend

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/core/adminclient/diagnosis"
	"github.com/quorate/quorate/core/cluster/backendswitch"
	"github.com/quorate/quorate/core/cluster/stalediskguard"
	"github.com/quorate/quorate/core/humanize"
)

// WithWayOut tells the operator how to leave a backend that has failed to open a cluster's existing log.
// onStore reports that a store keeps that log, instead of this node.
func WithWayOut(err error, spec host.Spec, onStore bool) error {
	exit, ok := errors.AsType[*host.ExitError](err)
	if !ok || exit.Code == consensus.ExitLocked || replaceAdvice(err) != "" {
		return err
	}
	explained, kind := *exit, consensus.StoreProblemKindOf(err)
	switch {
	case errors.Is(err, consensus.ErrGroupNotFound) && !onStore:
		explained.Reason += "; this node's metadata log is missing: if a majority of the nodes is alive, " + rejoinAdvice
	case errors.Is(err, consensus.ErrGroupNotFound), kind == consensus.StoreLost:
		explained.Reason += "; the backend has lost the metadata log, so " + humanize.LostStoreAdvice
	case kind == consensus.StoreDamaged:
		explained.Reason += "; " + diagnosis.StoreAdvice(kind)
	case errors.Is(err, consensus.ErrStoreUnreachable):
		explained.Reason += "; if the store will not return with its data, see " + humanize.LostBackendPage
	case spec.Name == host.External:
		explained.Reason += "; " + humanize.LeaveAdvice
	}
	return &explained
}

// ProbeStore fails if the log in a backend's store lacks entries that this node has applied. It opens the log as a replica
// that joins, because one that recovers may take the lead and append. Those entries would replace the lost ones, and
// nodes that still run would follow a second history.
func ProbeStore(ctx context.Context, spec host.Spec, g backendswitch.Generation, applied stalediskguard.Applied, log *slog.Logger) error {
	if applied.Index == 0 {
		return nil
	}
	group := spec.Groups[0]
	group.Mode, group.Members = consensus.OpenJoin, nil
	spec.Groups = []consensus.GroupSpec{group}
	backend, err := host.Launch(ctx, spec, log)
	if errors.Is(err, consensus.ErrUnsupported) || errors.Is(err, consensus.ErrInvalidArgument) {
		return nil // a backend with fixed members need not join; the check is repeated once the log is open
	}
	if err != nil {
		return err
	}
	var byPosition consensus.Client = backend
	if g.Number > 0 {
		byPosition = backendswitch.Successor(backend)
	}
	checking, cancel := context.WithTimeout(ctx, probePatience(ctx, backend))
	defer cancel()
	if err := applied.Check(checking, byPosition); err != nil {
		return errors.Join(err, Stop(ctx, backend))
	}
	return Stop(ctx, backend)
}

// probePatience bounds the check of a probe. A replica that shows no entries may be waiting to be added, and then never
// answers a subscription.
func probePatience(ctx context.Context, backend consensus.Client) time.Duration {
	if status, err := backend.Status(ctx, consensus.Metadata); err == nil && status.LastIndex == 0 {
		return time.Second
	}
	return time.Minute
}
