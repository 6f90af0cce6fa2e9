//go:build integration

package service

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// unread is a stderr without a reader: a pipe, as a shell or a container runtime provides, or
// a socket, as journald does.
type unread struct {
	node *os.File             // the end that the process writes to
	try  func(p []byte) error // writes to the same end; EAGAIN if there is no room
}

var kinds = map[string]func(t *testing.T) unread{
	"pipe": func(t *testing.T) unread {
		r, w, err := os.Pipe()
		must.NoError(t, err)
		t.Cleanup(func() { _ = errors.Join(r.Close(), w.Close()) })
		fd, err := unix.Open(fmt.Sprintf("/proc/self/fd/%d", w.Fd()), unix.O_WRONLY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
		must.NoError(t, err)
		t.Cleanup(func() { _ = unix.Close(fd) })
		return unread{w, func(p []byte) error {
			_, err := unix.Write(fd, p)
			return err
		}}
	},
	"socket": func(t *testing.T) unread {
		fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
		must.NoError(t, err)
		r, w := os.NewFile(uintptr(fds[0]), "reader"), os.NewFile(uintptr(fds[1]), "writer")
		t.Cleanup(func() { _ = errors.Join(r.Close(), w.Close()) })
		return unread{w, func(p []byte) error { return unix.Send(fds[1], p, unix.MSG_DONTWAIT) }}
	},
}

// fill writes until there is no room.
func (u unread) fill(t *testing.T) {
	t.Helper()
	for _, size := range []int{4096, 1} {
		for {
			err := u.try(make([]byte, size))
			if errors.Is(err, unix.EAGAIN) {
				break
			}
			must.NoError(t, err)
		}
	}
}

// A node whose stderr is never read becomes ready, creates topics and stops on SIGTERM.
//
//test:dist
func TestUnreadStderr(t *testing.T) {
	for kind, open := range kinds {
		t.Run(kind, func(t *testing.T) {
			u := open(t)
			u.fill(t) // as a previous process might have done
			c := newCluster(t, lab.Options{Backend: "solo", Nodes: 1})
			n := c.Node(1)
			n.Stderr = u.node
			must.NoError(t, n.Start())
			must.NoError(t, n.AwaitReady(within(t, 20*time.Second)))
			u.fill(t) // the node has made more room
			must.NoError(t, createTopic(t, c, "orders"))
			must.NoError(t, n.Stop(within(t, 20*time.Second)))
		})
	}
}

// A crash ends the process, even if nothing reads its final output.
//
//test:dist
func TestCrashWithUnreadStderr(t *testing.T) {
	for kind, open := range kinds {
		t.Run(kind, func(t *testing.T) {
			u := open(t)
			n := newCluster(t, lab.Options{Backend: "solo", Nodes: 1}).Node(1)
			n.Stderr = u.node
			must.NoError(t, n.Start())
			must.NoError(t, n.AwaitReady(within(t, 20*time.Second)))
			u.fill(t)
			must.NoError(t, n.Signal(syscall.SIGSEGV)) // simulate a crash in the process's own code
			code, err := n.AwaitEnd(within(t, 20*time.Second))
			must.NoError(t, err)
			if code != -1 { // ended by a signal, SIGABRT: service managers start it again
				t.Errorf("got exit code %d, want death by a signal", code)
			}
		})
	}
}

// A node keeps running when the reader of its stderr ends, and tells the next reader how many lines are missing.
//
//test:dist
func TestReaderOfStderrEnds(t *testing.T) {
	c := newCluster(t, lab.Options{Backend: "solo", Nodes: 1})
	n := c.Node(1)
	fifo := filepath.Join(t.TempDir(), "stderr")
	must.NoError(t, unix.Mkfifo(fifo, 0o600))
	reader, err := os.OpenFile(fifo, os.O_RDWR, 0) // so that neither open waits for the other
	must.NoError(t, err)
	n.Stderr, err = os.OpenFile(fifo, os.O_WRONLY, 0)
	must.NoError(t, err)
	defer n.Stderr.Close()
	must.NoError(t, n.Start())
	must.NoError(t, n.AwaitReady(within(t, 20*time.Second)))
	must.NoError(t, reader.Close())
	must.NoError(t, createTopic(t, c, "orders"))
	must.NoError(t, createTopic(t, c, "payments"))

	again, err := os.Open(fifo)
	must.NoError(t, err)
	defer again.Close()
	must.NoError(t, createTopic(t, c, "returns"))
	must.NoError(t, n.Stop(within(t, 20*time.Second)))
	must.NoError(t, n.Stderr.Close())
	out, err := io.ReadAll(bufio.NewReader(again))
	must.NoError(t, err)
	if !strings.Contains(string(out), "log lines dropped") || !strings.Contains(string(out), "msg=stopped") {
		t.Errorf("the new reader got %q", out)
	}
}

func createTopic(t *testing.T, c *lab.Cluster, name string) error {
	return c.CreateTopic(within(t, 20*time.Second), c.Node(1), name, 1, 1, nil)
}
