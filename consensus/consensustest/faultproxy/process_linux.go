//go:build !portable

package faultproxy

import (
	"bufio"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// diallerOf returns a function that reports whether a process holds the other end of conn, or nil if that end is closed.
func diallerOf(conn net.Conn) func(pid int) bool {
	inode := diallerInode(conn)
	if inode == 0 {
		return nil
	}
	return func(pid int) bool { return holdsSocket(pid, inode) }
}

// diallerInode returns the inode of the other end of conn, or 0 if that is closed. It queries the kernel for that socket
// and falls back to the tables in /proc. Without either, it returns 0.
func diallerInode(conn net.Conn) uint32 {
	dialler, err := netip.ParseAddrPort(conn.RemoteAddr().String())
	if err != nil {
		return 0
	}
	proxy, err := netip.ParseAddrPort(conn.LocalAddr().String())
	if err != nil {
		return 0
	}
	inode, err := inodeOf(dialler, proxy)
	if err != nil {
		return inodeInTables(dialler, proxy)
	}
	return inode
}

// holdsSocket reports whether the process has the socket open.
func holdsSocket(pid int, inode uint32) bool {
	dir := fmt.Sprintf("/proc/%d/fd", pid)
	entries, err := os.ReadDir(dir)
	if err != nil {
		return false // it has ended
	}
	want := fmt.Sprintf("socket:[%d]", inode)
	for _, e := range entries {
		if link, err := os.Readlink(filepath.Join(dir, e.Name())); err == nil && link == want {
			return true
		}
	}
	return false
}

func childrenOf(pid int) (children []int) {
	lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid)) // the pattern is valid
	for _, list := range lists {
		text, _ := os.ReadFile(list) // a thread that has ended has none
		for field := range strings.FieldsSeq(string(text)) {
			if child, err := strconv.Atoi(field); err == nil {
				children = append(children, child)
			}
		}
	}
	return children
}

// inodeInTables finds the socket that is bound to dialler and connected to proxy in the list of all sockets, or returns
// 0. This is slow on a machine with many sockets.
func inodeInTables(dialler, proxy netip.AddrPort) uint32 {
	for _, table := range []string{"/proc/net/tcp", "/proc/net/tcp6"} {
		if inode := searchTable(table, fmt.Sprintf(":%04X", dialler.Port()), fmt.Sprintf(":%04X", proxy.Port())); inode != 0 {
			return inode
		}
	}
	return 0
}

func searchTable(path, port, peer string) (inode uint32) {
	f, err := os.Open(path)
	if err != nil {
		return 0
	}
	defer func() { _ = f.Close() }() // read-only, so no data can be lost
	for lines := bufio.NewScanner(f); lines.Scan(); {
		f := strings.Fields(lines.Text())
		if len(f) < 10 || !strings.HasSuffix(f[1], port) || !strings.HasSuffix(f[2], peer) {
			continue
		}
		if _, err := fmt.Sscan(f[9], &inode); err == nil && inode != 0 {
			return inode
		}
	}
	return 0
}
