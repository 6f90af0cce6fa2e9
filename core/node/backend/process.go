package backend

import (
	"context"
	"errors"
	"log/slog"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/core/cluster/backendswitch"
	"github.com/quorate/quorate/core/node/certreload"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/core/replication/loglet"
)

// plugin is a launched backend: a *host.Host or a *host.Embedded.
type plugin interface {
	loglet.Backend
	SubscribeSharing(ctx context.Context, g consensus.GroupID, from uint64, handle func(consensus.Batch) error) error
}

// Launcher is what a node needs to run backends, for its metadata log and for topics alike.
type Launcher struct {
	Config       *Config
	Dir          *datadir.Dir
	Certificates *certreload.Watcher
	Log          *slog.Logger
	// BuiltIn constructs the backends of this binary, so that they can be queried without a process. It may be nil.
	BuiltIn map[string]func() consensus.Backend
	// Embed, if set, constructs the backends, which then run in this process and without supervision.
	Embed func(name string) (consensus.Backend, error)
	// Launched, if set, is called for each plugin once it is running, and again when another build has replaced it.
	Launched func(host.Spec, consensus.Description)
}

// starter starts a backend.
type starter func(context.Context, host.Spec) (plugin, error)

// plan is what differs between the launches of backends.
type plan struct {
	definition definition
	spec       host.Spec
	tls        configs.PeerTLS // names the files of spec's certificates
	start      starter

	// accept, if set, checks a backend that has started.
	accept func(consensus.Description) error
	// redefine returns how to restart the plugin under a configuration.
	redefine func(ctx context.Context, cfg configs.Config, running definition) (definition, error)
	// canRestart, if set, returns why no restart can succeed.
	canRestart func() error
	// upgraded is called once another build runs, or the same one with other options.
	upgraded func(definition, consensus.Description)
	// refused, if set, is told why the plugin does not get the options of the reading with that serial.
	refused func(serial uint64, why error)
}

// launch starts a backend, which gets the current build at each restart, and renewed certificates. The caller must run it.
func (l Launcher) launch(ctx context.Context, p plan) (*process, error) {
	spec := p.spec
	restarts := newRestarts(l, p)
	spec.Reload = restarts.reload()
	started, err := p.start(ctx, spec)
	if err != nil {
		return nil, err
	}
	if p.accept != nil {
		if err := p.accept(started.Describe()); err != nil {
			return nil, errors.Join(err, Stop(ctx, started))
		}
	}
	restarts.launched(started.Describe())
	l.report(spec, started.Describe())
	unwatch := watchPluginTLS(p.definition.tlsKey(), p.tls, spec.Start.Peer.TLS, l.Certificates, started)
	return &process{plugin: started, unwatch: unwatch, restarts: restarts}, nil
}

// start starts a backend in a process of its own, unless Embed is set.
func (l Launcher) start(ctx context.Context, spec host.Spec) (plugin, error) {
	if l.Embed == nil {
		return host.Launch(ctx, spec, l.Log)
	}
	backend, err := l.Embed(spec.Name)
	if err != nil {
		return nil, err
	}
	return host.Embed(ctx, backend, spec, l.Log)
}

func (l Launcher) report(spec host.Spec, plugin consensus.Description) {
	if l.Launched != nil {
		l.Launched(spec, plugin)
	}
}

// warnUnrecorded reports a definition that could not be stored. A node must be able to run on a full disk.
func (l Launcher) warnUnrecorded(d definition, err error) {
	l.Log.Warn("cannot record the consensus backend's settings: keep them in the config file", "backend", d.Backend, "error", err)
}

// process is a launched backend.
type process struct {
	plugin
	unwatch  func() // ends the renewal of its certificates
	restarts *restarts
}

// Run supervises the backend until ctx ends or it fails.
func (p *process) Run(ctx context.Context) error {
	defer p.unwatch()
	defer p.restarts.withdrawRefusal()
	return p.plugin.Run(ctx)
}

// Restart kills the backend's process, which is then started again. A backend that runs in this process is left as it is.
func (p *process) Restart(why error) {
	if b, ok := p.plugin.(backendswitch.Restarter); ok {
		b.Restart(why)
	}
}

// Stop stops a backend that has been launched but not run.
func Stop(ctx context.Context, backend backendswitch.Backend) error {
	ended, stop := context.WithCancel(ctx)
	stop()
	return backend.Run(ended)
}
