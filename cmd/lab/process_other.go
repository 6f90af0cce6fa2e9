//go:build !linux || portable

package lab

import (
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"syscall"

	"github.com/quorate/quorate/consensus/host"
)

// dieWithParent has no effect. Commands rely on package tempdir to end their nodes.
func dieWithParent() *syscall.SysProcAttr { return nil }

// PluginPIDs returns the process ids of the node's consensus plugins.
func (n *Node) PluginPIDs() ([]int, error) {
	pids := n.pluginCandidates()
	if len(pids) == 0 {
		return nil, fmt.Errorf("pgrep finds no plugin process of node %d", n.ID)
	}
	return pids, nil
}

func isKeeper(pid int) bool {
	out, err := exec.Command("ps", "-o", "args=", "-p", strconv.Itoa(pid)).Output()
	return err == nil && strings.TrimSpace(string(out)) == host.KeeperName
}

// openFiles returns the names of the files and sockets that a process holds, or none if it has ended.
func openFiles(pid int) (names []string) {
	out, _ := exec.Command("lsof", "-n", "-P", "-Fn", "-p", strconv.Itoa(pid)).Output() // lsof fails if it has ended
	for line := range strings.Lines(string(out)) {
		if name, ok := strings.CutPrefix(line, "n"); ok {
			names = append(names, strings.TrimSuffix(name, "\n"))
		}
	}
	return names
}
