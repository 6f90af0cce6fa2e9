package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"sync"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/host"
	sdkdir "github.com/quorate/quorate/consensus/sdk/datadir"
	"github.com/quorate/quorate/core/cluster/chain"
	"github.com/quorate/quorate/core/node/certificates"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/node/datadir"
)

// backends launches the consensus backends of a node and keeps their directories. It implements chain.Node.
type backends struct {
	*choice
	dir       *datadir.Dir
	certs     *certificates.Watcher
	launched  func(host.Spec, consensus.Description) // may be nil
	log       *slog.Logger
	builtIn   map[string]func() consensus.Backend
	embed     embedder
	processes processes
	// moving is [identity.Keeper.Moving], or nil.
	moving func(generation uint64) (all, absent []consensus.Member)

	// remembering orders the updates of the definitions' file.
	remembering sync.Mutex
}

// starter starts a backend's process.
type starter func(context.Context, host.Spec) (chain.Backend, error)

// Launch implements chain.Node.
func (b *backends) Launch(ctx context.Context, g chain.Generation, mode consensus.OpenMode) (chain.Backend, error) {
	return b.launch(ctx, g, mode, func(ctx context.Context, spec host.Spec) (chain.Backend, error) {
		return b.embed.launch(ctx, spec, b.log)
	})
}

func (b *backends) launch(ctx context.Context, g chain.Generation, mode consensus.OpenMode, start starter) (_ chain.Backend, err error) {
	cfg := b.get().cfg
	p := &process{Generation: g}
	configured, _ := cfg.Definition(g.Backend)
	p.configured.Store(&configured)
	d, spec, err := b.prepare(ctx, cfg, g, mode)
	if err != nil {
		return nil, err
	}
	if g.Backend != configs.Solo {
		p.listen, p.advertise = spec.Start.Peer.Listen, spec.Start.Peer.Advertise
	}
	spec.RunDir = b.processes.add(p, spec.RunDir)
	defer func() {
		if err != nil {
			b.processes.remove(p)
		}
	}()
	if p.listen != "" {
		if err := peerSocket(d, p.listen).check(ctx, cfg); err != nil {
			return nil, err
		}
	}
	if err := makeLogDir(spec.Start.DataDir); err != nil {
		return nil, configError(fmt.Errorf("data directory %s: %w", b.dir.Path, err))
	}
	moved := b.relocationOf(g, mode, p.advertise)
	spec.Groups[0].Members = moved.atOpen(spec.Groups[0].Members)
	spec.Reload = b.reloadOf(p, d, spec)
	backend, err := start(ctx, spec)
	if err != nil {
		return nil, err
	}
	if err := b.accept(d, backend.Describe(), mode); err != nil {
		return nil, errors.Join(err, stopBackend(ctx, backend))
	}
	if b.launched != nil {
		b.launched(spec, backend.Describe())
	}
	tls := cfg.Consensus.Peer.TLS
	if d.TLS.Cert != "" {
		tls = configs.PeerTLS(d.TLS)
	}
	unwatch := watchPluginTLS(d.tlsKey(), tls, spec.Start.Peer.TLS, b.certs, backend)
	b.askForCheck()
	addresses := []string{p.advertise}
	if listed, ok := cfg.Consensus.Peers[cfg.Node.ID]; ok && g.Number == 0 {
		addresses = append(addresses, listed)
	}
	return running{Backend: backend, addresses: addresses, moved: moved, stopped: func() {
		unwatch()
		b.processes.remove(p)
		b.tidy()
	}}, nil
}

// prepare returns how to run a generation's backend, with certificates that it has just read.
func (b *backends) prepare(ctx context.Context, cfg configs.Config, g chain.Generation, mode consensus.OpenMode) (definition, host.Spec, error) {
	r, err := b.resolver(cfg)
	if err != nil {
		return definition{}, host.Spec{}, err
	}
	d, err := r.define(ctx, g)
	if err != nil {
		return d, host.Spec{}, err
	}
	spec, err := hostSpec(cfg, d)
	if err != nil {
		return d, spec, err
	}
	group := &spec.Groups[0]
	group.Mode = mode
	if len(g.Members) > 0 || g.Number > 0 {
		group.Members = g.Members
	} else if mode == consensus.OpenRecover {
		group.Members = withoutGuesses(cfg, group.Members)
	}
	moved := func(m consensus.Member) bool {
		return m.ReplicaID == spec.Start.ReplicaID && m.Address != spec.Start.Peer.Advertise
	}
	if _, err := os.Stat(spec.Start.DataDir); err != nil && g.Number > r.logs.Current.Number && slices.ContainsFunc(g.Members, moved) {
		return d, spec, fmt.Errorf("the address of %s changed to %s while the switch began", g.Backend, spec.Start.Peer.Advertise)
	}
	return d, spec, nil
}

