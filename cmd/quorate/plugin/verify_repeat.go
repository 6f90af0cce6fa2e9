package plugin

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/cmd/internal/catalog"
	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/consensus/consensustest/kit"
	"github.com/quorate/quorate/consensus/host"
)

// secretOptions stands for options that hold a secret, which no report may show. If the variable is not set, the shell
// prints the hint and runs nothing.
const secretOptions = `"${OPTIONS:?set it to the --options of the failed run}"`

// shownFlags returns the flags that start the plugin, without its secrets.
func (v *verification) shownFlags(ctx context.Context, launch catalog.Launch) (_ []string, err error) {
	var plugin catalog.Plugin
	if len(v.flags.Given.Options) > 0 {
		launch.Options = nil // how the plugin takes them is for the kit to judge
		if plugin, err = catalog.Describe(ctx, launch); err != nil {
			return nil, err
		}
	}
	return v.flags.Words(plugin.Secrets)
}

// repeat returns the shell command that runs only c, with the same settings. flags come from shownFlags.
func (v *verification) repeat(flags []string, c kit.Case) string {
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
	for i, word := range words {
		words[i] = cli.ShellWord(word)
		if i > 0 && words[i-1] == "--options" && strings.Contains(word, host.Hidden) {
			words[i] = secretOptions
		}
	}
	return strings.Join(words, " ")
}
