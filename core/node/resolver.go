package node

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/core/cluster/chain"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/node/datadir"
)

// DescribeTimeout bounds one query of a plugin: its handshake, its description and the check of its options.
func DescribeTimeout(spec host.Spec) time.Duration {
	return max(30*time.Second, 3*spec.Supervision.StartTimeout)
}

// resolver combines a configuration with what its data directory remembers, to tell how a backend is run.
type resolver struct {
	cfg        configs.Config
	logs       datadir.Generations
	remembered definitions
	// runDir is for the socket of a plugin that is queried. Empty means a temporary directory.
	runDir string
}

func newResolver(cfg configs.Config, logs datadir.Generations) (resolver, error) {
	remembered, err := readDefinitions(datadir.DefinitionsOf(cfg.Node.DataDir))
	return resolver{cfg: cfg, logs: logs, remembered: remembered}, configError(err)
}

// resolverAtStart returns the resolver of a node that is not running.
func resolverAtStart(cfg configs.Config) (resolver, error) {
	logs, err := datadir.GenerationsAtStart(cfg.Node.DataDir, Identity(cfg))
	if err != nil {
		return resolver{}, configError(err)
	}
	return newResolver(cfg, logs)
}

// fromFile returns the configuration's definition of a backend, with the port of consensus/peer.
func fromFile(cfg configs.Config, g chain.Generation) (definition, error) {
	b, ok := cfg.Definition(g.Backend)
	d := definition{
		Generation: g.Number, Backend: g.Backend, External: executable(b.External), Options: b.Options,
		Listen: b.Peer.Listen, Advertise: b.Peer.Advertise, TLS: tlsFiles(b.Peer.TLS),
	}
	if !ok {
		return d, configError(fmt.Errorf("the metadata log needs the backend %s, which the configuration does not define: set %s", g.Backend, configs.ExternalKey(g.Backend)))
	}
	return d, nil
}

// merged returns the configuration's definition of a generation's backend, completed with the remembered one.
func (r resolver) merged(g chain.Generation) (definition, error) {
	d, err := fromFile(r.cfg, g)
	d.PortOffset = r.portOffset(g)
	known, ok := r.remembered.find(g)
	if !ok {
		return d, err
	}
	return d.completed(known, r.cfg), nil
}

// completed returns d, which comes from cfg, with what only the remembered definition has.
func (d definition) completed(known definition, cfg configs.Config) definition {
	if _, defined := cfg.Definition(d.Backend); !defined {
		d.External, d.Options = known.External, nil
	}
	if d.Listen == "" && d.Advertise == "" { // the other nodes still dial that address
		d.Listen, d.Advertise = known.Listen, known.Advertise
	}
	if configs.SectionOf(d.Backend) == configs.SectionOf(cfg.Consensus.Backend) {
		return d
	}
	// The file is about another backend now, so what it omits of this one has not been reset.
	d.Options = OverrideOptions(known.Options, d.Options)
	if d.TLS.Cert == "" {
		d.TLS = known.TLS
	}
	return d
}

// portOffset returns the distance between the port of a generation's backend and that of consensus/peer.
func (r resolver) portOffset(g chain.Generation) int {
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
func (r resolver) define(ctx context.Context, g chain.Generation) (definition, error) {
	d, err := r.merged(g)
	if err != nil || configs.IsBuiltIn(g.Backend) {
		return d, err
	}
	known, ok := r.remembered.find(g)
	changed := ok && !known.External.equal(d.External)
	if !changed && !slices.ContainsFunc(slices.Collect(maps.Keys(r.cfg.Consensus.Options)), configs.IsBuiltInOption) {
		return d, nil
	}
	plugin, _, err := r.describe(ctx, &d)
	switch {
	case !changed, err == nil && plugin.Backend == known.Plugin:
		return d, nil // the launch reports any error
	case ctx.Err() != nil:
		return d, ctx.Err()
	case !overwritten(known, d):
		known.Generation, known.PortOffset = d.Generation, d.PortOffset
		return known, nil
	case err != nil:
		return d, err
	}
	return d, configError(replacedInPlace(known, plugin))
}

// overwritten reports whether the configuration has another checksum for a known plugin's executable.
func overwritten(known, d definition) bool {
	return known.External.Path == d.External.Path && !strings.EqualFold(known.External.SHA256, d.External.SHA256)
}

func replacedInPlace(known definition, found consensus.Description) error {
	return fmt.Errorf("%s is now the plugin %q, but the metadata log needs %q until a switch has ended: put that plugin back, install the new one at another path, and choose it by a name in consensus/backends",
		known.External.Path, found.Backend, known.Plugin)
}

// describe queries a backend in a temporary process. If a plugin refuses the options, describe removes from d
// those that a built-in backend has left in consensus/options, and asks again.
func (r resolver) describe(ctx context.Context, d *definition) (consensus.Description, []consensus.Diagnostic, error) {
	plugin, diagnostics, err := r.query(ctx, *d)
	if err != nil || firstError(diagnostics) == nil || configs.IsBuiltIn(d.Backend) {
		return plugin, diagnostics, err
	}
	var schema struct{ Properties map[string]json.RawMessage }
	if json.Unmarshal(plugin.ConfigSchema, &schema) != nil {
		schema.Properties = nil // a schema is optional
	}
	own := maps.Clone(d.Options)
	maps.DeleteFunc(own, func(option string, _ any) bool {
		_, shared := r.cfg.Consensus.Options[option]
		return shared && configs.IsBuiltInOption(option) && schema.Properties[option] == nil
	})
	if len(own) == len(d.Options) {
		return plugin, diagnostics, nil
	}
	d.Options = own
	return r.query(ctx, *d)
}

func (r resolver) query(ctx context.Context, d definition) (consensus.Description, []consensus.Diagnostic, error) {
	spec, err := processSpec(r.cfg, d)
	if err != nil {
		return consensus.Description{}, nil, err
	}
	if spec.RunDir = r.runDir; spec.RunDir == "" {
		if spec.RunDir, err = SocketDir("quorate-validate-"); err != nil {
			return consensus.Description{}, nil, err
		}
		defer os.RemoveAll(spec.RunDir)
	}
	ctx, cancel := context.WithTimeout(ctx, DescribeTimeout(spec))
	defer cancel()
	return host.Describe(ctx, spec, slog.New(slog.DiscardHandler))
}

// firstError returns the first diagnostic that is not a warning, or nil.
func firstError(diagnostics []consensus.Diagnostic) *consensus.Diagnostic {
	if i := slices.IndexFunc(diagnostics, func(d consensus.Diagnostic) bool { return !d.Warning }); i >= 0 {
		return &diagnostics[i]
	}
	return nil
}
