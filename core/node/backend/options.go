package backend

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/core/cluster/backendswitch"
	"github.com/quorate/quorate/core/node/configs"
)

// OptionsOf returns the options that a new node would give a backend of cfg. It may start a plugin to query it.
func OptionsOf(ctx context.Context, cfg configs.Config, backend string) (map[string]any, error) {
	d, err := resolver{cfg: cfg}.define(ctx, backendswitch.Generation{Backend: backend})
	return d.Options, err
}

// OverrideOptions returns base with the options of over. A secret and its file are one setting, so an option that is new
// in over replaces its other form.
func OverrideOptions(base, over map[string]any) map[string]any {
	options := map[string]any{}
	maps.Copy(options, base)
	for name := range over {
		if _, had := base[name]; !had {
			delete(options, name+host.SecretFileSuffix)
			delete(options, strings.TrimSuffix(name, host.SecretFileSuffix))
		}
	}
	maps.Copy(options, over)
	return options
}

// blamesFile reports whether a backend has refused a file that an option names. That can heal without a change of the options.
func (a *answer) blamesFile() bool {
	return slices.ContainsFunc(a.diagnostics, func(d consensus.Diagnostic) bool {
		_, fromFile := a.asked.Options[d.Path+host.SecretFileSuffix]
		return !d.Warning && (fromFile || strings.HasSuffix(d.Path, host.SecretFileSuffix))
	})
}

// DiagnoseOptions has the chosen backend check its options, in a temporary process that leaves nothing behind. The
// paths of the diagnostics are relative to the options.
func DiagnoseOptions(ctx context.Context, cfg configs.Config) ([]consensus.Diagnostic, error) {
	d, err := fromFile(cfg, backendswitch.Generation{Backend: cfg.Consensus.Backend})
	if err != nil {
		return nil, err
	}
	_, diagnostics, err := prober{cfg: cfg}.describe(ctx, &d)
	return diagnostics, err
}

// ChoosesStore reports whether cfg chooses a plugin that keeps its log in an external store. A plugin that cannot be asked
// counts as none, and its launch says why.
func ChoosesStore(ctx context.Context, cfg configs.Config) bool {
	d, err := fromFile(cfg, backendswitch.Generation{Backend: cfg.Consensus.Backend})
	if err != nil || configs.IsBuiltIn(d.Backend) {
		return false
	}
	plugin, _, err := prober{cfg: cfg}.describe(ctx, &d)
	return err == nil && plugin.OnStore()
}
