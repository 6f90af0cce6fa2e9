package main

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/internal/cli"
)

func TestServeIsTheSameWithoutTheTools(t *testing.T) {
	args := []string{"serve", "--help"}
	var alone, among strings.Builder
	for out, selecting := range map[*strings.Builder][]string{&alone: args, &among: nil} {
		root := rootFor(selecting)
		root.SetOut(out)
		root.SetArgs(args)
		if err := root.Execute(); err != nil {
			t.Fatal(err)
		}
	}
	if alone.String() != among.String() || !strings.Contains(alone.String(), "--dev") {
		t.Errorf("serve alone:\n%s\namong the tools:\n%s", &alone, &among)
	}
	if commands := rootFor(args).Commands(); len(commands) != 2 {
		t.Errorf("a node builds %d commands, want serve and help", len(commands))
	}
}

// Every command documents its purpose, its arguments and all its flags.
func TestHelp(t *testing.T) {
	for _, cmd := range cli.AllBelow(rootFor(nil)) {
		if cmd.Short == "" && cmd.Name() != "help" {
			t.Errorf("%s does not say what it does", cmd.CommandPath())
		}
		usage := cmd.UsageString()
		for _, untidy := range []string{"[=true|false]", "[flags] [flags]", "\n\n\n", " \n", "(default [])"} {
			if strings.Contains(usage, untidy) {
				t.Errorf("%s: usage contains %q:\n%s", cmd.CommandPath(), untidy, usage)
			}
		}
	}
}
