package host

import (
	"context"
	"errors"
	"fmt"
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

// renewsAfterReload reports whether the changed configuration is a reason to restart a plugin that runs. If so, the next
// start gets the present options.
func (h *Host) renewsAfterReload(ctx context.Context, i *instance) bool {
	h.reloaded = h.spec.Reload.Changed()
	now := Running{HasOldSecrets: i.hasOldSecrets(), LacksStore: h.state.get().StoreProblem != ""}
	h.tried.outdated = h.spec.Reload.Renews != nil && h.spec.Reload.Renews(ctx, now)
	return h.tried.outdated
}

// renewsForStore reports whether a plugin that cannot use its store has been given a new secret. No signal need come.
// The plugin keeps its other options, because nothing has checked the configured ones.
func (h *Host) renewsForStore(i *instance) bool {
	return h.state.get().StoreProblem != "" && i.hasOldSecrets()
}

// waitsInVain reports whether a start that waits for its store should begin again.
func (h *Host) waitsInVain(i *instance) bool {
	select {
	case <-h.tried.changed:
		if h.reloads() {
			return true
		}
	default:
	}
	return i.hasOldSecrets()
}

// renew stops a plugin so that it starts again. That is no crash, so it returns nil unless the plugin's disk has failed.
func (h *Host) renew(i *instance) *attemptError {
	i.log.Info("restarting the consensus plugin, because its options or secrets have changed")
	i.stop(min(renewGrace, h.spec.Supervision.StopGrace), true)
	if i.end.code == consensus.ExitStorage {
		return i.end
	}
	return nil
}

// asAway marks the error of a process that is stopping as temporary, because a renewed one may follow.
func asAway(err error) error {
	if errors.Is(err, consensus.ErrShuttingDown) {
		return fmt.Errorf("%w: %w", consensus.ErrUnavailable, err)
	}
	return err
}
