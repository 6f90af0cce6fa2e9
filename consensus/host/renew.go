package host

import (
	"context"
	"errors"
	"time"

	"github.com/quorate/quorate/consensus"
)

const (
	// secretPoll is how often a host reads the secret files of a plugin that cannot use its store.
	secretPoll = time.Second
	// renewGrace bounds the handover of a plugin that is renewed. Its successor may be stopping too.
	renewGrace = time.Second
)

// errRenewed ends a start that waits for its store with options that may be out of date.
var errRenewed = errors.New("the configuration or a secret has changed while the plugin waited for its store")

// hasOldSecrets reports whether a secret file has changed since the plugin was started.
func (i *instance) hasOldSecrets() bool {
	return i.proc.stderr.secrets.FilesChanged(i.spec.Start.Options)
}

// renewsAfterReload reports whether the changed configuration is a reason to restart a plugin that runs.
func (h *Host) renewsAfterReload(ctx context.Context, i *instance) bool {
	h.tried.changed = h.spec.Reload.Changed()
	return h.spec.Reload.Renews != nil && h.spec.Reload.Renews(ctx, i.hasOldSecrets())
}

// renewsForStore reports whether a plugin that cannot use its store has been given a new secret. No signal need come.
func (h *Host) renewsForStore(i *instance) bool {
	return h.reloads() && h.state.get().StoreProblem != "" && i.hasOldSecrets()
}

// waitsInVain reports whether a restart that waits for its store should begin again, with the present options.
func (h *Host) waitsInVain(i *instance) bool {
	select {
	case <-h.tried.changed:
		return h.reloads()
	default:
		return h.renewsForStore(i)
	}
}

// renew stops a plugin so that it starts with the present options. That is no crash, so it returns nil unless the
// plugin's disk has failed.
func (h *Host) renew(i *instance) *attemptError {
	i.log.Info("restarting the consensus plugin, because its options or secrets have changed")
	i.stop(min(renewGrace, h.spec.Supervision.StopGrace))
	h.tried.outdated = true
	if i.end.code == consensus.ExitStorage {
		return i.end
	}
	return nil
}
