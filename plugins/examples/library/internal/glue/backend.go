package glue

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"sync/atomic"

	"golang.org/x/sync/semaphore"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/groups"
	"github.com/quorate/quorate/consensus/sdk/logstore"
	"github.com/quorate/quorate/consensus/sdk/metrics"
	"github.com/quorate/quorate/consensus/sdk/options"
	"github.com/quorate/quorate/consensus/sdk/peers"
	"github.com/quorate/quorate/consensus/sdk/seglog"
)

var limits = consensus.Limits{
	MaxGroups: 256, MaxMembers: 9, MaxProposalBytes: 4 << 20, MaxInflightProposals: 1024, MaxInflightBytes: 16 << 20,
}

// Config describes a backend.
type Config struct {
	Name, Version string
	// PeerProtocol must change when replicas can no longer work with those of the previous version.
	PeerProtocol uint16
	// Start starts the library, which must use pre-votes and check its quorum (rule V4).
	Start func(consensus.StartConfig) (Library, error)
}

// New returns a backend for sdk.Serve.
func New(cfg Config) consensus.Backend {
	return &backend{cfg: cfg, groups: groups.NewTable[*group](int(limits.MaxGroups))}
}

type backend struct {
	cfg    Config
	groups *groups.Table[*group]

	started   atomic.Bool // the fields below are set, and no longer change
	start     consensus.StartConfig
	storage   storage
	transport *peers.Transport
	library   Library
}

func (b *backend) Describe() consensus.Description {
	return consensus.Description{
		Backend: b.cfg.Name, Version: b.cfg.Version, PeerProtocol: uint32(b.cfg.PeerProtocol), Limits: limits,
		ConfigSchema: new(options.Set).Schema(),
		Capabilities: []consensus.Capability{
			consensus.CapMultiGroup, consensus.CapLeaderTransfer, consensus.CapPreVote, consensus.CapCheckQuorum, consensus.CapTLSReload,
		},
	}
}

func (b *backend) Validate(raw json.RawMessage) []consensus.Diagnostic {
	return new(options.Set).Read(raw)
}

func (b *backend) Start(_ context.Context, start consensus.StartConfig) error {
	if err := options.Error(b.Validate(start.Options)); err != nil {
		return err
	}
	defaults, t := consensus.DefaultTiming(), &start.Timing
	t.Heartbeat, t.ElectionTimeout = cmp.Or(t.Heartbeat, defaults.Heartbeat), cmp.Or(t.ElectionTimeout, defaults.ElectionTimeout)
	transport, err := peers.Listen(peers.Config{Start: start, Protocol: b.cfg.Name, Version: b.cfg.PeerProtocol})
	if err != nil {
		return err
	}
	log := logConfig()
	log.UnconsumedBytes = backlogBytes // the broker then reads new entries from memory
	store, err := logstore.Open(logstore.Config{Dir: start.DataDir, Log: log, FS: seglog.OS(), Logger: slog.Default(), Fatal: fatal})
	if err != nil {
		transport.Close()
		return err
	}
	if b.library, err = b.cfg.Start(start); err != nil {
		transport.Close()
		return errors.Join(err, store.Close())
	}
	b.start, b.storage, b.transport = start, storage{store, semaphore.NewWeighted(backlogBytes)}, transport
	b.started.Store(true)
	return nil
}

func (b *backend) BoundPeerAddress() string {
	if !b.started.Load() {
		return ""
	}
	return b.transport.Address()
}

func (b *backend) ReloadPeerTLS(settings consensus.PeerTLS) error {
	if !b.started.Load() {
		return consensus.ErrShuttingDown
	}
	return b.transport.ReloadPeerTLS(settings)
}

func (b *backend) Metrics() []consensus.Metric {
	if !b.started.Load() {
		return nil
	}
	m := metrics.List(b.transport.Metrics())
	_, syncs := b.storage.Log().Counters()
	m.Counter("log_syncs_total", uint64(syncs)+b.library.Status(uint64(consensus.Metadata)).Syncs)
	for _, g := range b.groups.All() {
		g.Metrics(&m)
	}
	return m
}

func (b *backend) OpenGroup(_ context.Context, spec consensus.GroupSpec) (consensus.Group, error) {
	if !b.started.Load() {
		return nil, consensus.ErrShuttingDown
	}
	g, err := b.groups.Open(spec.ID, func() (*group, error) { return b.open(spec) })
	if err != nil {
		return nil, err
	}
	return g, nil
}

func (b *backend) Stop(context.Context) error {
	if !b.started.Load() {
		return nil
	}
	return b.groups.Stop(func(open []*group) (err error) {
		b.transport.Close()
		for _, g := range open {
			err = errors.Join(err, g.Close())
		}
		return errors.Join(err, b.library.Stop(), b.storage.Close())
	})
}
