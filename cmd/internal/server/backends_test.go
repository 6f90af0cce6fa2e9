package server

import (
	"encoding/json"
	"maps"
	"slices"
	"testing"

	"github.com/quorate/quorate/core/node/configs"
)

// Package configs must know which backend has which option, to give each its part of consensus/options.
func TestConfigsKnowsTheOptions(t *testing.T) {
	cfg, own := configs.Dev(), map[string][]string{}
	cfg.Consensus.Options = map[string]any{}
	for name, newBackend := range Backends {
		var schema struct{ Properties map[string]any }
		if err := json.Unmarshal(newBackend().Describe().ConfigSchema, &schema); err != nil {
			t.Fatal(err)
		}
		own[name] = slices.Sorted(maps.Keys(schema.Properties))
		maps.Copy(cfg.Consensus.Options, schema.Properties)
	}
	for name, want := range own {
		cfg.Consensus.Backend = name
		b, ok := cfg.Definition(name)
		if got := slices.Sorted(maps.Keys(b.Options)); !ok || !slices.Equal(got, want) {
			t.Errorf("%s gets the options %v, but has %v: update builtIns in package configs", name, got, want)
		}
	}
}
