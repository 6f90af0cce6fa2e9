package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/node/datadir"
)

// restarts gives a crashed plugin the build that a restart of the node would give it. Only the plugin's host calls it.
type restarts struct {
	choice *choice
	// define returns how to run an external plugin under a configuration.
	define func(context.Context, configs.Config) (definition, error)
	// upgraded is called once another build runs, or the same one with other options.
	upgraded func(definition, host.Spec, consensus.Description)

	running, next definition
	options       []byte // as the running process got them
}

func (r *restarts) reload() *host.Reload {
	return &host.Reload{Spec: r.spec, Restarted: r.restarted, Changed: r.choice.nextReload}
}

func (r *restarts) spec(ctx context.Context) (host.Spec, error) {
	cfg := r.choice.get().cfg
	if r.next = r.running; !configs.IsBuiltIn(r.running.Backend) {
		d, err := r.define(ctx, cfg)
		if err != nil {
			return host.Spec{}, err
		}
		r.next.External, r.next.Options = d.External, d.Options // its addresses stay
	}
	return processSpec(cfg, r.next)
}

func (r *restarts) restarted(spec host.Spec, plugin consensus.Description) {
	if !r.next.External.equal(r.running.External) || !bytes.Equal(spec.Start.Options, r.options) {
		r.running, r.options = r.next, spec.Start.Options
		r.upgraded(r.running, spec, plugin)
	}
}

// reloadOf returns how to restart the metadata log's process p, which starts as d with the spec first.
func (b *backends) reloadOf(p *process, d definition, first host.Spec) *host.Reload {
	r := &restarts{choice: b.choice, running: d, options: first.Start.Options}
	r.define = func(ctx context.Context, cfg configs.Config) (definition, error) {
		resolver, err := b.resolver(cfg)
		if err != nil {
			return definition{}, err
		}
		resolver.runDir = first.RunDir // free while the plugin is down
		return resolver.define(ctx, p.Generation)
	}
	r.upgraded = func(d definition, spec host.Spec, plugin consensus.Description) {
		d.Plugin, d.OnStore = plugin.Backend, plugin.OnStore()
		if err := b.remember(d); err != nil {
			b.log.Warn("cannot record the consensus backend's settings: keep them in the config file", "backend", d.Backend, "error", err)
		}
		configured := *p.configured.Load()
		configured.External, configured.Options = configs.External(d.External), d.Options
		p.configured.Store(&configured)
		if b.launched != nil {
			b.launched(spec, plugin)
		}
		b.askForCheck()
	}
	return r.reload()
}

// reloadOf returns how to restart the process for the topics on a backend, which starts as d with the spec first.
func (t *topics) reloadOf(name string, d definition, dir datadir.TopicsDir, first host.Spec) *host.Reload {
	r := &restarts{choice: t.choice, running: d, options: first.Start.Options}
	r.define = func(ctx context.Context, cfg configs.Config) (definition, error) {
		s := survey{cfg: cfg, sockets: filepath.Base(first.RunDir)} // the last survey may predate the file or the reload
		all, _, err := s.candidates()
		c, ok := all[name]
		if err != nil || !ok || c.removed || c.External.equal(r.running.External) && reflect.DeepEqual(c.Options, r.running.Options) {
			return r.running, err
		}
		_ = s.examine(ctx, &c, r.running) // a plugin that is not offered still runs for its topics
		return c.definition, c.unlaunchable
	}
	r.upgraded = func(d definition, spec host.Spec, plugin consensus.Description) {
		if err := (definitions{d}).writeTo(dir.Definition()); err != nil {
			t.log.Warn("cannot record the consensus backend's settings: keep them in the config file", "backend", d.Backend, "error", err)
		}
		if t.launched != nil {
			t.launched(spec, plugin)
		}
		t.choice.askForSurvey()
	}
	reload := r.reload()
	reload.Spec = func(ctx context.Context) (host.Spec, error) {
		if _, err := os.Stat(dir.Data()); errors.Is(err, fs.ErrNotExist) { // the next Launch creates it
			return host.Spec{}, &host.FailedError{ExitCode: consensus.ExitConfig, Reason: fmt.Sprintf("the directory %s is gone", dir.Data())}
		}
		return r.spec(ctx)
	}
	return reload
}
