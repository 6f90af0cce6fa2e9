package backend

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"sync"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/consensus/sdk/durablefs"
	"github.com/quorate/quorate/core/cluster/backendswitch"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/core/node/startupcheck"
)

// Metadata launches the backends of a node's metadata log, and keeps their directories. It implements backendswitch.Node.
type Metadata struct {
	Launcher
	// Moving is [stalediskguard.Keeper.Moving], or nil. Set it before the first launch.
	Moving func(generation uint64) (all, absent []consensus.Member)

	processes processes

	// remembering orders the updates of the definitions' file.
	remembering sync.Mutex
}

// NewMetadata returns a Metadata that has launched nothing yet.
func NewMetadata(l Launcher) *Metadata { return &Metadata{Launcher: l} }

// Launch implements backendswitch.Node.
func (md *Metadata) Launch(ctx context.Context, g backendswitch.Generation, mode consensus.OpenMode) (backendswitch.Backend, error) {
	return md.launchGeneration(ctx, g, mode, md.start)
}

func (md *Metadata) launchGeneration(ctx context.Context, g backendswitch.Generation, mode consensus.OpenMode, start starter) (_ backendswitch.Backend, err error) {
	cfg := md.Config.Current()
	p := &member{Generation: g}
	configured, _ := cfg.Definition(g.Backend)
	p.configured.Store(&configured)
	d, spec, err := md.prepare(ctx, cfg, g, mode)
	if err != nil {
		return nil, err
	}
	if g.Backend != configs.Solo {
		p.listen, p.advertise = spec.Start.Peer.Listen, spec.Start.Peer.Advertise
	}
	spec.RunDir = md.processes.add(p, spec.RunDir)
	defer func() {
		if err != nil {
			md.processes.remove(p)
		}
	}()
	if p.listen != "" {
		if err := peerSocket(d, p.listen).Check(ctx, cfg); err != nil {
			return nil, err
		}
	}
	if err := makeLogDir(spec.Start.DataDir); err != nil {
		return nil, startupcheck.Misconfigured(fmt.Errorf("data directory %s: %w", md.Dir.Path, err))
	}
	moved := md.relocationOf(g, mode, p.advertise)
	spec.Groups[0].Members = moved.atOpen(spec.Groups[0].Members)
	tls := cfg.Consensus.Peer.TLS
	if d.TLS.Cert != "" {
		tls = configs.PeerTLS(d.TLS)
	}
	launched, err := md.launch(ctx, plan{
		definition: d, spec: spec, tls: tls, start: start,
		accept: func(plugin consensus.Description) error { return md.accept(d, plugin, mode) },
		redefine: func(ctx context.Context, cfg configs.Config, _ definition) (definition, error) {
			return md.redefine(ctx, cfg, g, spec.RunDir)
		},
		upgraded: func(d definition, plugin consensus.Description) { md.upgraded(p, d, plugin) },
	})
	if err != nil {
		return nil, err
	}
	md.Config.askForCheck()
	addresses := []string{p.advertise}
	if listed, ok := cfg.Consensus.Peers[cfg.Node.ID]; ok && g.Number == 0 {
		addresses = append(addresses, listed)
	}
	return metadataProcess{Backend: launched, process: launched, addresses: addresses, moved: moved, stopped: func() {
		md.processes.remove(p)
		md.Tidy()
	}}, nil
}

// prepare returns how to run a generation's backend, with certificates that it has just read.
func (md *Metadata) prepare(ctx context.Context, cfg configs.Config, g backendswitch.Generation, mode consensus.OpenMode) (definition, host.Spec, error) {
	r, err := md.resolver(cfg)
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
	return errors.Join(durablefs.Sync(parent), durablefs.Sync(filepath.Dir(parent)))
}

// accept checks that a backend is the one that was meant, and remembers its definition.
func (md *Metadata) accept(d definition, plugin consensus.Description, mode consensus.OpenMode) error {
	if section := configs.SectionOf(d.Backend); section != d.Backend && configs.ForPlugin(section, plugin.Backend) != d.Backend {
		return startupcheck.Misconfigured(fmt.Errorf("the metadata log needs the backend %s, but %s is the plugin %q: correct %s", d.Backend, d.External.Path, plugin.Backend, configs.ExternalKey(d.Backend)))
	}
	d.Plugin, d.OnStore = plugin.Backend, new(plugin.OnStore())
	err := md.remember(d)
	if err != nil && mode == consensus.OpenRecover {
		md.warnUnrecorded(d, err)
		return nil
	}
	return err
}

// redefine returns how to restart a generation's plugin. runDir is that of its process, and is free while that is down.
func (md *Metadata) redefine(ctx context.Context, cfg configs.Config, g backendswitch.Generation, runDir string) (definition, error) {
	r, err := md.resolver(cfg)
	if err != nil {
		return definition{}, err
	}
	r.runDir = runDir
	return r.define(ctx, g)
}

// upgraded records that a restart has given p the definition d.
func (md *Metadata) upgraded(p *member, d definition, plugin consensus.Description) {
	d.Plugin, d.OnStore = plugin.Backend, new(plugin.OnStore())
	if err := md.remember(d); err != nil {
		md.warnUnrecorded(d, err)
	}
	configured := *p.configured.Load()
	configured.External, configured.Options = configs.External(d.External), d.Options
	p.configured.Store(&configured)
	md.Config.askForCheck()
}

// remember records definitions, and forgets those of generations that are no longer in use.
func (md *Metadata) remember(fresh ...definition) error {
	md.remembering.Lock()
	defer md.remembering.Unlock()
	r, err := md.resolver(md.Config.Current())
	if err != nil {
		return err
	}
	if err := append(definitions(fresh), r.remembered...).write(md.Dir.Path, r.logs.All()); err != nil {
		return fmt.Errorf("record the settings of the consensus backends: %w", err)
	}
	return nil
}

func (md *Metadata) resolver(cfg configs.Config) (resolver, error) {
	logs, err := datadir.GenerationsOf(md.Dir.Path)
	if err != nil {
		return resolver{}, startupcheck.Misconfigured(err)
	}
	return newResolver(cfg, logs)
}

// outdated reports whether a running backend's section has changed since its launch.
func (md *Metadata) outdated(name string) bool {
	cfg := md.Config.Current()
	now, _ := cfg.Definition(name)
	p, ok := md.processes.find(func(p *member) bool { return p.Backend == name })
	if !ok {
		return false
	}
	started := *p.configured.Load()
	if md.Embed == nil { // see restarts.renews
		started.Options = now.Options
	}
	return !reflect.DeepEqual(started, now)
}

// Save implements backendswitch.Node.
func (md *Metadata) Save(s backendswitch.State) error {
	if err := md.Dir.SetGenerations(s); err != nil {
		return err
	}
	md.Tidy()
	md.Config.askForCheck()
	return nil
}

// Tidy clears away the generations that are no longer in use, once their backends have stopped. What it leaves
// behind only takes up space.
func (md *Metadata) Tidy() {
	logs, err := datadir.GenerationsOf(md.Dir.Path)
	if err == nil {
		if _, stopping := md.processes.find(func(p *member) bool { return !logs.Has(p.Generation) }); stopping {
			return
		}
		err = errors.Join(md.Dir.Tidy(), md.remember())
	}
	if err != nil {
		md.Log.Warn("cannot clear away an unused metadata log", "error", err)
	}
}
