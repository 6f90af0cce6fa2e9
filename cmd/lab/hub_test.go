package lab

import (
	"net"
	"os"
	"os/exec"
	"testing"
)

// The other end of a connection is traced to the process that holds it, although this process holds the accepted end.
func TestDialledBy(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	dialled, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	socket, err := dialled.(*net.TCPConn).File()
	if err != nil {
		t.Fatal(err)
	}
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
	if err != nil {
		t.Fatal(err)
	}
	defer accepted.Close()
	by := dialledBy(accepted)
	if self, below := by([]int{os.Getpid()}), by(descendants(os.Getpid())); self || !below {
		t.Errorf("dialled by this process: %v, by a descendant: %v; want only the latter", self, below)
	}
}
