//go:build integration

package cluster

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// memoryLimited returns a script that runs a program in a new cgroup below the test's own, or skips the test. Call it before
// you create the cluster, so that the nodes have ended when the cgroup is removed.
func memoryLimited(t *testing.T, program string, bytes int) (script string) {
	t.Helper()
	parent, limitFile := ownMemoryCgroup(t)
	dir, err := os.MkdirTemp(parent, "quorate-test-") //nolint:usetesting // it is a cgroup
	if err != nil {
		t.Skipf("SKIPPED: a memory limit needs permission to create a cgroup: %v", err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		must.NoError(t, lab.Await(ctx, "the cgroup to be empty", func(context.Context) (bool, string) {
			err := os.Remove(dir)
			return err == nil, fmt.Sprint(err)
		}))
	})
	if err := os.WriteFile(filepath.Join(dir, limitFile), fmt.Append(nil, bytes), 0o600); err != nil {
		t.Skipf("SKIPPED: a memory limit needs the memory controller in %s: %v", parent, err)
	}
	script = filepath.Join(t.TempDir(), "limited")
	must.NoError(t, os.WriteFile(script, fmt.Appendf(nil, "#!/bin/sh\necho $$ >'%s/cgroup.procs' && exec '%s' \"$@\"\n", dir, program), 0o700))
	return script
}

// ownMemoryCgroup returns the directory of this process's cgroup, and the name of the file that limits its memory.
func ownMemoryCgroup(t *testing.T) (dir, limitFile string) {
	t.Helper()
	memberships, err := os.ReadFile("/proc/self/cgroup")
	must.NoError(t, err)
	for line := range strings.Lines(string(memberships)) {
		line = strings.TrimSpace(line)
		if _, path, ok := strings.Cut(line, ":memory:"); ok {
			return filepath.Join("/sys/fs/cgroup/memory", path), "memory.limit_in_bytes"
		}
		if path, ok := strings.CutPrefix(line, "0::"); ok {
			dir = filepath.Join("/sys/fs/cgroup", path)
		}
	}
	if dir == "" {
		t.Skip("SKIPPED: a memory limit needs cgroups")
	}
	return dir, "memory.max"
}
