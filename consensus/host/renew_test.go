package host

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/test/must"
)

// rotating is a host on a store whose secret is in a file.
type rotating struct {
	*launched
	store
	t       *testing.T
	file    string
	changed atomic.Pointer[chan struct{}]
	asked   chan bool // receives HasOldSecrets at each call of Reload.Renews
}

func launchRotating(t *testing.T, backOff time.Duration) *rotating {
	t.Helper()
	spec, s := onStore(t)
	spec.Supervision.BackoffMin, spec.Supervision.BackoffMax = backOff, backOff
	r := &rotating{store: s, t: t, file: filepath.Join(t.TempDir(), "secret"), asked: make(chan bool, 1)}
	r.changed.Store(new(make(chan struct{})))
	r.rotate("the first secret")
	spec.Start.Options = json.RawMessage(fmt.Sprintf(`{"print_file":%q}`, r.file))
	spec.Reload = &Reload{
		Spec:      func(context.Context) (Spec, error) { return spec.complete() },
		Restarted: func(Spec, consensus.Description) {},
		Changed:   func() <-chan struct{} { return *r.changed.Load() },
		Renews: func(_ context.Context, now Running) bool {
			r.asked <- now.HasOldSecrets
			return now.HasOldSecrets
		},
	}
	r.launched = launch(t, spec)
	return r
}

func (r *rotating) rotate(secret string) { writeFile(r.t, r.file, secret, 0o600) }
func (r *rotating) reload()              { close(*r.changed.Swap(new(make(chan struct{})))) }

func (r *rotating) awaitAnotherProcess(than int) {
	r.t.Helper()
	must.Eventually(r.t, "another process", func() bool { return r.Health().PID != than && r.Health().PID != 0 })
}

func TestReloadRenewsOnlyChangedSecrets(t *testing.T) {
	r := launchRotating(t, time.Millisecond)
	term := leader(t, r.launched, 0).Term
	for _, secret := range []string{"the first secret\n", ""} { // the same, and a file that is being written
		r.rotate(secret)
		r.reload()
		if <-r.asked {
			t.Errorf("%q counts as a new secret", secret)
		}
	}
	r.rotate("the second secret")
	r.reload()
	if !<-r.asked {
		t.Fatal("the new secret was not noticed")
	}
	leader(t, r.launched, term)
	if health := r.Health(); health.Failures != 0 || health.LastExit != "" {
		t.Errorf("the renewal counts as a failure: %+v", health)
	}
}

func TestPluginWithoutItsStoreGetsANewSecretUnasked(t *testing.T) {
	r := launchRotating(t, time.Millisecond)
	first := r.Health().PID
	r.fail(t, "health")
	r.rotate("the second secret")
	r.awaitAnotherProcess(first)
}

func TestRestartThatWaitsForItsStoreBeginsAgain(t *testing.T) {
	for name, change := range map[string]func(*rotating){
		"reload": (*rotating).reload,
		"secret": func(r *rotating) { r.rotate("the second secret") },
	} {
		t.Run(name, func(t *testing.T) {
			r := launchRotating(t, time.Millisecond)
			r.fail(t, "open")
			r.Restart(errors.New("as ordered"))
			must.Eventually(t, "the wait", func() bool { return strings.HasSuffix(r.Health().StoreProblem, "open was refused") })
			waiting := r.Health().PID
			change(r)
			r.awaitAnotherProcess(waiting)
		})
	}
}

func TestReloadDuringABackOffIsNotLost(t *testing.T) {
	r := launchRotating(t, time.Hour)
	r.Restart(errors.New("as ordered"))
	must.Eventually(t, "the back-off", func() bool { return r.Health().State == StateBackoff })
	r.reload()
	<-r.asked
}

func TestFirstLaunchThatWaitsForItsStoreGetsANewSecret(t *testing.T) {
	spec, s := onStore(t, "open")
	file := filepath.Join(t.TempDir(), "secret")
	writeFile(t, file, "the first secret", 0o600)
	spec.Start.Options = json.RawMessage(fmt.Sprintf(`{"print_file":%q}`, file))
	spec.AwaitStore, spec.Supervision.LaunchAttempts = true, 1
	spec.Retrying = func(reason error) {
		writeFile(t, file, "the second secret", 0o600)
		if errors.Is(reason, errRenewed) {
			must.NoError(t, s.mend("open"))
		}
	}
	leader(t, launch(t, spec), 0)
}
