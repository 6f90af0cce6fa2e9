package backend

import (
	"context"
	"errors"
	"fmt"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/core/adminclient/diagnosis"
	"github.com/quorate/quorate/core/cluster/backendswitch"
	"github.com/quorate/quorate/core/cluster/stalediskguard"
	"github.com/quorate/quorate/core/node/configs"
)

// First is what sets the launch of a node's first backend apart from later ones.
type First struct {
	// Applied is how far the node has applied the log. A store that has less has gone back.
	Applied stalediskguard.Applied
	// Progress is told what the start is waiting for.
	Progress func(string)
	// InProcess, if set, runs in this process and without supervision, if it is the backend of the log.
	InProcess consensus.Backend
}

// LaunchFirst is like Launch for the backend that the node begins with. It waits for the backend's store, and its errors say
// how to leave a backend that has failed.
func (md *Metadata) LaunchFirst(ctx context.Context, g backendswitch.Generation, mode consensus.OpenMode, f First) (backendswitch.Backend, error) {
	onStore, err := md.isOnStore(ctx, g)
	if err != nil {
		return nil, err
	}
	if onStore {
		if err := md.probeStore(ctx, g, f); err != nil {
			return nil, err
		}
	}
	return md.launchGeneration(ctx, g, mode, func(ctx context.Context, spec host.Spec) (plugin, error) {
		spec = f.reportingProgress(spec)
		if f.InProcess != nil && f.InProcess.Describe().Backend == spec.Name {
			return host.Embed(ctx, f.InProcess, spec, md.Log)
		}
		started, err := md.start(ctx, spec)
		if err != nil && mode == consensus.OpenRecover {
			return nil, WithWayOut(err, spec, onStore)
		}
		return started, err
	})
}

// reportingProgress returns a spec whose start waits for the backend's store, and reports that.
func (f First) reportingProgress(spec host.Spec) host.Spec {
	opening := fmt.Sprintf("the consensus backend %s is opening the metadata log", spec.Label)
	f.Progress(opening)
	spec.AwaitStore = true
	spec.Retrying = func(reason error) {
		text := fmt.Sprintf("%s; the last attempt failed: %v", opening, reason)
		if errors.Is(reason, consensus.ErrStoreUnreachable) {
			text += "; " + diagnosis.StoreAdvice(consensus.StoreProblemKindOf(reason))
		}
		f.Progress(text)
	}
	return spec
}

// isOnStore reports whether a store keeps a generation that this node has opened before. It asks the plugin only if an
// earlier release wrote the data directory. A plugin that does not answer counts as none, and its launch says why.
func (md *Metadata) isOnStore(ctx context.Context, g backendswitch.Generation) (bool, error) {
	r, err := md.resolver(md.Config.Current())
	if err != nil {
		return false, err
	}
	known, ok := r.remembered.find(g)
	switch {
	case !ok || configs.IsBuiltIn(g.Backend):
		return false, nil
	case known.OnStore != nil:
		return *known.OnStore, nil
	}
	d, err := r.define(ctx, g)
	if err != nil {
		return false, err
	}
	plugin, _, err := r.prober().describe(ctx, &d)
	return err == nil && plugin.OnStore(), nil
}

// probeStore calls ProbeStore for a generation.
func (md *Metadata) probeStore(ctx context.Context, g backendswitch.Generation, f First) error {
	_, spec, err := md.prepare(ctx, md.Config.Current(), g, consensus.OpenRecover)
	if err != nil {
		return err
	}
	return WithWayOut(ProbeStore(ctx, f.reportingProgress(spec), g, f.Applied, md.Log), spec, true)
}
