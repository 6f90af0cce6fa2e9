package config

import (
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/plugincatalog"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/core/node/configs"
)

// hideSecrets masks the variables and the secret options of all backends in place.
func hideSecrets(cmd *cobra.Command, cfg configs.Config) {
	hideSecretsOf(cmd, cfg, configs.ExternalBackend, cfg.Consensus.Options)
	for _, name := range slices.Sorted(maps.Keys(cfg.Consensus.Backends)) {
		hideSecretsOf(cmd, cfg, name, cfg.Consensus.Backends[name].Options)
	}
	// The variables come last, because a plugin needs them to start and describe its options.
	hideVariables(cfg.Consensus.External.Env)
	for _, b := range cfg.Consensus.Backends {
		hideVariables(b.External.Env)
	}
}

func hideVariables(env map[string]string) { maps.Copy(env, host.MaskEnvironment(env)) }

// hideSecretsOf asks a backend which of its options are secret. Without an answer any may be, except the built-in ones.
func hideSecretsOf(cmd *cobra.Command, cfg configs.Config, backend string, options map[string]any) {
	var plugin plugincatalog.Plugin
	var shown map[string]any
	if _, defined := cfg.Definition(backend); defined && len(options) > 0 {
		var err error
		if plugin, err = plugincatalog.Describe(cmd.Context(), plugincatalog.Configured(cfg, backend)); err != nil {
			cli.Warnf(cmd, "all options of %s are hidden, because only the plugin knows which are secret: %v", backend, err)
		} else {
			shown = plugin.Secrets.Mask(options)
		}
	}
	for name := range options {
		switch {
		case configs.IsBuiltInOption(name) && !plugin.Secrets.Has(name):
		case shown == nil:
			options[name] = host.Hidden
		default:
			options[name] = shown[name]
		}
	}
}
