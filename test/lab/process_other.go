//go:build !linux || portable

package lab

import (
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
)

// dieWithParent has no effect. Commands rely on package scratch to end their nodes.
func dieWithParent() *syscall.SysProcAttr { return nil }

// PluginPID returns the process id of the node's consensus plugin, which is its only child.
func (n *Node) PluginPID() (int, error) {
	children, err := exec.Command("pgrep", "-P", strconv.Itoa(n.PID())).Output()
	if err != nil {
		return 0, fmt.Errorf("find the plugin process of node %d with pgrep: %w", n.ID, err)
	}
	first, _, _ := strings.Cut(string(children), "\n")
	return strconv.Atoi(first)
}
