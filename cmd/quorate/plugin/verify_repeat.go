package plugin

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/cmd/internal/plugincatalog"
	"github.com/quorate/quorate/consensus/consensustest/conformance"
)

// shownFlags returns the flags that start the plugin, without its secrets.
func (v *verification) shownFlags(ctx context.Context, launch plugincatalog.Launch) (_ []string, err error) {
	var plugin plugincatalog.Plugin
	if len(v.flags.Given.Options) > 0 {
		launch.Options = nil // how the plugin takes them is for the kit to judge
		if plugin, err = plugincatalog.Describe(ctx, launch); err != nil {
			return nil, err
		}
	}
	return v.flags.Words(plugin.Secrets)
}

// repeat returns the shell command that runs only c, with the same settings. flags come from shownFlags.
func (v *verification) repeat(flags []string, c conformance.Case) string {
	words := []string{"quorate", "plugin", "verify", v.flags.Given.Backend, "--level", fmt.Sprint(v.options.Level)}
	if v.options.Quick {
		words = append(words, "--quick")
	}
	words = append(words, "--seed", fmt.Sprint(v.options.Seed), "--only", c.String())
	if v.options.Level == 4 {
		words = append(words, "--soak", v.options.Soak.String())
	}
	words = append(words, flags...)
	if v.previous != "" {
		words = append(words, "--previous", v.previous)
	}
	if args := v.flags.Given.Args; len(args) > 0 && !slices.Contains(flags, "--args") {
		words = append(append(words, "--"), args...)
	}
	return strings.Join(plugincatalog.ShellWords(words), " ")
}
