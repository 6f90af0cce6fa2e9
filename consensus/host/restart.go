package host

import (
	"context"
	"errors"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/quorate/quorate/consensus"
)

// filePoll is how often a host that waits to restart a plugin looks for a change of its file.
const filePoll = 500 * time.Millisecond

// Reload connects a [Host] to a configuration that can change while it runs. All fields but Renews and Failed are required.
type Reload struct {
	// Spec is called before each restart. Of its result, the host takes Path, SHA256, Args and Env. It takes Start.Options
	// with a change of those, or once the plugin has failed to start or is in a crash loop. An error counts as a failed
	// start, but a *FailedError ends Run.
	Spec func(context.Context) (Spec, error)
	// Restarted is called once the last result of Spec runs.
	Restarted func(Spec, consensus.Description)
	// Failed is called when a restart has failed, with the spec that was tried. The next result of Spec may avoid its options.
	Failed func(Spec, error)
	// Changed returns a channel that is closed at the next change of the configuration. That ends a back-off.
	Changed func() <-chan struct{}
	// Renews is called after such a change while the plugin runs. If it returns true, the host stops the plugin, and
	// starts it with the options from Spec.
	Renews func(context.Context, Running) bool
}

// Running describes a plugin's process to [Reload.Renews].
type Running struct {
	// HasOldSecrets reports that a secret's file has changed since the process started.
	HasOldSecrets bool
	// LacksStore reports that the process cannot use its store, so that a restart can do no harm.
	LacksStore bool
}

// attempt is what the latest start was based on. A change of it is worth another attempt at once.
type attempt struct {
	spec    Spec
	file    os.FileInfo
	changed <-chan struct{}
	// outdated reports that the plugin was renewed, or has failed a start, since it last ran. It then gets the present options.
	outdated bool
}

// reloads reports whether the next start is a restart that follows Spec.Reload.
func (h *Host) reloads() bool { return h.spec.Reload != nil && h.opened.Load() }

// givesUp reports whether end rules out another start. An operator can cure anything but a failed disk without
// stopping a host that reloads.
func (h *Host) givesUp(end *attemptError) bool {
	_, told := errors.AsType[*FailedError](end)
	return end.final && (!h.reloads() || told || end.code == consensus.ExitStorage)
}

// try makes one attempt to start the plugin that the configuration now admits.
func (h *Host) try(ctx context.Context, b *backoff) (*instance, *attemptError) {
	h.tried.file = versionOf(h.tried.spec.Path)
	if h.spec.Reload != nil {
		h.tried.changed = h.spec.Reload.Changed()
	}
	if !h.reloads() {
		return h.startInstance(ctx, h.spec)
	}
	fresh, err := h.spec.Reload.Spec(ctx)
	if failed, ok := errors.AsType[*FailedError](err); ok {
		return nil, &attemptError{err: failed, code: failed.ExitCode, final: true}
	}
	if err != nil {
		return nil, &attemptError{err: err, code: exitFailure, notRun: true}
	}
	spec := h.latest.Load().spec
	if !spec.sameProgram(fresh) || h.tried.outdated || b.looping() {
		spec.Path, spec.SHA256, spec.Args, spec.Env = fresh.Path, fresh.SHA256, fresh.Args, fresh.Env
		spec.Lines = fresh.Lines
		spec.Start.Options = fresh.Start.Options
	}
	if !spec.sameProgram(h.tried.spec) { // the crashes were another build's
		*b = backoff{limits: b.limits}
		h.state.setFailures(b)
	}
	h.tried.spec = spec
	i, end := h.startInstance(ctx, spec)
	h.tried.outdated = end != nil && (h.tried.outdated || !end.notRun)
	switch {
	case end == nil:
		h.state.setSHA256(spec.Checksum())
		h.spec.Reload.Restarted(spec, h.Describe())
	case h.spec.Reload.Failed != nil && ctx.Err() == nil && !errors.Is(end, errRenewed):
		h.spec.Reload.Failed(spec, end)
	}
	return i, end
}

func (s Spec) sameProgram(other Spec) bool {
	return s.Path == other.Path && s.SHA256 == other.SHA256 && s.Lines == other.Lines && slices.Equal(s.Args, other.Args) && maps.Equal(s.Env, other.Env)
}

// pause waits out the back-off, or until the configuration or the plugin's file changes; false means that ctx ended.
func (h *Host) pause(ctx context.Context, b *backoff) bool {
	h.state.set(StateBackoff, 0)
	wait := b.next()
	h.log.Info("restarting the consensus plugin after a delay", "wait", wait)
	over, poll := time.After(wait), time.Tick(filePoll)
	for {
		select {
		case <-over:
			return true
		case <-h.tried.changed:
			return true
		case <-poll:
			if !sameVersion(h.tried.file, versionOf(h.tried.spec.Path)) {
				return true
			}
		case <-ctx.Done():
			return false
		}
	}
}