// makeLogDir creates a log's directory durably. The backend syncs only what is inside.
func makeLogDir(dir string) error {
	if _, err := os.Stat(dir); err == nil {
		return nil
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	parent := filepath.Dir(dir)
	return errors.Join(sdkdir.Sync(parent), sdkdir.Sync(filepath.Dir(parent)))
}

// accept checks that a backend is the one that was meant, and remembers its definition.
func (b *backends) accept(d definition, plugin consensus.Description, mode consensus.OpenMode) error {
	if section := configs.SectionOf(d.Backend); section != d.Backend && configs.ForPlugin(section, plugin.Backend) != d.Backend {
		return configError(fmt.Errorf("the metadata log needs the backend %s, but %s is the plugin %q: correct %s", d.Backend, d.External.Path, plugin.Backend, configs.ExternalKey(d.Backend)))
	}
	d.Plugin, d.OnStore = plugin.Backend, plugin.OnStore()
	err := b.remember(d)
	if err != nil && mode == consensus.OpenRecover { // a node must be able to start on a full disk
		b.log.Warn("cannot record the consensus backend's settings: keep them in the config file", "backend", d.Backend, "error", err)
		return nil
	}
	return err
}

// remember records definitions, and forgets those of generations that are no longer in use.
func (b *backends) remember(fresh ...definition) error {
	b.remembering.Lock()
	defer b.remembering.Unlock()
	r, err := b.resolver(b.get().cfg)
	if err != nil {
		return err
	}
	if err := append(definitions(fresh), r.remembered...).write(b.dir.Path, r.logs.All()); err != nil {
		return fmt.Errorf("record the settings of the consensus backends: %w", err)
	}
	return nil
}

func (b *backends) resolver(cfg configs.Config) (resolver, error) {
	logs, err := datadir.GenerationsOf(b.dir.Path)
	if err != nil {
		return resolver{}, configError(err)
	}
	return newResolver(cfg, logs)
}

// outdated reports whether a running backend's section has changed since its launch.
func (b *backends) outdated(name string) bool {
	cfg := b.get().cfg
	now, _ := cfg.Definition(name)
	p, ok := b.processes.find(func(p *process) bool { return p.Backend == name })
	return ok && !reflect.DeepEqual(*p.configured.Load(), now)
}

// Save implements chain.Node.
func (b *backends) Save(s chain.State) error {
	if err := b.dir.SetGenerations(s); err != nil {
		return err
	}
	b.tidy()
	b.askForCheck()
	return nil
}

// tidy clears away the generations that are no longer in use, once their backends have stopped. What it leaves
// behind only takes up space.
func (b *backends) tidy() {
	logs, err := datadir.GenerationsOf(b.dir.Path)
	if err == nil {
		if _, stopping := b.processes.find(func(p *process) bool { return !logs.Has(p.Generation) }); stopping {
			return
		}
		err = errors.Join(b.dir.Tidy(), b.remember())
	}
	if err != nil {
		b.log.Warn("cannot clear away an unused metadata log", "error", err)
	}
}

// running is a launched backend.
type running struct {
	chain.Backend
	addresses []string
	moved     relocation
	stopped   func()
}

// Addresses implements locator.Backend.
func (r running) Addresses() []string { return r.addresses }

// LacksAddress implements locator.Relocated.
func (r running) LacksAddress() bool { return r.moved.outdated() }

// Redirect implements locator.Backend.
func (r running) Redirect(ctx context.Context, g consensus.GroupID, members []consensus.Member) error {
	if h, ok := r.Backend.(*host.Host); ok {
		return h.Redirect(ctx, g, r.moved.atRedirect(members))
	}
	return consensus.ErrUnsupported
}

// Restart implements chain.Restarter. A backend that runs in this process is left as it is.
func (r running) Restart(why error) {
	if b, ok := r.Backend.(chain.Restarter); ok {
		b.Restart(why)
	}
}

// RetireGroup implements chain.Retirer.
func (r running) RetireGroup(ctx context.Context, g consensus.GroupID) error {
	if b, ok := r.Backend.(chain.Retirer); ok {
		return b.RetireGroup(ctx, g)
	}
	return consensus.ErrUnsupported
}

func (r running) Run(ctx context.Context) error {
	defer r.stopped()
	return r.Backend.Run(ctx)
}

// stopBackend stops a backend that has been launched but not run.
func stopBackend(ctx context.Context, backend chain.Backend) error {
	ended, stop := context.WithCancel(ctx)
	stop()
	return backend.Run(ended)
}
