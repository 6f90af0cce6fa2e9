package main

import (
	"strings"
	"testing"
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
