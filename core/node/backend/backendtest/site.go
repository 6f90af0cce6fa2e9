// Package backendtest gives the tests of a node a directory with a config file, and plugins to install there.
package backendtest

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk"
	"github.com/quorate/quorate/consensus/sdk/options"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/plugins/etcdraft"
	"github.com/quorate/quorate/plugins/hashicorpraft"
	"github.com/quorate/quorate/plugins/solo"
)

// Main makes the test binary serve as every backend. Each is solo under another name, except that those
// whose names begin with "multi" have several groups.
func Main(m *testing.M) {
	if len(os.Args) >= 4 && os.Args[1] == "plugin" {
		if strings.HasPrefix(os.Args[3], "multi") {
			sdk.Serve(renamed{etcdraft.New(), os.Args[3]})
		}
		sdk.Serve(renamed{solo.New(), os.Args[3]})
	}
	os.Exit(m.Run())
}

// renamed is a backend with one option, depth.
type renamed struct {
	consensus.Backend
	name string
}

func (renamed) options() *options.Set {
	s := &options.Set{}
	s.Int(new(int64), "depth", 1, 1, 1<<60, "has no effect")
	return s
}

func (r renamed) Describe() consensus.Description {
	d := r.Backend.Describe()
	d.Backend, d.ConfigSchema = r.name, r.options().Schema()
	return d
}

func (r renamed) Validate(raw json.RawMessage) []consensus.Diagnostic { return r.options().Read(raw) }

func (r renamed) Start(ctx context.Context, cfg consensus.StartConfig) error {
	cfg.Options = nil
	return r.Backend.Start(ctx, cfg)
}

// BuiltIn constructs the built-in backends.
var BuiltIn = map[string]func() consensus.Backend{"solo": solo.New, "etcd-raft": etcdraft.New, "hashicorp-raft": hashicorpraft.New}

// Site is a single node's directory, config file and log.
type Site struct {
	T   *testing.T
	Dir string

	mu  sync.Mutex
	log strings.Builder
}

// NewSite returns an empty site, and makes the test parallel.
func NewSite(t *testing.T) *Site {
	t.Parallel()
	return &Site{T: t, Dir: t.TempDir()}
}

// Write adds to the log.
func (s *Site) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.log.Write(p)
}

// Logged returns the log.
func (s *Site) Logged() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.log.String()
}

// Must fails the test after an error, and shows the log.
func (s *Site) Must(err error) {
	s.T.Helper()
	if err != nil {
		s.T.Fatalf("%v; the log:\n%s", err, s.Logged())
	}
}

// Plugin installs a plugin under a file name, and returns its section external. The script keeps the checksum cheap.
func (s *Site) Plugin(file, name string) string {
	self, err := os.Executable()
	s.Must(err)
	path, script := filepath.Join(s.Dir, file), fmt.Sprintf("#!/bin/sh\nexec %q plugin serve %s %s\n", self, name, file)
	syscall.ForkLock.RLock() // a child that inherits the open file would make it busy
	err = os.WriteFile(path, []byte(script), 0o700)
	syscall.ForkLock.RUnlock()
	s.Must(err)
	return fmt.Sprintf("{path: %q, sha256: \"%x\", env: {TOKEN: secret}}", path, sha256.Sum256([]byte(script)))
}

// Data returns the path of the data directory.
func (s *Site) Data() string { return filepath.Join(s.Dir, "data") }

// WriteConfig replaces the config file.
func (s *Site) WriteConfig(file string) {
	s.Must(os.WriteFile(filepath.Join(s.Dir, "node.yaml"), []byte(file), 0o600))
}

// Load reads the config file, and gives the listeners free ports.
func (s *Site) Load() (configs.Config, error) {
	cfg, err := configs.Load(configs.Source{Path: filepath.Join(s.Dir, "node.yaml"), Env: []string{"QUORATE_NODE__DATA_DIR=" + s.Data()}})
	if err == nil {
		cfg.Listeners[0].Bind, cfg.Admin.Bind = "127.0.0.1:0", "127.0.0.1:0"
	}
	return cfg, err
}

// Await waits until ok returns true.
func (s *Site) Await(what string, ok func() bool) {
	s.T.Helper()
	poll := time.NewTicker(5 * time.Millisecond)
	defer poll.Stop()
	for deadline := time.Now().Add(time.Minute); !ok(); <-poll.C {
		if time.Now().After(deadline) {
			s.T.Fatalf("timed out waiting for %s; the log:\n%s", what, s.Logged())
		}
	}
}

// AwaitLog waits until the log has a text.
func (s *Site) AwaitLog(text string) {
	s.T.Helper()
	s.Await(text, func() bool { return strings.Contains(s.Logged(), text) })
}

// AwaitFiles waits until consensus/ has exactly these entries.
func (s *Site) AwaitFiles(want string) {
	s.T.Helper()
	s.Await(want, func() bool {
		entries, _ := os.ReadDir(filepath.Join(s.Data(), "consensus"))
		var names []string
		for _, e := range entries {
			names = append(names, e.Name())
		}
		return strings.Join(names, " ") == want
	})
}
