package backend

import (
	"context"
	"errors"
	"log/slog"
	"testing"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/core/cluster/backendswitch"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/test/must"
)

func TestRestartsFallBackUntilTheNextReload(t *testing.T) {
	const old, fresh = `{"log_store":"seglog"}`, `{"log_store":"raft-wal"}`
	withStore := func(name string) configs.Config {
		cfg := configs.Default()
		cfg.Consensus.Backend, cfg.Consensus.Options = "hashicorp-raft", map[string]any{"log_store": name}
		return cfg
	}
	define := func(_ context.Context, cfg configs.Config, _ definition) (definition, error) {
		return fromFile(cfg, backendswitch.Generation{Backend: cfg.Consensus.Backend})
	}
	config := NewConfig(withStore("seglog"))
	d, err := define(t.Context(), config.Current(), definition{})
	must.NoError(t, err)
	first, err := processSpec(config.Current(), d)
	must.NoError(t, err)
	r := newRestarts(Launcher{Config: config, Log: slog.New(slog.DiscardHandler)}, plan{
		definition: d, spec: first, redefine: define, upgraded: func(definition, consensus.Description) {},
	})
	next := func(when, options string, refused bool) host.Spec {
		t.Helper()
		spec, err := r.spec(t.Context())
		must.NoError(t, err)
		if got := string(spec.Start.Options); got != options || (config.Refusal() != "") != refused {
			t.Fatalf("%s: got %s and the refusal %q, want %s", when, got, config.Refusal(), options)
		}
		return spec
	}
	failure := errors.New("as ordered")

	config.take(withStore("raft-wal"))
	r.failed(next("after a reload", fresh, false), failure)
	r.failed(next("after the new options have failed", old, true), failure)
	r.failed(next("after the old ones have failed too", fresh, true), failure)
	r.restarted(next("at the next attempt", old, true), consensus.Description{})
	next("after a crash", old, true) // this start may wait for its store indefinitely

	config.take(withStore("raft-wal"))
	r.restarted(next("after another reload", fresh, true), consensus.Description{})
	next("once they work", fresh, false)
}
