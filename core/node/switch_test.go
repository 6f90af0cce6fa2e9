package node

import (
	"cmp"
	"context"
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

	"github.com/quorate/quorate/core/node/backend"
	"github.com/quorate/quorate/core/node/backend/backendtest"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/test/slow"
)

func TestMain(m *testing.M) { backendtest.Main(m) }

// site runs a whole node.
type site struct {
	*backendtest.Site
	node    *Node
	stop    func()
	hangups chan os.Signal
}

func newSite(t *testing.T) *site {
	return &site{Site: backendtest.NewSite(t), hangups: make(chan os.Signal)}
}

// try starts the node, and returns once it is ready or has failed.
func (s *site) try(file string) error {
	s.WriteConfig(file)
	cfg, err := s.Load()
	s.Must(err)
	ready, ended := make(chan struct{}), make(chan error, 1)
	s.node, err = New(cfg, Options{BuiltIn: backendtest.BuiltIn, Hangups: s.hangups, Reload: s.Load, Ready: func() { close(ready) }}, slog.New(slog.NewTextHandler(s, nil)))
	s.Must(err)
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
			s.T.Error(err)
		}
	})
	s.T.Cleanup(s.stop)
	return nil
}

func (s *site) start(file string) {
	s.T.Helper()
	s.Must(s.try(file))
}

func (s *site) reload(file string) {
	s.WriteConfig(file)
	s.hangups <- syscall.SIGHUP
}

func TestSwitchBetweenPluginsOfOneSection(t *testing.T) {
	slow.Test(t)
	s := newSite(t)
	s.start("consensus: {backend: external, external: " + s.Plugin("a1", "a") + "}")
	s.reload("consensus: {backend: external, external: " + s.Plugin("a2", "a") + "}")
	s.AwaitLog("changed settings of the running consensus backend need a restart")
	s.AwaitFiles("definitions.json external")

	// At a restart, too, the new plugin must not get the old one's log.
	s.stop()
	s.start("consensus: {backend: external, external: " + s.Plugin("b", "b") + "}")
	s.AwaitFiles("definitions.json external+b@1 external.retired")

	s.stop()
	err := s.try("consensus: {backend: external, external: " + s.Plugin("b", "c") + "}")
	if err == nil || !strings.Contains(err.Error(), `is now the plugin "c", but the metadata log needs "b"`) {
		t.Errorf("got %v for an executable that was overwritten with another plugin", err)
	}
}

func TestBackendOutlivesItsSection(t *testing.T) {
	slow.Test(t)
	s := newSite(t)
	s.start("consensus: {backend: solo}")
	s.AwaitFiles("solo")
	s.reload("consensus: {backend: toy, backends: {toy: {options: {depth: 9007199254740993}, external: " + s.Plugin("toy", "toy") + "}}}")
	s.AwaitFiles("definitions.json solo.retired toy@1")
	if info, err := os.Stat(datadir.DefinitionsOf(s.Data())); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("got %v, %v, want a file that only its owner can read", info, err)
	}
	s.stop()

	const file = "consensus: {backend: solo}"
	s.WriteConfig(file)
	cfg, err := s.Load()
	s.Must(err)
	cfg, err = backend.AsRunning(t.Context(), cfg)
	s.Must(err)
	spec, _, err := backend.CurrentSpec(cfg)
	s.Must(err)
	got := fmt.Sprintf("%s %s %s %s", filepath.Base(spec.Start.DataDir), spec.Start.ClusterID, spec.Start.Options, spec.Env)
	founding, err := datadir.IncarnationOf(cfg.Node.DataDir, "")
	s.Must(err)
	if want := `toy@1 quorate#` + founding + `@1 {"depth":9007199254740993} map[TOKEN:secret]`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}

	s.start(file)
	s.AwaitFiles("solo@2 toy@1.retired")
}

func TestWishNamesItsProblem(t *testing.T) {
	slow.Test(t)
	s := newSite(t)
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	s.Must(err)
	defer taken.Close()
	toy := s.Plugin("toy", "toy")
	s.start("consensus: {backend: solo}")
	for _, tt := range []struct{ section, rest, want string }{
		{"external: " + strings.Replace(toy, "/toy", "/missing", 1), "", "does not exist: install it there, or correct consensus/backends/toy/external/path"},
		{"external: " + strings.Replace(s.Plugin("other", "toy"), "/other", "/toy", 1), "", "but consensus/backends/toy/external/sha256 says"},
		{"options: {dept: 1}, external: " + toy, "", "consensus/backends/toy/options/dept: "},
		{"external: " + toy, `, peer: {listen: "127.0.0.1:1"}`, "restart the node"},
		{fmt.Sprintf("peer: {listen: %q}, external: %s", taken.Addr(), toy), "", "is in use by another process: stop that process, or set consensus/backends/toy/peer/listen"},
	} {
		s.reload("consensus: {backend: toy, backends: {toy: {" + tt.section + "}}" + tt.rest + "}")
		s.Await(tt.want, func() bool {
			w, _ := s.node.backends.Wish()
			return w.Backend == "toy" && strings.Contains(w.Problem, tt.want)
		})
	}
	s.AwaitFiles("solo")
	s.Must(taken.Close())
	s.AwaitFiles("definitions.json solo.retired toy@1") // the node checks again by itself
}

func TestReloadTakesOnlyTheBackend(t *testing.T) {
	s := newSite(t)
	s.start("consensus: {backend: solo, options: {log_store: seglog}}")
	for file, why := range map[string]string{"consensus: {backend: sollo}": "did you mean", "": "sets nothing", "node: {id: 2}": "file of another node"} {
		s.reload(file)
		s.AwaitLog(why)
		if got := s.node.backends.Refusal(); !strings.Contains(got, why) {
			t.Errorf("got the refusal %q, want one with %q", got, why)
		}
	}
	if chosen := s.node.Config().Consensus.Backend; chosen != "solo" || strings.Contains(s.Logged(), "configuration reloaded") {
		t.Errorf("a broken file was taken; the choice is %s", chosen)
	}

	// The option that a built-in backend left behind does not stop the plugin.
	s.reload("node: {rack: b}\nconsensus: {backend: external, options: {log_store: seglog, depth: 2}, external: " + s.Plugin("toy", "toy") + "}")
	s.AwaitLog(`msg="changed settings need a restart" keys=node/rack`)
	s.AwaitFiles("definitions.json external@1 solo.retired")
	if got := s.node.backends.Refusal(); got != "" {
		t.Errorf("the refusal %q outlasts a good reload", got)
	}
	if rack := s.node.Config().Node.Rack; rack != "" {
		t.Errorf("the reload set node/rack to %q", rack)
	}
	if logs, err := datadir.GenerationsOf(s.Data()); err != nil || logs.First != "solo" {
		t.Errorf("got %+v, %v, want solo as the first backend", logs, err)
	}
}

func TestSingleNodeStartsWithoutItsClusterPort(t *testing.T) {
	s := newSite(t)
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	s.Must(err)
	defer taken.Close()
	s.start(fmt.Sprintf("cluster: {bind: %q}\nconsensus: {backend: solo}", taken.Addr()))
	s.AwaitLog("other nodes cannot join this one")
}
