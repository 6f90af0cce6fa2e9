package httpserver

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/pprof"
	"net/url"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/consensus"
)

// Check is one condition of readiness. Func returns why it does not hold, or nil; it
// must honour its context.
type Check struct {
	Name string
	Func func(ctx context.Context) error
	// OnRequest leaves the check out unless the query has its name, as in /readyz?name.
	OnRequest bool
}

// Config holds the settings of the admin listener. DefaultConfig has the defaults.
type Config struct {
	// Bind is host:port. Default 127.0.0.1:9644.
	Bind string
	// TLS configures the listener's certificates; nil means plaintext.
	TLS *tls.Config
	// Authenticate restricts everything but the probes to the users of Server.SetUsers.
	Authenticate bool
	// Authorize is like Authenticate, but leaves /metrics open. It is for clusters that have ACLs
	// but no passwords, whose monitors have no way to log in.
	Authorize bool
	// FollowsAuthorizer turns Authorize on while Users.EnforcesACLs reports true.
	FollowsAuthorizer bool
	// Anonymous, with Authorize, treats a request without credentials as one from User:ANONYMOUS.
	Anonymous bool
	// Hosts are names by which the listener may be reached, besides localhost, the machine's name
	// and the host in Bind. Other names are refused if the listener has no TLS, takes requests
	// without credentials, and either is bound to loopback or has Hosts.
	Hosts []string
	// ForwardedIsLocal makes a request that a proxy has forwarded through loopback count as one from this machine.
	ForwardedIsLocal bool
	// Visitors are those whom a Gate admits without credentials.
	Visitors Visitors
	// MaxConnections bounds the open connections. A third each is for unauthorized ones, idle
	// ones, and requests in progress. Default 384.
	MaxConnections int
	// CheckTimeout bounds all checks of one /readyz together. Default 2 s.
	CheckTimeout time.Duration
	// StopTimeout is how long requests in progress may take when the server stops. Default 1 s.
	StopTimeout time.Duration
}

// DefaultConfig returns the defaults.
func DefaultConfig() Config {
	return Config{Bind: "127.0.0.1:9644", MaxConnections: 384, CheckTimeout: 2 * time.Second, StopTimeout: time.Second}
}

// Validate reports problems with the settings.
func (c Config) Validate() error {
	if _, _, err := net.SplitHostPort(c.Bind); err != nil {
		return fmt.Errorf("admin bind %q: %w", c.Bind, err)
	}
	if c.CheckTimeout <= 0 || c.StopTimeout <= 0 {
		return errors.New("admin: CheckTimeout and StopTimeout must be positive")
	}
	if c.MaxConnections < shares {
		return fmt.Errorf("admin: MaxConnections is %d, must be at least %d", c.MaxConnections, shares)
	}
	return nil
}

// Server is the admin listener. It serves as soon as the node starts; Attach adds the broker once
// there is one.
type Server struct {
	cfg     Config
	log     *slog.Logger
	metrics *prometheus.Registry
	http    *http.Server
	socket  net.Listener

	routes  atomic.Pointer[http.ServeMux]
	console atomic.Pointer[Console]
	named   atomic.Pointer[namedMetrics]
	start   startup
	guard   guard
	hosts   hosts // set by Listen
	limits  *limits
}

// Option adds routes to a server.
type Option func(*http.ServeMux, *slog.Logger)

// WithConsensus serves the state of a node's metadata log, and changes to its membership and
// leadership, below /consensus. applied is the index that the node has applied; reserve permanently
// reserves the id of a new replica, and refuses one that was used before (rule M1) with
// ErrInvalidArgument. chain may be nil.
func WithConsensus(node int32, client consensus.Client, applied func() uint64, reserve func(context.Context, consensus.Member) error, chain Chain) Option {
	return func(mux *http.ServeMux, log *slog.Logger) {
		(&consensusAPI{node: node, client: client, applied: applied, reserve: reserve, chain: chain, log: log}).register(mux)
	}
}

// New returns a server for a starting node, which exports the metrics in reg. It starts nothing.
func New(cfg Config, reg *prometheus.Registry, log *slog.Logger) (*Server, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	log = log.With("component", "admin")
	limits, err := newLimits(cfg.MaxConnections, reg, log)
	if err != nil {
		return nil, err
	}
	s := &Server{cfg: cfg, log: log, metrics: reg, guard: guard{cfg: cfg, log: log}, limits: limits}
	s.Starting("the node has just started")
	mux := s.common([]Check{{Name: "start", Func: s.start.check}})
	mux.HandleFunc("/consensus", s.start.refuse)
	mux.HandleFunc("/consensus/", s.start.refuse)
	mux.HandleFunc("/replication", s.start.refuse)
	mux.HandleFunc("GET /{$}", s.start.refuse) // the console
	s.routes.Store(mux)
	s.http = &http.Server{
		Handler:           http.HandlerFunc(s.route),
		ReadHeaderTimeout: 5 * time.Second,
		ReadTimeout:       10 * time.Second,
		WriteTimeout:      2 * time.Minute, // a CPU profile can take a long time
		IdleTimeout:       time.Minute,
		ConnContext:       withConn,
		MaxHeaderBytes:    16 << 10,
		ErrorLog:          slog.NewLogLogger(log.Handler(), slog.LevelDebug),
	}
	return s, nil
}

