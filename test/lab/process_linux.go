//go:build !portable

package lab

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

func dieWithParent() *syscall.SysProcAttr { return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }

// PluginPIDs returns the process ids of the node's consensus plugins, which are its only children.
func (n *Node) PluginPIDs() ([]int, error) {
	return slices.DeleteFunc(children(n.PID()), func(pid int) bool {
		cmdline, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
		return err != nil || !n.cluster.isPlugin(cmdline)
	}), nil
}

// children returns the children of a process, or none if it has ended.
func children(pid int) (pids []int) {
	tasks, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid)) // the pattern is valid
	for _, t := range tasks {
		list, _ := os.ReadFile(t) // the thread may have ended meanwhile
		for field := range strings.FieldsSeq(string(list)) {
			if child, err := strconv.Atoi(field); err == nil {
				pids = append(pids, child)
			}
		}
	}
	return pids
}

// dialledBy reports whether one of the processes holds the other end of an accepted connection.
func dialledBy(conn net.Conn) func(pids []int) bool {
	socket := "socket:[" + peerInode(conn) + "]"
	return func(pids []int) bool {
		for _, pid := range pids {
			files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid)) // the pattern is valid
			for _, f := range files {
				if target, err := os.Readlink(f); err == nil && target == socket {
					return true
				}
			}
		}
		return false
	}
}

// peerInode returns the inode of the other end of a loopback connection, or "" if that end is closed.
func peerInode(conn net.Conn) string {
	from, to := fmt.Sprintf(":%04X", portOf(conn.RemoteAddr())), fmt.Sprintf(":%04X", portOf(conn.LocalAddr()))
	for _, table := range []string{"/proc/net/tcp", "/proc/net/tcp6"} {
		content, _ := os.ReadFile(table) // a kernel without IPv6 lacks the second
		for line := range strings.Lines(string(content)) {
			const local, remote, inode = 1, 2, 9
			if !strings.Contains(line, from) {
				continue
			}
			if f := strings.Fields(line); len(f) > inode && strings.HasSuffix(f[local], from) && strings.HasSuffix(f[remote], to) {
				return f[inode]
			}
		}
	}
	return ""
}
