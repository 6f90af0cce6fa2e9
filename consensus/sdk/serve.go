package sdk

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/go-plugin"
	"google.golang.org/grpc"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/internal/wire"
)

const (
	// hostGoneGrace is how long the backend may take to step down after the host dies.
	// Rule L4 allows 1 s for the whole exit.
	hostGoneGrace = 700 * time.Millisecond
	// lastAnswer is how long the final response is given to reach the host.
	lastAnswer = 100 * time.Millisecond
	// logWait is how long a log line may hold up its goroutine when the host stops reading.
	logWait = 25 * time.Millisecond
)

// Option changes how a backend is served.
type Option func(*options)

type options struct {
	lockWait time.Duration
	log      *slog.Logger
}

// WithLockWait sets how long to wait for a dying predecessor to unlock the data directory.
// The default is 10 s.
func WithLockWait(d time.Duration) Option {
	return func(o *options) { o.lockWait = d }
}

// WithLogger makes a [Server] log to log instead of slog.Default.
func WithLogger(log *slog.Logger) Option {
	return func(o *options) { o.log = log }
}

// Serve is a plugin's main. It never returns: the process exits with one of the codes of package consensus. It sets
// slog's default logger to one that writes to stderr in the host's format. Write nothing to stdout before
// calling it (rule L7).
func Serve(b consensus.Backend, opts ...Option) {
	os.Exit(serve(b, opts))
}

func serve(b consensus.Backend, opts []Option) int {
	if os.Getenv(CookieKey) != CookieValue {
		fmt.Fprintf(os.Stderr, "This is the consensus plugin %s. A quorate broker starts it; it cannot be run by hand.\n",
			b.Describe().Backend)
		return consensus.ExitConfig
	}
	if err := findDefect(b); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return consensus.ExitConfig
	}
	ignoreSignals()
	level := os.Getenv(LogLevelKey)
	logs := newLogQueue(os.Stderr, level)
	defer logs.Flush(lastAnswer)
	slog.SetDefault(slog.New(newLogHandler(&promptLog{queue: logs, wait: logWait, lastWait: lastAnswer}, level)))

	s := NewServer(b, opts...)
	gone := watchHost(s, os.Getenv(HostFDKey))
	served := make(chan bool, 1)
	go func() { served <- servePlugin(s, logs) }()
	return s.waitForEnd(gone, served)
}

// findDefect returns why a backend of package replicated can never start. Ending before the handshake shows that to the
// commands that only describe a plugin, too.
func findDefect(b consensus.Backend) error {
	if c, ok := b.(interface{ CheckAlgorithm() error }); ok {
		return c.CheckAlgorithm()
	}
	return nil
}

// ignoreSignals lets the process survive signals meant for the host: Ctrl-C, systemd's
// SIGTERM to the whole group, and SIGPIPE on stderr. It catches them, because children
// would inherit ignored signals.
func ignoreSignals() {
	unread := make(chan os.Signal, 1)
	signal.Notify(unread, syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP, syscall.SIGPIPE)
}

// servePlugin blocks while go-plugin serves s, and returns false if it could not.
func servePlugin(s *Server, logs io.Writer) (initialized bool) {
	restoreOutput := outputRestorer()
	plugin.Serve(&plugin.ServeConfig{
		ProtocolVersion: ProtocolVersion, MagicCookieKey: CookieKey, MagicCookieValue: CookieValue,
		VersionedPlugins: map[int]plugin.PluginSet{ProtocolVersion: {PluginName: &servedPlugin{server: s}}},
		Logger: hclog.New(&hclog.LoggerOptions{
			Name: "go-plugin", Level: hclog.Warn, Output: logs, JSONFormat: true,
		}),
		GRPCServer: func(opts []grpc.ServerOption) *grpc.Server {
			initialized = true
			if host := os.Getenv(wire.HostPIDKey); host != "" {
				pid, _ := strconv.Atoi(host) // 0 admits no process
				opts = append(opts, wire.PeerProcess{PID: func() int { return pid }}.ServerOptions()...)
			}
			// The handshake has been read. Child processes must not mistake themselves for
			// plugins of this host.
			for _, key := range []string{CookieKey, HostFDKey, wire.HostPIDKey, "PLUGIN_CLIENT_CERT"} {
				_ = os.Unsetenv(key)
			}
			return grpc.NewServer(append(append(opts, wire.ServerCodec(), restoreOutput), s.Options()...)...)
		},
	})
	return initialized
}

// outputRestorer returns an option that gives os.Stdout and os.Stderr their present values back. go-plugin replaces
// them with pipes that a goroutine copies to the host, so a crash would lose the last lines. It does so after the
// handshake and offers no hook there, but the host's first call comes later still.
func outputRestorer() grpc.ServerOption {
	stdout, stderr := os.Stdout, os.Stderr
	restore := sync.OnceFunc(func() { os.Stdout, os.Stderr = stdout, stderr })
	return grpc.ChainUnaryInterceptor(func(ctx context.Context, request any, _ *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
		restore()
		return handle(ctx, request)
	})
}

// waitForEnd waits for a reason to exit, and returns the exit code.
func (s *Server) waitForEnd(gone <-chan string, served <-chan bool) int {
	select {
	case <-s.stopped:
		select {
		case <-gone:
		case <-time.After(lastAnswer):
		}
	case why := <-gone:
		s.log.Warn("the host is gone: stepping down", "reason", why)
		s.shutdownWithin(hostGoneGrace)
		return consensus.ExitOK
	case initialized := <-served:
		if !initialized {
			return consensus.ExitBug
		}
		s.shutdownWithin(hostGoneGrace)
	}
	code, _ := s.ExitCode()
	return code
}

// shutdownWithin shuts down, but does not wait longer than grace for a backend
// that ignores its context.
func (s *Server) shutdownWithin(grace time.Duration) {
	ctx, cancel := context.WithTimeout(context.Background(), grace)
	defer cancel()
	done := make(chan error, 1)
	go func() { done <- s.Shutdown(ctx, false) }()
	select {
	case err := <-done:
		if err != nil {
			s.log.Warn("the backend did not stop cleanly", "error", err)
		}
	case <-ctx.Done():
		s.log.Warn("the backend did not stop in time")
	}
}

// servedPlugin is the plugin's half of a go-plugin plugin.
type servedPlugin struct {
	plugin.NetRPCUnsupportedPlugin
	server *Server
}

// GRPCServer implements plugin.GRPCPlugin.
func (p *servedPlugin) GRPCServer(_ *plugin.GRPCBroker, g *grpc.Server) error {
	p.server.Register(g)
	return nil
}

// GRPCClient implements plugin.GRPCPlugin; a plugin is never its own client.
func (p *servedPlugin) GRPCClient(context.Context, *plugin.GRPCBroker, *grpc.ClientConn) (any, error) {
	return nil, errors.New("not a host")
}
