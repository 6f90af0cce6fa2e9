package backend

import (
	"bytes"
	"context"
	"fmt"
	"strings"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/core/cluster/backendswitch"
	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/node/datadir"
)

// restarts gives a crashed plugin the build that a restart of the node would give it, and a running one the options of
// the last reload. Once the plugin's host runs, only that calls it.
type restarts struct {
	launcher Launcher
	plan     plan

	running, next definition
	options       []byte // as the running process got them
	name          string // for operators
	// tried is the serial of the reading that the last start was based on. failedWith is that of a reading with whose options
	// the plugin has failed to start, or 0. Until the next reading, it gets the options of running.
	tried, failedWith uint64
}

func newRestarts(l Launcher, p plan) *restarts {
	return &restarts{launcher: l, plan: p, running: p.definition, options: p.spec.Start.Options}
}

func (r *restarts) reload() *host.Reload {
	return &host.Reload{Spec: r.spec, Restarted: r.restarted, Failed: r.failed, Changed: r.launcher.Config.nextReload, Renews: r.renews}
}

func (r *restarts) spec(ctx context.Context) (host.Spec, error) {
	if r.plan.canRestart != nil {
		if err := r.plan.canRestart(); err != nil {
			return host.Spec{}, err
		}
	}
	reading := r.launcher.Config.get()
	r.tried = reading.serial
	d, err := r.plan.redefine(ctx, reading.cfg, r.running)
	if err != nil {
		return host.Spec{}, err
	}
	r.next = r.running // its addresses stay
	if r.failedWith != reading.serial || !d.External.equal(r.running.External) {
		r.next.External, r.next.Options = d.External, d.Options
	}
	return processSpec(reading.cfg, r.next)
}

// failed makes the restarts alternate between the configured options and the last ones that worked. No check can
// tell whether options suit the plugin's data, and a reload gives them to all nodes at once.
func (r *restarts) failed(tried host.Spec, why error) {
	sameBuild := r.next.External.equal(r.running.External)
	r.failedWith = 0
	if sameBuild && !bytes.Equal(tried.Start.Options, r.options) {
		r.fallBack(r.tried, why)
	}
}

// fallBack is like refuse, and also keeps the restarts from trying those options.
func (r *restarts) fallBack(serial uint64, why error) {
	r.failedWith = serial
	r.refuse(serial, why)
}

// refuse reports that the plugin does not get the options of the reading with that serial.
func (r *restarts) refuse(serial uint64, why error) {
	if r.plan.refused != nil {
		r.plan.refused(serial, why)
	}
	label := r.plan.spec.Label
	r.launcher.Log.Error("the consensus plugin keeps its options, because it cannot start with the new ones: correct them, and reload again", "plugin", label, "error", why)
	r.launcher.Config.refusals.ofPlugin(label, fmt.Errorf("the plugin %s keeps its options: %w", r.name, why))
}

// withdrawRefusal ends what refuse has reported.
func (r *restarts) withdrawRefusal() { r.launcher.Config.refusals.ofPlugin(r.plan.spec.Label, nil) }

func (r *restarts) restarted(spec host.Spec, plugin consensus.Description) {
	unchanged := r.next.External.equal(r.running.External) && bytes.Equal(spec.Start.Options, r.options)
	if cfg := r.launcher.Config.Current(); !unchanged || r.runsWithOptionsOf(cfg, r.configured(cfg)) {
		r.withdrawRefusal()
	}
	if unchanged {
		return
	}
	r.running, r.options = r.next, spec.Start.Options
	r.plan.upgraded(r.running, plugin)
	r.launcher.report(spec, plugin)
}

// launched notes what the plugin calls itself. It precedes the host's calls.
func (r *restarts) launched(plugin consensus.Description) {
	r.name = humanize.Backend(r.running.Backend, plugin.Backend)
	if strings.HasSuffix(r.plan.spec.Label, datadir.TopicsMark) {
		r.name += " for topics"
	}
}

// renews reports whether a plugin must restart to get the options and secrets that are configured now. If they do not
// work, it keeps running, so that a typing error does not stop the cluster. So does a plugin whose build has changed too,
// because a new build goes to one node at a time.
func (r *restarts) renews(ctx context.Context, now host.Running) bool {
	reading := r.launcher.Config.get()
	renews, err := r.checkRenewal(ctx, reading.cfg, now)
	if ctx.Err() != nil { // the plugin is being stopped, which says nothing about its options
		return false
	}
	if err != nil {
		r.refuse(reading.serial, err)
		return false
	}
	r.withdrawRefusal()
	return renews
}

// checkRenewal reports whether the configured options or secrets are new to the plugin, or returns why it cannot use them.
func (r *restarts) checkRenewal(ctx context.Context, cfg configs.Config, now host.Running) (bool, error) {
	d := r.configured(cfg)
	if !d.External.equal(r.running.External) {
		return false, nil
	}
	if !now.HasOldSecrets && r.runsWithOptionsOf(cfg, d) {
		return false, nil
	}
	plugin, err := prober{cfg: cfg}.check(ctx, &d)
	if err == nil && plugin.OnStore() && !now.LacksStore {
		err = r.tryStore(ctx, cfg, d)
	}
	if err != nil {
		return false, err
	}
	return now.HasOldSecrets || !r.runsWithOptionsOf(cfg, d), nil // the check may have removed a built-in backend's options
}

// tryStore fails unless a second process of the plugin can connect to its store with the options of d.
func (r *restarts) tryStore(ctx context.Context, cfg configs.Config, d definition) error {
	fresh, err := processSpec(cfg, d)
	if err != nil {
		return err
	}
	options := fresh.Start.Options
	fresh.Start = r.plan.spec.Start
	fresh.Start.Options = options
	fresh.Supervision.LaunchAttempts = 1
	ctx, cancel := context.WithTimeout(ctx, DescribeTimeout(fresh))
	defer cancel()
	return withStore(ctx, fresh, func(*host.Host) error { return nil })
}

// configured returns the backend's definition under cfg. If cfg has none, that is the running one.
func (r *restarts) configured(cfg configs.Config) definition {
	d, err := fromFile(cfg, backendswitch.Generation{Backend: r.running.Backend})
	if err != nil {
		return r.running
	}
	return d.completed(r.running, cfg)
}

func (r *restarts) runsWithOptionsOf(cfg configs.Config, d definition) bool {
	spec, err := processSpec(cfg, d)
	return err == nil && bytes.Equal(spec.Start.Options, r.options)
}
