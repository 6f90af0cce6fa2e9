package faultproxy

import (
	"net"
	"os"
	"os/exec"
	"slices"
	"testing"

	"github.com/quorate/quorate/test/must"
)

// The other end of a connection is traced to the process that holds it, although this process holds the accepted end.
func TestDiallerOf(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must.NoError(t, err)
	defer l.Close()
	dialled, err := net.Dial("tcp", l.Addr().String())
	must.NoError(t, err)
	socket, err := dialled.(*net.TCPConn).File()
	must.NoError(t, err)
	child := exec.Command("sleep", "600")
	child.Stdin = socket
	if err := child.Start(); err != nil {
		t.Fatal(err)
	}
	defer child.Wait()
	defer child.Process.Kill()
	socket.Close()
	dialled.Close()
	accepted, err := l.Accept()
	must.NoError(t, err)
	defer accepted.Close()
	by := diallerOf(accepted)
	if self, below := by(os.Getpid()), slices.ContainsFunc(descendants(os.Getpid()), by); self || !below {
		t.Errorf("dialled by this process: %v, by a descendant: %v; want only the latter", self, below)
	}
}
