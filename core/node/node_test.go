package node_test

import (
	"context"
	"errors"
	"log/slog"
	"testing"

	"github.com/spf13/pflag"

	"github.com/quorate/quorate/core/node"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/plugins/solo"
)

// runOnce starts a node on dir, and stops it as soon as it is ready.
func runOnce(t *testing.T, dir string, args ...string) (configs.Config, error) {
	t.Helper()
	flags := pflag.NewFlagSet("test", pflag.ContinueOnError)
	configs.AddFlags(flags)
	if err := flags.Parse(append(args, "--backend=solo", "--data-dir="+dir)); err != nil {
		t.Fatal(err)
	}
	cfg, err := configs.Load(configs.Source{Flags: flags, Dev: true})
	if err != nil {
		t.Fatal(err)
	}
	cfg.Listeners[0].Bind, cfg.Admin.Bind = "127.0.0.1:0", "127.0.0.1:0"
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	n, err := node.New(cfg, node.Options{InProcess: solo.New(), Ready: stop}, slog.New(slog.NewTextHandler(t.Output(), nil)))
	if err != nil {
		t.Fatal(err)
	}
	return cfg, n.Run(ctx)
}

func TestRun(t *testing.T) {
	dir := t.TempDir()
	for _, start := range []string{"first", "second"} {
		cfg, err := runOnce(t, dir)
		if err != nil {
			t.Fatalf("%s start: %v", start, err)
		}
		want := datadir.Replica{ID: 1, Origin: datadir.Bootstrapped, State: datadir.ReplicaSettled}
		if got, err := datadir.ReplicaOf(dir, node.Identity(cfg)); err != nil || got != want {
			t.Errorf("%s start: got replica %+v, %v, want %+v", start, got, err, want)
		}
	}
	_, err := runOnce(t, dir, "--set=cluster/id=another")
	if _, ok := errors.AsType[*node.ConfigError](err); !ok {
		t.Errorf("another cluster's directory: got %v, want a ConfigError", err)
	}
}
