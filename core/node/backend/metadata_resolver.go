package backend

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/backendswitch"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/core/node/startupcheck"
)

// resolver combines a configuration with what its data directory remembers, to tell how the metadata log's backends are run.
type resolver struct {
	cfg        configs.Config
	logs       datadir.Generations
	remembered definitions
	// runDir is for the socket of a plugin that is queried. Empty means a temporary directory.
	runDir string
}

func (r resolver) prober() prober { return prober{cfg: r.cfg, runDir: r.runDir} }

func newResolver(cfg configs.Config, logs datadir.Generations) (resolver, error) {
	remembered, err := readDefinitions(datadir.DefinitionsOf(cfg.Node.DataDir))
	return resolver{cfg: cfg, logs: logs, remembered: remembered}, startupcheck.Misconfigured(err)
}

// resolverAtStart returns the resolver of a node that is not running.
func resolverAtStart(cfg configs.Config) (resolver, error) {
	logs, err := datadir.GenerationsAtStart(cfg.Node.DataDir, startupcheck.Identity(cfg))
	if err != nil {
		return resolver{}, startupcheck.Misconfigured(err)
	}
	return newResolver(cfg, logs)
}

// merged returns the configuration's definition of a generation's backend, completed with the remembered one.
func (r resolver) merged(g backendswitch.Generation) (definition, error) {
	d, err := fromFile(r.cfg, g)
	d.PortOffset = r.portOffset(g)
	known, ok := r.remembered.find(g)
	if !ok {
		return d, err
	}
	return d.completed(known, r.cfg), nil
}

// portOffset returns the distance between the port of a generation's backend and that of consensus/peer.
func (r resolver) portOffset(g backendswitch.Generation) int {
	if g.Backend == r.logs.First {
		return 0
	}
	if known, ok := r.remembered.find(g); ok && known.PortOffset != 0 {
		return known.PortOffset
	}
	taken := 0
	if g.Number != r.logs.Current.Number {
		taken = r.portOffset(r.logs.Current)
	}
	return configs.PortOffset(g.Backend, taken)
}

// define is like merged, but asks a plugin if the configuration may be meant for another.
func (r resolver) define(ctx context.Context, g backendswitch.Generation) (definition, error) {
	d, err := r.merged(g)
	if err != nil || configs.IsBuiltIn(g.Backend) {
		return d, err
	}
	known, ok := r.remembered.find(g)
	changed := ok && !known.External.equal(d.External)
	if !changed && !slices.ContainsFunc(slices.Collect(maps.Keys(r.cfg.Consensus.Options)), configs.IsBuiltInOption) {
		return d, nil
	}
	plugin, _, err := r.prober().describe(ctx, &d)
	usable := err == nil && plugin.Backend == known.Plugin
	switch build := resolve(known, d, usable); {
	case !changed, build == configuredBuild:
		return d, nil // the launch reports any error
	case ctx.Err() != nil:
		return d, ctx.Err()
	case build == rememberedBuild:
		known.Generation, known.PortOffset = d.Generation, d.PortOffset
		return known, nil
	case err != nil:
		return d, err
	}
	return d, startupcheck.Misconfigured(replacedInPlace(known, plugin))
}

func replacedInPlace(known definition, found consensus.Description) error {
	return fmt.Errorf("%s is now the plugin %q, but the metadata log needs %q until a switch has ended: put that plugin back, install the new one at another path, and choose it by a name in consensus/backends",
		known.External.Path, found.Backend, known.Plugin)
}
