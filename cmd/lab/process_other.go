//go:build !linux || portable

package lab

import (
	"fmt"
	"net"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// dieWithParent has no effect. Commands rely on package scratch to end their nodes.
func dieWithParent() *syscall.SysProcAttr { return nil }

// PluginPIDs returns the process ids of the node's consensus plugins, which are its only children.
func (n *Node) PluginPIDs() ([]int, error) {
	pids, err := listed("pgrep", "-P", strconv.Itoa(n.PID()))
	if err != nil {
		return nil, fmt.Errorf("find the plugin processes of node %d with pgrep: %w", n.ID, err)
	}
	return pids, nil
}

// children returns the children of a process, or none if it has ended.
func children(pid int) []int {
	pids, _ := listed("pgrep", "-P", strconv.Itoa(pid)) // pgrep fails if there are none
	return pids
}

// dialledBy reports whether one of the processes holds the other end of an accepted connection.
func dialledBy(conn net.Conn) func(pids []int) bool {
	holders, _ := listed("lsof", "-t", "-n", "-P", fmt.Sprint("-iTCP:", portOf(conn.RemoteAddr()))) // lsof fails if there are none
	return func(pids []int) bool {
		return slices.ContainsFunc(pids, func(pid int) bool { return slices.Contains(holders, pid) })
	}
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

// listed runs a command that prints process ids.
func listed(command string, args ...string) (pids []int, err error) {
	out, err := exec.Command(command, args...).Output()
	if err != nil {
		return nil, err
	}
	for field := range strings.FieldsSeq(string(out)) {
		pid, err := strconv.Atoi(field)
		if err != nil {
			return nil, err
		}
		pids = append(pids, pid)
	}
	return pids, nil
}
