//go:build !portable

package lab

import (
	"fmt"
	"net"
	"testing"
)

// Both ways to find the other end of a connection agree.
func TestPeerInode(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	conn, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	accepted, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer accepted.Close()
	inode, err := peerInode(accepted)
	if err != nil {
		t.Skipf("SKIPPED, and so not tested: sock_diag: %v", err)
	}
	if listed := listedPeerInode(accepted); inode == 0 || fmt.Sprint(inode) != listed {
		t.Errorf("the kernel answers %d, but lists %q", inode, listed)
	}
}
