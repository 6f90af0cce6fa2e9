//go:build !portable

package lab

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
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
	inode, err := peerInode(conn)
	socket := fmt.Sprintf("socket:[%d]", inode)
	if err != nil {
		socket = "socket:[" + listedPeerInode(conn) + "]"
	}
	return func(pids []int) bool {
		return slices.ContainsFunc(pids, func(pid int) bool { return slices.Contains(openFiles(pid), socket) })
	}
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

// peerInode returns the inode of the other end of a connection on 127.0.0.1. It asks the kernel for that one socket
// (sock_diag(7)), because reading /proc/net/tcp on a busy machine takes longer than a leader's lease.
func peerInode(conn net.Conn) (uint32, error) {
	// The layouts of inet_diag_req_v2 and inet_diag_msg, each after a netlink header.
	const requestBytes, portsAt, sourceAt, destinationAt, cookieAt, inodeAt = 72, 24, 28, 44, 64, 84
	request := make([]byte, requestBytes)
	binary.NativeEndian.PutUint32(request, requestBytes)
	binary.NativeEndian.PutUint16(request[4:], unix.SOCK_DIAG_BY_FAMILY)
	binary.NativeEndian.PutUint16(request[6:], unix.NLM_F_REQUEST)
	request[unix.NLMSG_HDRLEN], request[unix.NLMSG_HDRLEN+1] = unix.AF_INET, unix.IPPROTO_TCP
	binary.BigEndian.PutUint16(request[portsAt:], portOf(conn.RemoteAddr()))
	binary.BigEndian.PutUint16(request[portsAt+2:], portOf(conn.LocalAddr()))
	copy(request[sourceAt:], []byte{127, 0, 0, 1})
	copy(request[destinationAt:], []byte{127, 0, 0, 1})
	binary.NativeEndian.PutUint64(request[cookieAt:], math.MaxUint64) // any cookie

	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, unix.NETLINK_SOCK_DIAG)
	if err != nil {
		return 0, err
	}
	kernel := os.NewFile(uintptr(fd), "sock_diag")
	defer kernel.Close()
	if _, err := kernel.Write(request); err != nil {
		return 0, err
	}
	answer := make([]byte, 1024)
	n, err := kernel.Read(answer)
	if err != nil {
		return 0, err
	}
	if n < inodeAt+4 || binary.NativeEndian.Uint16(answer[4:]) != unix.SOCK_DIAG_BY_FAMILY {
		return 0, errors.New("the kernel does not know the socket")
	}
	return binary.NativeEndian.Uint32(answer[inodeAt:]), nil
}

// listedPeerInode is the slow form of peerInode, for kernels without sock_diag. It returns "" if the other end is closed.
func listedPeerInode(conn net.Conn) string {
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
