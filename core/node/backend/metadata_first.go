package backend

import (
	"context"
	"errors"
	"fmt"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/core/cluster/chain"
	"github.com/quorate/quorate/core/cluster/identity"
	"github.com/quorate/quorate/core/view/causes"
)

// First is what sets the launch of a node's first backend apart from later ones.
type First struct {
	// Applied is how far the node has applied the log. A store that has less has gone back.
	Applied identity.Applied
	// Progress is told what the start is waiting for.
	Progress func(string)
	// InProcess, if set, runs in this process and without supervision, if it is the backend of the log.
	InProcess consensus.Backend
}

// LaunchFirst is like Launch for the backend that the node begins with. It waits for the backend's store, and its errors say
// how to leave a backend that has failed.
func (md *Metadata) LaunchFirst(ctx context.Context, g chain.Generation, mode consensus.OpenMode, f First) (chain.Backend, error) {
	if err := md.probeStore(ctx, g, f); err != nil {
		return nil, err
	}
	return md.launchGeneration(ctx, g, mode, func(ctx context.Context, spec host.Spec) (plugin, error) {
		spec = f.reportingProgress(spec)
		if f.InProcess != nil && f.InProcess.Describe().Backend == spec.Name {
			return host.Embed(ctx, f.InProcess, spec, md.Log)
		}
		started, err := md.start(ctx, spec)
		if err != nil && mode == consensus.OpenRecover {
			return nil, WithWayOut(err, spec)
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
			text += "; " + causes.StoreAdvice(reason.Error())
		}
		f.Progress(text)
	}
	return spec
}

// probeStore calls ProbeStore if the data directory remembers that a store keeps the log.
func (md *Metadata) probeStore(ctx context.Context, g chain.Generation, f First) error {
	cfg := md.Config.Current()
	r, err := md.resolver(cfg)
	if err != nil {
		return err
	}
	if known, _ := r.remembered.find(g); !known.OnStore {
		return nil
	}
	_, spec, err := md.prepare(ctx, cfg, g, consensus.OpenRecover)
	if err != nil {
		return err
	}
	return WithWayOut(ProbeStore(ctx, f.reportingProgress(spec), g, f.Applied, md.Log), spec)
}
