//go:build linux && (amd64 || arm64)

package fsyncpause

import (
	"fmt"
	"maps"
	"os"

	"golang.org/x/sys/unix"
)

// CountSyncs counts each file's calls of fsync and fdatasync from now on, starting at zero.
func (g *Gate) CountSyncs() { g.Fail("") }

// Fail is like CountSyncs, and also makes these calls fail with EIO for one file, which is named as in Synced.
func (g *Gate) Fail(path string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.synced, g.failing = map[string]int{}, path
}

// Synced returns the counts by absolute path, without symbolic links.
func (g *Gate) Synced() map[string]int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return maps.Clone(g.synced)
}

// count records a sync, and reports whether it has to fail.
func (g *Gate) count(n notification) (fails bool) {
	g.mu.Lock()
	counting := g.synced != nil
	g.mu.Unlock()
	if !counting || n.data.nr != unix.SYS_FSYNC && n.data.nr != unix.SYS_FDATASYNC {
		return false
	}
	path, err := os.Readlink(fmt.Sprintf("/proc/%d/fd/%d", n.pid, int32(n.data.args[0])))
	if err != nil {
		return false // the process has ended, or the descriptor is not open
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.synced[path]++
	return path == g.failing
}
