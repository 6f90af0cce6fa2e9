package host

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// The plugin is a script that reports its timer slack and exits. Reading another process's slack requires privileges.
func TestPluginInheritsTimerSlack(t *testing.T) {
	if _, err := os.Stat("/proc/self/timerslack_ns"); err != nil {
		t.Skipf("this kernel has no timer slack: %v", err)
	}
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	before, err := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	spec := specIn(dir)
	spec.Name, spec.Path = External, filepath.Join(dir, "plugin")
	writeFile(t, spec.Path, "#!/bin/sh\necho \"slack $(cat /proc/self/timerslack_ns) ns\" >&2\nexit 78\n", 0o700)

	if _, _, err := Describe(t.Context(), spec, discard()); err == nil || !strings.Contains(err.Error(), "slack 1000000 ns") {
		t.Errorf("got %v, want the plugin to report a slack of 1000000 ns", err)
	}
	if after, err := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0); err != nil || after != before {
		t.Errorf("the host's own slack changed from %d to %d ns (%v)", before, after, err)
	}
}
