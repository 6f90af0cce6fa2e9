package hashicorpraft

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"sync"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/groups"
	"github.com/quorate/quorate/consensus/sdk/inprocesshooks"
)

const (
	maxGroups  = 256
	maxMembers = 7
)

var limits = consensus.Limits{
	MaxGroups: maxGroups, MaxMembers: maxMembers, MaxInflightProposals: 4096, MaxInflightBytes: 64 << 20,
	MaxProposalBytes: 1 << 20,
}

// New returns a backend that has not been started.
func New() consensus.Backend { return newBackend() }

// NewEmbedded is like New, for a backend that shares its process.
func NewEmbedded(env inprocesshooks.Environment) consensus.Backend {
	b := newBackend()
	if b.env = env; env.Fatal != nil {
		b.fatal = env.Fatal
	}
	return b
}

func newBackend() *backend {
	return &backend{
		openLog: openLog, groups: groups.NewTable[*group](maxGroups),
		fatal: func(err error) {
			slog.Error("the log can no longer be trusted", "error", err)
			os.Exit(consensus.ExitStorage)
		},
	}
}

type backend struct {
	env     inprocesshooks.Environment
	fatal   func(error)                              // ends the process; tests replace it
	openLog func(dir string, o Options) (wal, error) // opens the log of the group in dir; tests replace it

	groups *groups.Table[*group]

	mu      sync.Mutex
	cfg     consensus.StartConfig
	options Options
	streams *streams // nil until started
	stopped bool
}

func (b *backend) Describe() consensus.Description {
	return consensus.Description{
		Backend: "hashicorp-raft", Version: "1.8.0",
		Capabilities: []consensus.Capability{
			consensus.CapMultiGroup, consensus.CapLearners, consensus.CapLeaderTransfer, consensus.CapPreVote, consensus.CapCheckQuorum,
			consensus.CapTLSReload,
		},
		Limits:       limits,
		ConfigSchema: new(Options).declare().Schema(),
		PeerProtocol: peerProtocol,
	}
}

func (b *backend) Validate(options json.RawMessage) []consensus.Diagnostic {
	return new(Options).declare().Read(options)
}

func (b *backend) Start(_ context.Context, cfg consensus.StartConfig) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	options, err := parseOptions(cfg.Options)
	if cfg.Timing.ElectionTimeout == 0 {
		cfg.Timing = consensus.DefaultTiming()
	}
	timingProblems := checkTiming(cfg.Timing)
	switch {
	case b.streams != nil || b.stopped:
		return fmt.Errorf("start: %w: the backend was already started", consensus.ErrInvalidArgument)
	case cfg.ReplicaID == consensus.NoLeader || cfg.DataDir == "":
		return fmt.Errorf("start: %w: a replica id and a data directory are required", consensus.ErrInvalidArgument)
	case err != nil:
		return fmt.Errorf("start: %w", err)
	case len(timingProblems) > 0:
		return fmt.Errorf("start: %w: %s: %s", consensus.ErrInvalidArgument, timingProblems[0].Path, timingProblems[0].Message)
	}
	if err := emptyTrash(cfg.DataDir); err != nil {
		return fmt.Errorf("start: %w", err)
	}
	s, err := listen(cfg, b.env)
	if err != nil {
		return fmt.Errorf("start: %w", err)
	}
	options.log = b.env.Log
	b.cfg, b.options, b.streams = cfg, options, s
	return nil
}

// BoundPeerAddress is the advertised address, with the port that was bound if
// none was given.
func (b *backend) BoundPeerAddress() string {
	s := b.listening()
	if s == nil {
		return ""
	}
	advertised, bound := s.endpoint.Advertised(), s.endpoint.Address()
	host, port, err := net.SplitHostPort(advertised)
	if err != nil || port != "0" {
		return advertised
	}
	_, port, err = net.SplitHostPort(bound)
	if err != nil {
		return bound
	}
	return net.JoinHostPort(host, port)
}

func (b *backend) OpenGroup(_ context.Context, spec consensus.GroupSpec) (consensus.Group, error) {
	if b.listening() == nil {
		return nil, fmt.Errorf("open group %d: %w: the backend is not running", spec.ID, consensus.ErrInvalidArgument)
	}
	g, err := b.groups.Open(spec.ID, func() (*group, error) { return openGroup(b, spec) })
	if err != nil {
		return nil, err
	}
	return g, nil
}

// remove deletes the data of a group that is not open.
func (b *backend) remove(id consensus.GroupID) error {
	if err := b.groups.WhileClosed(id, func() error { return removeGroup(b.cfg.DataDir, id) }); err != nil {
		return fmt.Errorf("destroy group %d: %w", id, err)
	}
	return nil
}

// listening returns the listener, or nil if the backend was not started.
func (b *backend) listening() *streams {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.streams
}

var _ consensus.TLSReloader = (*backend)(nil)

// ReloadPeerTLS sets the certificates for new connections.
func (b *backend) ReloadPeerTLS(t consensus.PeerTLS) error {
	s := b.listening()
	if s == nil {
		return fmt.Errorf("reload certificates: %w: the backend is not running", consensus.ErrInvalidArgument)
	}
	if err := s.endpoint.ReloadPeerTLS(t); err != nil {
		return fmt.Errorf("reload certificates: %w", err)
	}
	return nil
}

// Stop closes the groups, waiting for proposals in flight until ctx ends.
func (b *backend) Stop(ctx context.Context) error {
	b.mu.Lock()
	b.stopped = true
	s := b.streams
	b.mu.Unlock()
	if s == nil {
		return nil
	}
	return b.groups.Stop(func(open []*group) error {
		s.endpoint.StopAccepting() // first, so that the peers' probes are refused
		defer s.Close()
		errs := make([]error, len(open))
		var closing sync.WaitGroup
		for i, g := range open { // concurrently, because each may wait for an unresponsive peer
			closing.Go(func() { errs[i] = g.close(ctx) })
		}
		closing.Wait()
		return errors.Join(errs...)
	})
}
