package host

import (
	"context"
	"errors"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/test/must"
)

const servePlugin = `exec "$PLUGIN" plugin serve file`

// install replaces path with a shell script, and returns its checksum.
func install(t *testing.T, path, script string) string {
	t.Helper()
	writeFile(t, path+".new", "#!/bin/sh\n"+script+"\n", 0o700)
	must.NoError(t, os.Rename(path+".new", path))
	return fileSum(path)
}

// script returns the spec of a plugin that is a shell script.
func script(t *testing.T, text string) Spec {
	t.Helper()
	dir := t.TempDir()
	spec := externalIn(dir, dir+"/plugin")
	spec.SHA256 = install(t, spec.Path, text)
	return patientWithDeaths(spec)
}

// reloading launches a host whose back-off never ends by itself. admit reloads it with a checksum.
func reloading(t *testing.T, spec Spec) (h *launched, admit func(sum string)) {
	t.Helper()
	var admitted atomic.Pointer[string]
	var changed atomic.Pointer[chan struct{}]
	changed.Store(new(make(chan struct{})))
	admitted.Store(&spec.SHA256)
	spec.Supervision.BackoffMin, spec.Supervision.BackoffMax = time.Hour, time.Hour
	spec.Supervision.LockWait = time.Nanosecond
	spec.Reload = &Reload{
		Spec: func(context.Context) (Spec, error) {
			fresh := spec
			fresh.SHA256 = *admitted.Load()
			return fresh, nil
		},
		Restarted: func(Spec, consensus.Description) {},
		Changed:   func() <-chan struct{} { return *changed.Load() },
	}
	return launch(t, spec), func(sum string) {
		admitted.Store(&sum)
		close(*changed.Swap(new(make(chan struct{}))))
	}
}

func TestFailedRestartsAreRetried(t *testing.T) {
	t.Parallel()
	spec := script(t, servePlugin)
	spec.Supervision.CrashLimit = 1
	h, admit := reloading(t, spec)
	term := leader(t, h, 0).Term
	awaitReason := func(want string) {
		t.Helper()
		must.Eventually(t, want, func() bool { return strings.Contains(h.Health().LastExit, want) })
	}
	must.NoError(t, os.Remove(spec.Path))
	propose(t, h, term, 1, orderCrash)
	awaitReason("does not exist")
	install(t, spec.Path, `: >"$0.ran"`)
	awaitReason("has the SHA-256")
	if versionOf(spec.Path+".ran") != nil || h.Health().CrashLoop {
		t.Errorf("a build that is not admitted has run, or counts as a crash: %+v", h.Health())
	}
	for text, want := range map[string]string{
		"echo unknown format >&2; exit 78": "unknown format",
		"echo locked out >&2; exit 75":     "locked out",
		"echo '1|9|unix|/x|grpc|'":         "speaks version 9",
		"exec /nowhere/engine":             "/nowhere/engine",
	} {
		admit(install(t, spec.Path, text))
		awaitReason(want)
	}
	sum := install(t, spec.Path, "# the next build\n"+servePlugin)
	awaitReason(sum)
	admit(sum)
	term = leader(t, h, term).Term
	must.Eventually(t, "the new checksum, and no crash loop", func() bool { return h.Health().SHA256 == sum && !h.Health().CrashLoop })

	propose(t, h, term, 1, orderStorage)
	if failed, ok := errors.AsType[*FailedError](<-h.ended); !ok || failed.ExitCode != consensus.ExitStorage {
		t.Errorf("got %v, want a failed disk to end the host", failed)
	}
}
