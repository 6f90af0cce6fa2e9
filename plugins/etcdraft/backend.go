package etcdraft

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/groups"
	"github.com/quorate/quorate/consensus/sdk/inprocesshooks"
	"github.com/quorate/quorate/consensus/sdk/logstore"
	"github.com/quorate/quorate/consensus/sdk/peers"
	"github.com/quorate/quorate/consensus/sdk/seglog"
)

const (
	name    = "etcd-raft"
	version = "1"
	// peerMagic and peerProtocol begin every connection between replicas.
	peerMagic    = "QRFT"
	peerProtocol = 2
	maxGroups    = 256
	maxMembers   = 9
	// unreadCaches is by how many times its size the cache may grow for entries that the host has not read yet. A few
	// large entries in flight would otherwise be read back from the file, by raft and again by the host.
	unreadCaches = 7
)

var limits = consensus.Limits{
	MaxGroups: maxGroups, MaxMembers: maxMembers, MaxProposalBytes: 4 << 20, MaxInflightProposals: 8192, MaxInflightBytes: 64 << 20,
}

// Backend is the backend "etcd-raft". All groups of the process share its log,
// its writer and its connections.
type Backend struct {
	exit func(code int)
	fs   seglog.FS
	env  inprocesshooks.Environment

	groups *groups.Table[*group]

	starting sync.Mutex  // serializes Start
	started  atomic.Bool // the fields below are set, and no longer change

	cfg       consensus.StartConfig
	options   Options
	timing    timing
	log       *slog.Logger
	fatal     *fataler
	disk      *logstore.Store
	transport *peers.Transport
}

var (
	_ consensus.Backend     = (*Backend)(nil)
	_ consensus.TLSReloader = (*Backend)(nil)
)

// New returns a backend that logs to slog.Default and ends the process when its storage fails (exit code 74) or raft
// detects an internal error (70).
func New() consensus.Backend { return newBackend(os.Exit, seglog.OS()) }

// NewEmbedded is like New, for a backend that shares its process.
func NewEmbedded(env inprocesshooks.Environment) consensus.Backend {
	b := newBackend(os.Exit, seglog.OS())
	b.env = env
	return b
}

func newBackend(exit func(int), fs seglog.FS) *Backend {
	return &Backend{exit: exit, fs: fs, groups: groups.NewTable[*group](maxGroups)}
}

// Describe implements consensus.Backend.
func (b *Backend) Describe() consensus.Description {
	return consensus.Description{
		Backend: name, Version: version,
		Capabilities: []consensus.Capability{
			consensus.CapMultiGroup, consensus.CapLearners, consensus.CapJointConsensus,
			consensus.CapPreVote, consensus.CapCheckQuorum, consensus.CapLeaderTransfer, consensus.CapFollowerReadIndex, consensus.CapTLSReload,
		},
		Limits:       limits,
		ConfigSchema: new(Options).declare().Schema(),
		PeerProtocol: peerProtocol,
	}
}

// Validate implements consensus.Backend.
func (b *Backend) Validate(options json.RawMessage) []consensus.Diagnostic {
	return new(Options).declare().Read(options)
}

// Start implements consensus.Backend.
func (b *Backend) Start(_ context.Context, cfg consensus.StartConfig) error {
	b.starting.Lock()
	defer b.starting.Unlock()
	if b.started.Load() {
		return fmt.Errorf("%w: the backend was already started", consensus.ErrInvalidArgument)
	}
	options, err := parseOptions(cfg.Options)
	if err != nil {
		return err
	}
	if cfg.ReplicaID == consensus.NoLeader || cfg.ReplicaID > maxIndex {
		return fmt.Errorf("%w: replica id %d", consensus.ErrInvalidArgument, cfg.ReplicaID)
	}
	b.cfg, b.options = cfg, options
	if b.timing, err = newTiming(cfg.Timing); err != nil {
		return err
	}
	b.log = b.env.Logger().With("component", name, "replica", cfg.ReplicaID)
	b.fatal = &fataler{log: b.log, exit: b.exit, instead: b.env.Fatal}
	b.transport, err = peers.Listen(peers.Config{
		Start: cfg, Protocol: peerMagic, Version: peerProtocol, QueueLength: int(options.PeerQueueLength), Log: b.log, Dial: b.env.Dial,
	})
	if err != nil {
		return err
	}
	if b.disk, err = b.openDisk(); err != nil {
		b.transport.Close()
		return err
	}
	b.started.Store(true)
	return nil
}

func (b *Backend) openDisk() (*logstore.Store, error) {
	cfg := seglog.DefaultConfig()
	cfg.SegmentBytes, cfg.CacheBytes = b.options.LogSegmentBytes, b.options.LogCacheBytes
	cfg.UnconsumedBytes, cfg.RandomSequence = unreadCaches*cfg.CacheBytes, true
	return logstore.Open(logstore.Config{Dir: b.cfg.DataDir, Log: cfg, FS: b.fs, Logger: b.log, Fatal: b.fatal.fatal})
}

// BoundPeerAddress implements consensus.Backend.
func (b *Backend) BoundPeerAddress() string {
	if !b.started.Load() {
		return ""
	}
	return b.transport.Address()
}

// ReloadPeerTLS implements consensus.TLSReloader.
func (b *Backend) ReloadPeerTLS(settings consensus.PeerTLS) error {
	if !b.started.Load() {
		return fmt.Errorf("%w: peer TLS is not enabled", consensus.ErrUnsupported)
	}
	return b.transport.ReloadPeerTLS(settings)
}

// Stop implements consensus.Backend. It stops the transport, then the groups, and then closes the log.
func (b *Backend) Stop(context.Context) error {
	if !b.started.Load() {
		return nil
	}
	return b.groups.Stop(func(open []*group) error {
		for _, g := range open {
			g.cancel()
		}
		b.transport.Close()
		for _, g := range open {
			g.stop()
			g.forget()
		}
		return b.disk.Close()
	})
}
