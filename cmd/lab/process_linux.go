//go:build !portable

package lab

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/quorate/quorate/consensus/host"
)

func dieWithParent() *syscall.SysProcAttr { return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }

// PluginPIDs returns the process ids of the node's consensus plugins.
func (n *Node) PluginPIDs() ([]int, error) {
	return slices.DeleteFunc(n.pluginCandidates(), func(pid int) bool {
		cmdline, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
		return err != nil || !n.cluster.isPlugin(cmdline)
	}), nil
}

func isKeeper(pid int) bool {
	cmdline, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	return err == nil && string(cmdline) == host.KeeperName+"\x00"
}

// openFiles returns the names of the files and sockets that a process holds, or none if it has ended.
func openFiles(pid int) (names []string) {
	files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid)) // the pattern is valid
	for _, f := range files {
		if target, err := os.Readlink(f); err == nil {
			names = append(names, target)
		}
	}
	return names
}
