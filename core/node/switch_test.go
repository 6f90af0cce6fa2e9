package node

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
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
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/plugins/etcdraft"
	"github.com/quorate/quorate/plugins/solo"
	"github.com/quorate/quorate/test/slow"
)

// TestMain makes the test binary serve as every backend. Each is solo under another name, except that those
// whose names begin with "multi" have several groups.
func TestMain(m *testing.M) {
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

// site is a single node's directory, config file and log.
type site struct {
	t    *testing.T
	dir  string
	node *Node
	stop func()

	hangups chan os.Signal
	mu      sync.Mutex
	log     strings.Builder
}

func newSite(t *testing.T) *site {
	t.Parallel()
	return &site{t: t, dir: t.TempDir(), hangups: make(chan os.Signal)}
}

func (s *site) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.log.Write(p)
}

func (s *site) logged() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.log.String()
}

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatalf("%v; the log:\n%s", err, s.logged())
	}
}

// plugin installs a plugin under a file name, and returns its section external. The script keeps the checksum cheap.
func (s *site) plugin(file, name string) string {
	self, err := os.Executable()
	s.must(err)
	path, script := filepath.Join(s.dir, file), fmt.Sprintf("#!/bin/sh\nexec %q plugin serve %s %s\n", self, name, file)
	syscall.ForkLock.RLock() // a child that inherits the open file would make it busy
	err = os.WriteFile(path, []byte(script), 0o700)
	syscall.ForkLock.RUnlock()
	s.must(err)
	return fmt.Sprintf("{path: %q, sha256: \"%x\", env: {TOKEN: secret}}", path, sha256.Sum256([]byte(script)))
}

func (s *site) data() string { return filepath.Join(s.dir, "data") }

func (s *site) write(file string) {
	s.must(os.WriteFile(filepath.Join(s.dir, "node.yaml"), []byte(file), 0o600))
}

func (s *site) load() (configs.Config, error) {
	cfg, err := configs.Load(configs.Source{Path: filepath.Join(s.dir, "node.yaml"), Env: []string{"QUORATE_NODE__DATA_DIR=" + s.data()}})
	if err == nil {
		cfg.Listeners[0].Bind, cfg.Admin.Bind = "127.0.0.1:0", "127.0.0.1:0"
	}
	return cfg, err
}

// try starts the node, and returns once it is ready or has failed.
func (s *site) try(file string) error {
	s.write(file)
	cfg, err := s.load()
	s.must(err)
	ready, ended := make(chan struct{}), make(chan error, 1)
	s.node, err = New(cfg, Options{BuiltIn: builtIn, Hangups: s.hangups, Reload: s.load, Ready: func() { close(ready) }}, slog.New(slog.NewTextHandler(s, nil)))
	s.must(err)
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	go func(n *Node) { ended <- n.Run(ctx) }(s.node)
	select {
	case err := <-ended:
		cancel()
		return cmp.Or(err, errors.New("the node did not become ready"))
	case <-ready:
	}
	s.stop = sync.OnceFunc(func() {
		cancel()
		if err := <-ended; err != nil {
			s.t.Error(err)
		}
	})
	s.t.Cleanup(s.stop)
	return nil
}

func (s *site) start(file string) {
	s.t.Helper()
	s.must(s.try(file))
}

func (s *site) reload(file string) {
	s.write(file)
	s.hangups <- syscall.SIGHUP
}

func (s *site) await(what string, ok func() bool) {
	s.t.Helper()
	for deadline := time.Now().Add(time.Minute); !ok(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(deadline) {
			s.t.Fatalf("timed out waiting for %s; the log:\n%s", what, s.logged())
		}
	}
}

func (s *site) awaitLog(text string) {
	s.t.Helper()
	s.await(text, func() bool { return strings.Contains(s.logged(), text) })
}

// awaitFiles waits until consensus/ has exactly these entries.
func (s *site) awaitFiles(want string) {
	s.t.Helper()
	s.await(want, func() bool {
		entries, _ := os.ReadDir(filepath.Join(s.data(), "consensus"))
		var names []string
		for _, e := range entries {
			names = append(names, e.Name())
		}
		return strings.Join(names, " ") == want
	})
}

func TestSwitchBetweenPluginsOfOneSection(t *testing.T) {
	slow.Test(t)
	s := newSite(t)
	s.start("consensus: {backend: external, external: " + s.plugin("a1", "a") + "}")
	s.reload("consensus: {backend: external, external: " + s.plugin("a2", "a") + "}")
	s.awaitLog("changed settings of the running consensus backend need a restart")
	s.awaitFiles("definitions.json external")

	// At a restart, too, the new plugin must not get the old one's log.
	s.stop()
	s.start("consensus: {backend: external, external: " + s.plugin("b", "b") + "}")
	s.awaitFiles("definitions.json external+b@1 external.retired")

	s.stop()
	err := s.try("consensus: {backend: external, external: " + s.plugin("b", "c") + "}")
	if err == nil || !strings.Contains(err.Error(), `is now the plugin "c", but the metadata log needs "b"`) {
		t.Errorf("got %v for an executable that was overwritten with another plugin", err)
	}
}

