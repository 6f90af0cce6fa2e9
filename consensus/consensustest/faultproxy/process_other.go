//go:build !linux || portable

package faultproxy

import (
	"fmt"
	"net"
	"os/exec"
	"slices"
	"strconv"
	"strings"
)

// diallerOf returns a function that reports whether a process holds the other end of conn, or nil if that end is closed.
func diallerOf(conn net.Conn) func(pid int) bool {
	out, _ := exec.Command("lsof", "-n", "-P", "-Fpn", fmt.Sprint("-iTCP@", conn.RemoteAddr())).Output() // it fails if it finds nothing
	socket := fmt.Sprintf("n%s->%s", conn.RemoteAddr(), conn.LocalAddr())
	var process string
	var holders []string
	for field := range strings.FieldsSeq(string(out)) {
		if pid, ok := strings.CutPrefix(field, "p"); ok {
			process = pid
		} else if field == socket {
			holders = append(holders, process)
		}
	}
	if holders == nil {
		return nil
	}
	return func(pid int) bool { return slices.Contains(holders, strconv.Itoa(pid)) }
}

func childrenOf(pid int) (children []int) {
	out, _ := exec.Command("pgrep", "-P", strconv.Itoa(pid)).Output() // it fails if there are none
	for field := range strings.FieldsSeq(string(out)) {
		if child, err := strconv.Atoi(field); err == nil {
			children = append(children, child)
		}
	}
	return children
}
