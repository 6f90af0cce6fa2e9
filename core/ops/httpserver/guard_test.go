package httpserver

import (
	"bufio"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/quorate/quorate/core/cluster/auth"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// share is the limit on each kind of connection in these tests.
const share = 16

// guarded is a running server that requires users. Every user's password is "pw".
type guarded struct {
	*Server
	t                 *testing.T
	caughtUp, tooFast atomic.Bool
	failures          atomic.Int64
	enforces          atomic.Bool
}

func (g *guarded) AllowLogin(netip.Addr, string) bool { return !g.tooFast.Load() }
func (g *guarded) CountFailedLogin(string)            { g.failures.Add(1) }

func serveGuarded(t *testing.T, changes ...func(*Config)) *guarded {
	t.Helper()
	cfg := DefaultConfig()
	cfg.Bind, cfg.Authenticate, cfg.MaxConnections = "127.0.0.1:0", true, shares*share
	for _, change := range changes {
		change(&cfg)
	}
	s, err := New(cfg, prometheus.NewRegistry(), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	s.http.ReadHeaderTimeout, s.http.ReadTimeout, s.http.IdleTimeout = time.Hour, time.Hour, time.Hour
	s.Attach(nil)
	if err := s.Listen(); err != nil {
		t.Fatal(err)
	}
	done := make(chan error, 1)
	go func() { done <- s.Run(t.Context()) }()
	t.Cleanup(func() {
		if err := <-done; err != nil {
			t.Errorf("Run: %v", err)
		}
	})
	return &guarded{Server: s, t: t}
}

func (g *guarded) setUsers() {
	req, err := auth.PasswordRequest("", "pw")
	if err != nil {
		g.t.Fatal(err)
	}
	g.SetUsers(Users{
		CaughtUp: g.caughtUp.Load, EnforcesACLs: g.enforces.Load, Logins: g,
		Authenticator: auth.New(func(_ string, m metadata.ScramMechanism) (metadata.ScramCredential, bool) {
			u := req.Upsertions[m-1]
			return metadata.NewScramCredential(m, u.Salt, u.SaltedPassword, u.Iterations), true
		}, nil),
		Allowed: func(principal, host string, alter bool) bool {
			return host == "127.0.0.1" && (principal == "User:admin" || (principal == "User:monitor" || principal == "User:ANONYMOUS") && !alter)
		},
	})
}

// caller is a single connection. Unlike http.Client, it never reconnects.
type caller struct {
	t      *testing.T
	socket net.Conn
	in     *bufio.Reader
	host   string
}

func (g *guarded) dial() caller {
	g.t.Helper()
	socket, err := net.Dial("tcp", g.Addr().String())
	if err != nil {
		g.t.Fatal(err)
	}
	g.t.Cleanup(func() { _ = socket.Close() })
	if err := socket.SetDeadline(time.Now().Add(time.Minute)); err != nil {
		g.t.Fatal(err)
	}
	return caller{g.t, socket, bufio.NewReader(socket), "localhost"}
}

func (c caller) check(user, password, path string, want int) {
	c.t.Helper()
	req, err := http.NewRequestWithContext(c.t.Context(), http.MethodGet, "http://"+c.host+path, http.NoBody)
	if err != nil {
		c.t.Fatal(err)
	}
	if user != "" {
		req.SetBasicAuth(user, password)
	}
	if err := req.Write(c.socket); err != nil {
		c.t.Fatal(err)
	}
	resp, err := http.ReadResponse(c.in, req)
	if err != nil {
		c.t.Fatalf("%s as %q: %v", path, user, err)
	}
	defer resp.Body.Close()
	if body, err := io.ReadAll(resp.Body); err != nil || resp.StatusCode != want {
		c.t.Errorf("%s as %q: got %d %q, %v; want %d", path, user, resp.StatusCode, body, err, want)
	}
}

func (c caller) wantClosed() {
	c.t.Helper()
	if _, err := c.in.ReadByte(); !errors.Is(err, io.EOF) {
		c.t.Errorf("got %v, want a closed connection", err)
	}
}

func TestGuard(t *testing.T) {
	t.Parallel()
	g := serveGuarded(t)
	g.dial().check("", "", "/livez", http.StatusOK)
	g.dial().check("admin", "pw", "/metrics", http.StatusServiceUnavailable)

	g.setUsers()
	g.dial().check("admin", "newer", "/metrics", http.StatusServiceUnavailable)
	g.dial().check("admin", "pw", "/debug/pprof/", http.StatusServiceUnavailable)
	g.dial().check("monitor", "pw", "/metrics", http.StatusOK)

	g.caughtUp.Store(true)
	g.dial().check("", "", "/readyz", http.StatusOK)
	g.dial().check("", "", "/metrics", http.StatusUnauthorized)
	g.dial().check("", "", "/livez/../metrics", http.StatusUnauthorized)
	g.dial().check("admin", "wrong", "/metrics", http.StatusUnauthorized)
	g.dial().check("alice", "pw", "/metrics", http.StatusForbidden)
	g.dial().check("team:shop", "pw", "/metrics", http.StatusForbidden) // logged in
	g.dial().check("admin:shop", "pw", "/metrics", http.StatusForbidden)
	g.dial().check("team:shop", "wrong", "/metrics", http.StatusUnauthorized)
	monitor := g.dial()
	monitor.check("monitor", "pw", "/metrics", http.StatusOK)
	monitor.check("monitor", "pw", "/consensus/snapshot", http.StatusForbidden)
	monitor.check("monitor", "pw", "/debug/pprof/", http.StatusForbidden)
	monitor.check("", "", "/metrics", http.StatusUnauthorized)
	g.dial().check("admin", "pw", "/debug/pprof/", http.StatusOK)
}

func TestEveryWrongPasswordCostsAConnection(t *testing.T) {
	t.Parallel()
	g := serveGuarded(t)
	g.setUsers()
	g.caughtUp.Store(true)
	monitor := g.dial()
	monitor.check("monitor", "pw", "/metrics", http.StatusOK)

	g.tooFast.Store(true)
	g.dial().check("admin", "pw", "/metrics", http.StatusTooManyRequests)
	g.dial().check("", "", "/livez", http.StatusOK)
	monitor.check("monitor", "pw", "/metrics", http.StatusOK)
	monitor.check("admin", "guess", "/metrics", http.StatusUnauthorized)
	monitor.wantClosed()
	if n := g.failures.Load(); n != 1 {
		t.Errorf("counted %d failed logins, want 1", n)
	}
}

func TestUnauthenticatedConnectionsAreLimited(t *testing.T) {
	t.Parallel()
	g := serveGuarded(t)
	g.setUsers()
	monitor, prober := g.dial(), g.dial()
	monitor.check("monitor", "pw", "/metrics", http.StatusOK)
	prober.check("", "", "/livez", http.StatusOK)
	for range share {
		g.dial()
	}
	prober.wantClosed()
	g.dial().check("", "", "/livez", http.StatusOK) // the listener has counted by the time it accepts again
	g.wantExceeded(tooManyStrangers)
	monitor.check("monitor", "pw", "/metrics", http.StatusOK)
	g.dial().check("", "", "/livez", http.StatusOK)
}

func TestLeakedConnectionsAreLimited(t *testing.T) {
	t.Parallel()
	g := serveGuarded(t)
	g.setUsers()
	g.caughtUp.Store(true)
	begun, leaking := make(chan struct{}), make(chan struct{})
	g.Attach(nil, func(mux *http.ServeMux, _ *slog.Logger) {
		mux.HandleFunc("/slow", func(http.ResponseWriter, *http.Request) { close(begun); <-leaking })
	})
	operator, monitor := g.dial(), g.dial()
	operator.check("admin", "pw", "/metrics", http.StatusOK)
	var slow sync.WaitGroup
	defer slow.Wait()
	defer close(leaking)
	slow.Go(func() { operator.check("admin", "pw", "/slow", http.StatusOK) })
	<-begun
	leaked := g.dial()
	leaked.check("monitor", "pw", "/metrics", http.StatusOK)
	for range share - 1 {
		monitor.check("monitor", "pw", "/metrics", http.StatusOK)
		g.dial().check("monitor", "pw", "/metrics", http.StatusOK)
	}
	leaked.wantClosed()
	monitor.check("monitor", "pw", "/metrics", http.StatusOK)
}

func (g *guarded) wantExceeded(reason string) {
	g.t.Helper()
	if testutil.ToFloat64(g.limits.refused.WithLabelValues("admin", reason)) == 0 {
		g.t.Errorf("%s was not counted", reason)
	}
}

func TestRequestsInProgressAreLimited(t *testing.T) {
	t.Parallel()
	g := serveGuarded(t, func(c *Config) { c.Authenticate = false })
	begun, release := make(chan struct{}), make(chan struct{})
	g.Attach(nil, func(mux *http.ServeMux, _ *slog.Logger) {
		mux.HandleFunc("/slow", func(http.ResponseWriter, *http.Request) { begun <- struct{}{}; <-release })
	})
	var slow sync.WaitGroup
	for range share {
		c := g.dial()
		slow.Go(func() { c.check("", "", "/slow", http.StatusOK) })
		<-begun
	}
	refused := g.dial()
	refused.check("", "", "/debug/pprof/", http.StatusServiceUnavailable)
	g.wantExceeded(tooManyRequests)
	g.dial().check("", "", "/readyz", http.StatusOK)
	g.dial().check("", "", "/metrics", http.StatusOK)
	close(release)
	slow.Wait()
	refused.wantClosed()
	g.dial().check("", "", "/debug/pprof/", http.StatusOK)
}

func TestAuthorizeLeavesOnlyProbesAndMetricsOpen(t *testing.T) {
	t.Parallel()
	for anonymous, describes := range map[bool]int{false: http.StatusForbidden, true: http.StatusNotFound} { // there is no metadata log
		g := serveGuarded(t, func(c *Config) { c.Authenticate, c.Authorize, c.Anonymous = false, true, anonymous })
		g.dial().check("", "", "/metrics", http.StatusOK)
		g.dial().check("", "", "/debug/pprof/", http.StatusServiceUnavailable)
		g.setUsers()
		g.caughtUp.Store(true)
		c := g.dial()
		c.check("", "", "/readyz", http.StatusOK)
		c.check("", "", "/metrics", http.StatusOK)
		c.check("", "", "/consensus", describes)
		c.check("", "", "/consensus/snapshot", http.StatusForbidden)
		c.check("alice", "pw", "/debug/pprof/", http.StatusForbidden)
		g.dial().check("admin", "pw", "/debug/pprof/", http.StatusOK)
		g.dial().check("admin", "wrong", "/debug/pprof/", http.StatusUnauthorized)

		g.tooFast.Store(true) // the requests above must not exempt the connection from the rate of logins
		c.check("admin", "guess", "/debug/pprof/", http.StatusTooManyRequests)
	}
}

// The cluster may turn ACLs on without this node's file.
func TestListenerFollowsTheAuthorizer(t *testing.T) {
	t.Parallel()
	g := serveGuarded(t, func(c *Config) { c.Authenticate, c.FollowsAuthorizer, c.Anonymous = false, true, true })
	g.setUsers()
	g.caughtUp.Store(true)
	g.dial().check("", "", "/debug/pprof/", http.StatusOK)
	g.enforces.Store(true)
	g.dial().check("", "", "/debug/pprof/", http.StatusForbidden)
}

func TestUnknownHostNamesAreRefused(t *testing.T) {
	t.Parallel()
	open := serveGuarded(t, func(c *Config) {
		c.Authenticate, c.ForwardedIsLocal, c.Hosts = false, true, []string{" Proxy.example:8443"}
	})
	for host, want := range map[string]int{
		"localhost:9644": 200, "LOCALHOST.": 200, "node.localhost": 200, "127.0.0.1": 200, "[::1]:9644": 200, "[::1]": 200, "proxy.example": 200,
		"other.example": 403, "other.example:9644": 403, "localhost.other.example": 403, "127.0.0.1.other.example": 403, "notlocalhost": 403,
	} {
		c := open.dial()
		c.host = host
		c.check("", "", "/debug/pprof/cmdline", want)
	}
	anonymous := serveGuarded(t, func(c *Config) { c.Authenticate, c.Authorize, c.Anonymous = false, true, true })
	for _, g := range []*guarded{serveGuarded(t, func(c *Config) { c.Authenticate = false }), anonymous} {
		g.setUsers()
		g.caughtUp.Store(true)
		c := g.dial()
		c.host = "other.example"
		for path, want := range map[string]int{"/livez": 200, "/readyz": 200, "/metrics": 200, "/consensus": 403, "/consensus/snapshot": 403, "/consensus/members": 403} {
			c.check("", "", path, want)
		}
	}
	secured := serveGuarded(t)
	secured.setUsers()
	secured.caughtUp.Store(true)
	c := secured.dial()
	c.host = "other.example"
	c.check("admin", "pw", "/debug/pprof/cmdline", http.StatusOK)
}