func (s *Server) route(w http.ResponseWriter, r *http.Request) {
	c := connOf(r)
	c.handshaking.Store(false)
	if console := s.consoleFor(w, r); console != nil {
		console.ServeHTTP(w, r)
		return
	}
	switch r.URL.Path {
	case "/livez", "/readyz":
	case metricsPath, clusterMetricsPath: // they change nothing, and show each scraper only the names that it may see
		who, ok := s.admitScraper(w, r, c)
		if !ok {
			return
		}
		r = r.WithContext(context.WithValue(r.Context(), scraperKey{}, who))
		c.rest() // not counted as a request in progress, so that those cannot lock out monitors
	default:
		if !s.hosts.admit(w, r) || !s.guard.admit(w, r, c) || !c.begin(w) {
			return
		}
		defer c.end()
	}
	s.routes.Load().ServeHTTP(w, r)
}

// ServeReadiness answers any request like one for /readyz. It works before Listen.
func (s *Server) ServeReadiness(w http.ResponseWriter, r *http.Request) {
	r = r.Clone(r.Context())
	r.Method, r.URL = http.MethodGet, &url.URL{Path: "/readyz"}
	s.routes.Load().ServeHTTP(w, r)
}

// Metrics returns the registry that /metrics shows.
func (s *Server) Metrics() *prometheus.Registry { return s.metrics }

// Starting sets the startup step that /readyz reports until Attach is called.
func (s *Server) Starting(what string) { s.start.what.Store(&what) }

// Attach ends the startup phase: /readyz runs checks from now on, and the broker's routes are
// served.
func (s *Server) Attach(checks []Check, opts ...Option) {
	mux := s.common(checks)
	for _, add := range opts {
		add(mux, s.log)
	}
	s.routes.Store(mux)
}

// common returns the routes that are always served.
func (s *Server) common(checks []Check) *http.ServeMux {
	mux := http.NewServeMux()
	mux.Handle("GET "+metricsPath, http.TimeoutHandler(scrapeHandler(s.serveMetrics), scrapeWait, "the scrape took too long\n"))
	mux.Handle("GET "+clusterMetricsPath, scrapeHandler(s.serveClusterMetrics))
	mux.HandleFunc("GET /livez", func(w http.ResponseWriter, _ *http.Request) { say(w, http.StatusOK, "ok\n") })
	mux.Handle("GET /readyz", readiness{checks: checks, timeout: s.cfg.CheckTimeout})
	mux.HandleFunc("/debug/pprof/", pprof.Index)
	mux.HandleFunc("/debug/pprof/cmdline", serveCommandLine)
	mux.HandleFunc("/debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("/debug/pprof/symbol", pprof.Symbol)
	mux.HandleFunc("/debug/pprof/trace", pprof.Trace)
	return mux
}

// say writes a short plain-text response.
func say(w http.ResponseWriter, status int, text string) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.WriteHeader(status)
	_, _ = w.Write([]byte(text)) // fails only if the client has disconnected
}

// Listen binds the address; the error explains a failure in one sentence.
func (s *Server) Listen() error {
	socket, err := net.Listen("tcp", s.cfg.Bind)
	if errors.Is(err, syscall.EADDRINUSE) {
		return fmt.Errorf("admin/bind: %s is in use by another process; stop it or bind another port: %w", s.cfg.Bind, err)
	}
	if err != nil {
		return fmt.Errorf("admin/bind: %w", err)
	}
	s.hosts = knownHosts(s.cfg, socket.Addr())
	s.socket = listener{Listener: socket, limits: s.limits, secure: s.cfg.TLS != nil}
	if s.cfg.TLS != nil {
		s.socket = tls.NewListener(s.socket, s.cfg.TLS)
	}
	return nil
}

// Bind returns the configured address. After Listen, it has the bound port in place of port 0.
func (s *Server) Bind() string {
	host, port, _ := net.SplitHostPort(s.cfg.Bind) // New has validated it
	if port != "0" || s.socket == nil {
		return s.cfg.Bind
	}
	_, port, _ = net.SplitHostPort(s.socket.Addr().String())
	return net.JoinHostPort(host, port)
}

// Addr returns the address that is bound; Listen must have succeeded.
func (s *Server) Addr() net.Addr { return s.socket.Addr() }

// Run serves until ctx ends; Listen must have succeeded.
func (s *Server) Run(ctx context.Context) error {
	stopped := make(chan error, 1)
	stop := context.AfterFunc(ctx, func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), s.cfg.StopTimeout)
		defer cancel()
		err := s.http.Shutdown(ctx)
		if err != nil {
			err = s.http.Close() // timed out: close the remaining connections
		}
		stopped <- err
	})
	if err := s.http.Serve(s.socket); !errors.Is(err, http.ErrServerClosed) {
		stop()
		return fmt.Errorf("admin listener: %w", err)
	}
	return <-stopped
}

// Close releases the address if Run is never called.
func (s *Server) Close() error {
	if s.socket == nil {
		return nil
	}
	if err := s.socket.Close(); err != nil && !errors.Is(err, net.ErrClosed) {
		return fmt.Errorf("admin/bind: %w", err)
	}
	return nil
}
