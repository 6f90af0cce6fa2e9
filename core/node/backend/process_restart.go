package backend

import (
	"bytes"
	"context"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/core/node/configs"
)

// restarts gives a crashed plugin the build that a restart of the node would give it. Only the plugin's host calls it.
type restarts struct {
	launcher Launcher
	plan     plan

	running, next definition
	options       []byte // as the running process got them
}

func newRestarts(l Launcher, p plan) *restarts {
	return &restarts{launcher: l, plan: p, running: p.definition, options: p.spec.Start.Options}
}

func (r *restarts) reload() *host.Reload {
	return &host.Reload{Spec: r.spec, Restarted: r.restarted, Changed: r.launcher.Config.nextReload}
}

func (r *restarts) spec(ctx context.Context) (host.Spec, error) {
	if r.plan.canRestart != nil {
		if err := r.plan.canRestart(); err != nil {
			return host.Spec{}, err
		}
	}
	cfg := r.launcher.Config.Current()
	r.next = r.running
	if !configs.IsBuiltIn(r.running.Backend) {
		d, err := r.plan.redefine(ctx, cfg, r.running)
		if err != nil {
			return host.Spec{}, err
		}
		r.next.External, r.next.Options = d.External, d.Options // its addresses stay
	}
	return processSpec(cfg, r.next)
}

func (r *restarts) restarted(spec host.Spec, plugin consensus.Description) {
	if r.next.External.equal(r.running.External) && bytes.Equal(spec.Start.Options, r.options) {
		return
	}
	r.running, r.options = r.next, spec.Start.Options
	r.plan.upgraded(r.running, plugin)
	r.launcher.report(spec, plugin)
}
