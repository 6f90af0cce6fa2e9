// Package openports tells tests which ports a node has really opened. It needs Linux.
package openports

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// Of asks the kernel on which TCP ports the broker and its plugins listen.
func Of(t *testing.T, n *lab.Node) (ports []int) {
	t.Helper()
	plugins, err := n.PluginPIDs()
	must.NoError(t, err)
	held := map[string]bool{}
	for _, pid := range append(plugins, n.PID()) {
		files, err := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid))
		must.NoError(t, err)
		for _, file := range files {
			if target, err := os.Readlink(file); err == nil { // otherwise it was closed meanwhile
				held[target] = true
			}
		}
	}
	tables, err := filepath.Glob("/proc/net/tcp*")
	must.NoError(t, err)
	for _, table := range tables {
		content, err := os.ReadFile(table)
		must.NoError(t, err)
		for line := range strings.Lines(string(content)) {
			const local, state, inode, listening = 1, 3, 9, "0A"
			if f := strings.Fields(line); f[state] == listening && held["socket:["+f[inode]+"]"] {
				_, hex, _ := strings.Cut(f[local], ":")
				port, err := strconv.ParseUint(hex, 16, 16)
				must.NoError(t, err)
				ports = append(ports, int(port))
			}
		}
	}
	slices.Sort(ports)
	return slices.Compact(ports)
}
