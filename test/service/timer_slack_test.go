//go:build integration

package service

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// The script sets the slack that the node inherits, as systemd's TimerSlackNSec would.
const withSlack = "#!/bin/sh\necho %s > /proc/$$/timerslack_ns && exec '%s' \"$@\"\n"

//test:dist
func TestEveryThreadHasTheTimerSlack(t *testing.T) {
	if _, err := os.Stat("/proc/self/timerslack_ns"); err != nil {
		t.Skipf("SKIPPED: this kernel has no timer slack: %v", err)
	}
	if os.Getenv("CGO_ENABLED") == "1" {
		t.Skip("SKIPPED: the timer slack needs a build without cgo")
	}
	for _, tt := range []struct{ name, inherited, want string }{
		{"the kernel's default", "50000", "1000000"},
		{"the operator's choice", "10000", "10000"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			n := newCluster(t, lab.Options{Backend: "solo", Nodes: 1}).Node(1)
			n.Binary = filepath.Join(t.TempDir(), "quorate")
			must.NoError(t, os.WriteFile(n.Binary, fmt.Appendf(nil, withSlack, tt.inherited, binary), 0o700))
			must.NoError(t, n.Start())
			must.NoError(t, n.AwaitReady(within(t, 20*time.Second)))
			slacks := threadSlacks(t, n.PID())
			if len(slacks) != 1 || slacks[tt.want] < 2 {
				t.Errorf("got these numbers of threads by slack: %v, want all with %s ns", slacks, tt.want)
			}
		})
	}
}

// threadSlacks counts the threads of a process by their timer slack.
func threadSlacks(t *testing.T, pid int) map[string]int {
	threads, err := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid))
	must.NoError(t, err)
	slacks := map[string]int{}
	for _, thread := range threads {
		text, err := os.ReadFile(filepath.Join("/proc", thread.Name(), "timerslack_ns"))
		switch {
		case errors.Is(err, fs.ErrPermission):
			t.Skip("SKIPPED: reading another process's timer slack requires CAP_SYS_NICE")
		case errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ESRCH):
			continue // the thread has ended
		}
		must.NoError(t, err)
		slacks[strings.TrimSpace(string(text))]++
	}
	return slacks
}
