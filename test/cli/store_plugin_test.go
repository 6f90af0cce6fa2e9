//go:build integration

package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk"
	"github.com/quorate/quorate/consensus/sdk/options"
	"github.com/quorate/quorate/plugins/etcdraft"
	"github.com/quorate/quorate/test/must"
	"github.com/quorate/quorate/test/releases"
)

// The commands that run whole clusters start a plugin as the others do, and keep its secrets.
//
//test:long
func TestPluginSettingsInClusters(t *testing.T) {
	cache, err := exec.CommandContext(t.Context(), "go", "env", "GOCACHE").Output()
	must.NoError(t, err)
	scripts(t, "plugin_clusters", []string{"GOCACHE=" + strings.TrimSpace(string(cache)), "GOFLAGS=" + os.Getenv("GOFLAGS")})
}

// A plugin of the previous release works with a config file and a data directory of its time.
//
//test:dist
func TestReleasedPlugin(t *testing.T) {
	released, err := releases.Binary(releases.Previous, "../../bin/releases")
	if errors.Is(err, releases.ErrNoHistory) {
		t.Skipf("SKIPPED, and so not tested: %v: git fetch --unshallow", err)
	}
	must.NoError(t, err)
	scripts(t, "released", []string{"RELEASED=" + released})
}

// storeCommand is the name under which scripts run this test binary as a plugin: store-plugin NAME [PASSWORD].
const storeCommand = "store-plugin"

func linkStorePlugin() error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	return os.Symlink(self, filepath.Join(bin, storeCommand))
}

func serveIfStorePlugin() {
	if filepath.Base(os.Args[0]) != storeCommand {
		return
	}
	s := &store{Backend: etcdraft.New(), name: os.Args[1]}
	if len(os.Args) > 2 {
		s.password = os.Args[2]
	}
	sdk.Serve(s)
}

// store is etcd-raft with the options of an external store. It demands a password, and reveals it wherever it can.
type store struct {
	consensus.Backend
	name, password string
}

type storeOptions struct {
	url, password string
	timeout       time.Duration
}

func (o *storeOptions) set() *options.Set {
	s := &options.Set{}
	s.String(&o.url, "url", "postgres://localhost/log", "where the log is kept")
	s.Duration(&o.timeout, "timeout", 5*time.Second, time.Millisecond, time.Minute, "limit of one query")
	s.Secret(&o.password, "password", "the store's password")
	return s
}

func (s *store) Describe() consensus.Description {
	d := s.Backend.Describe()
	d.Backend, d.ConfigSchema = s.name, new(storeOptions).set().Schema()
	if s.name == "schemaless" {
		d.ConfigSchema = nil
	}
	return d
}

func (s *store) Validate(raw json.RawMessage) []consensus.Diagnostic {
	var o storeOptions
	problems := o.set().Read(raw)
	if o.password != s.password {
		problems = append(problems, consensus.Diagnostic{Path: "password", Message: fmt.Sprintf("%q is wrong", o.password)})
	}
	return problems
}

func (s *store) Start(ctx context.Context, cfg consensus.StartConfig) error {
	var o storeOptions
	if err := options.Error(append(o.set().Read(cfg.Options), s.Validate(cfg.Options)...)); err != nil {
		return err
	}
	slog.Info("connecting", "password", o.password, "timeout", o.timeout.String(), "all", string(cfg.Options))
	switch o.url {
	case "refuse":
		return fmt.Errorf("%w: no login with %s", consensus.ErrInvalidArgument, o.password)
	case "panic":
		panic("no login with " + o.password)
	}
	cfg.Options = nil
	return s.Backend.Start(ctx, cfg)
}

func (s *store) Metrics() []consensus.Metric {
	return []consensus.Metric{{Name: "logins", Value: 1, Labels: map[string]string{"with": s.password}}}
}