func TestBackendOutlivesItsSection(t *testing.T) {
	slow.Test(t)
	s := newSite(t)
	s.start("consensus: {backend: solo}")
	s.awaitFiles("solo")
	s.reload("consensus: {backend: toy, backends: {toy: {options: {depth: 9007199254740993}, external: " + s.plugin("toy", "toy") + "}}}")
	s.awaitFiles("definitions.json solo.retired toy@1")
	if info, err := os.Stat(datadir.DefinitionsOf(s.data())); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("got %v, %v, want a file that only its owner can read", info, err)
	}
	s.stop()

	const file = "consensus: {backend: solo}"
	s.write(file)
	cfg, err := s.load()
	s.must(err)
	cfg, err = AsRunning(t.Context(), cfg)
	s.must(err)
	spec, _, err := CurrentSpec(cfg)
	s.must(err)
	got := fmt.Sprintf("%s %s %s %s", filepath.Base(spec.Start.DataDir), spec.Start.ClusterID, spec.Start.Options, spec.Env)
	founding, err := datadir.IncarnationOf(cfg.Node.DataDir, "")
	s.must(err)
	if want := `toy@1 quorate#` + founding + `@1 {"depth":9007199254740993} map[TOKEN:secret]`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}

	s.start(file)
	s.awaitFiles("solo@2 toy@1.retired")
}

func TestWishNamesItsProblem(t *testing.T) {
	slow.Test(t)
	s := newSite(t)
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	s.must(err)
	defer taken.Close()
	toy := s.plugin("toy", "toy")
	s.start("consensus: {backend: solo}")
	for _, tt := range []struct{ section, rest, want string }{
		{"external: " + strings.Replace(toy, "/toy", "/missing", 1), "", "does not exist: install it there, or correct consensus/backends/toy/external/path"},
		{"external: " + strings.Replace(s.plugin("other", "toy"), "/other", "/toy", 1), "", "but consensus/backends/toy/external/sha256 says"},
		{"options: {dept: 1}, external: " + toy, "", "consensus/backends/toy/options/dept: "},
		{"external: " + toy, `, peer: {listen: "127.0.0.1:1"}`, "restart the node"},
		{fmt.Sprintf("peer: {listen: %q}, external: %s", taken.Addr(), toy), "", "is in use by another process: stop that process, or set consensus/backends/toy/peer/listen"},
	} {
		s.reload("consensus: {backend: toy, backends: {toy: {" + tt.section + "}}" + tt.rest + "}")
		s.await(tt.want, func() bool {
			w, _ := s.node.choice.Wish()
			return w.Backend == "toy" && strings.Contains(w.Problem, tt.want)
		})
	}
	s.awaitFiles("solo")
	s.must(taken.Close())
	s.node.choice.askForCheck() // instead of waiting for recheckInterval
	s.awaitFiles("definitions.json solo.retired toy@1")
}

func TestReloadTakesOnlyTheBackend(t *testing.T) {
	s := newSite(t)
	s.start("consensus: {backend: solo, options: {log_store: seglog}}")
	before := s.node.choice.get().serial
	for file, why := range map[string]string{"consensus: {backend: sollo}": "did you mean", "": "sets nothing", "node: {id: 2}": "file of another node"} {
		s.reload(file)
		s.awaitLog(why)
	}
	if c := s.node.choice.get(); c.serial != before || c.cfg.Consensus.Backend != "solo" {
		t.Errorf("a broken file changed the choice to %s", c.cfg.Consensus.Backend)
	}

	// The option that a built-in backend left behind does not stop the plugin.
	s.reload("node: {rack: b}\nconsensus: {backend: external, options: {log_store: seglog, depth: 2}, external: " + s.plugin("toy", "toy") + "}")
	s.awaitLog(`msg="changed settings need a restart" keys=node/rack`)
	s.awaitFiles("definitions.json external@1 solo.retired")
	if rack := s.node.choice.get().cfg.Node.Rack; rack != "" {
		t.Errorf("the reload set node/rack to %q", rack)
	}
	if logs, err := datadir.GenerationsOf(s.data()); err != nil || logs.First != "solo" {
		t.Errorf("got %+v, %v, want solo as the first backend", logs, err)
	}
}

func TestSingleNodeStartsWithoutItsClusterPort(t *testing.T) {
	s := newSite(t)
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	s.must(err)
	defer taken.Close()
	s.start(fmt.Sprintf("cluster: {bind: %q}\nconsensus: {backend: solo}", taken.Addr()))
	s.awaitLog("other nodes cannot join this one")
}
