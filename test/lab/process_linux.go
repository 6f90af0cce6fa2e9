//go:build !portable

package lab

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

func dieWithParent() *syscall.SysProcAttr { return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }

// PluginPID returns the process id of the node's consensus plugin, which is its
// only child.
func (n *Node) PluginPID() (int, error) {
	tasks, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", n.PID()))
	if err != nil {
		return 0, err
	}
	for _, t := range tasks {
		children, err := os.ReadFile(t)
		if err != nil {
			continue // the thread ended meanwhile
		}
		for c := range strings.FieldsSeq(string(children)) {
			cmdline, err := os.ReadFile("/proc/" + c + "/cmdline")
			if err == nil && n.cluster.isPlugin(cmdline) {
				return strconv.Atoi(c)
			}
		}
	}
	return 0, fmt.Errorf("node %d has no plugin process", n.ID)
}
