//go:build linux && (amd64 || arm64)

package fsyncpause

import (
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Gate stands between one process and its disk. Its methods may be called
// concurrently.
type Gate struct {
	name   string // name of the abstract socket that the process connects to
	socket *net.UnixListener
	ready  chan struct{} // closed once the filter is installed or has failed; see problem
	closed [2]int        // a pipe whose write end is closed by Close
	once   sync.Once     // guards Close
	served sync.WaitGroup

	mu       sync.Mutex
	problem  error
	listener int // the filter's descriptor; -1 while there is none
	shut     bool
	only     int      // the process that the gate is shut for; 0: all
	waiting  []uint64 // the syncs that are held back
	delay    time.Duration
	synced   map[string]int // syncs by file; nil until CountSyncs
	failing  string         // the file whose syncs fail
}

// readyWithin is how long a process may take to exec the program, on a busy machine.
const readyWithin = 30 * time.Second

// New returns an open gate for one process. The caller must close it.
func New() (*Gate, error) {
	g := &Gate{name: "quorate-" + rand.Text(), ready: make(chan struct{}), listener: -1}
	if err := unix.Pipe2(g.closed[:], unix.O_CLOEXEC); err != nil {
		return nil, fmt.Errorf("create a pipe: %w", err)
	}
	var err error
	if g.socket, err = net.ListenUnix("unix", &net.UnixAddr{Name: "@" + g.name, Net: "unix"}); err != nil {
		_, _ = unix.Close(g.closed[0]), unix.Close(g.closed[1])
		return nil, fmt.Errorf("listen for the process: %w", err)
	}
	g.served.Go(g.serve)
	return g, nil
}

// Args returns the arguments that make a program calling [Exec] run path with args behind this
// gate.
func (g *Gate) Args(path string, args ...string) []string {
	return append([]string{Command, g.name, path}, args...)
}

// Ready waits until the process is behind the gate. The error says why it is not.
func (g *Gate) Ready() error {
	select {
	case <-g.ready:
		g.mu.Lock()
		defer g.mu.Unlock()
		return g.problem
	case <-time.After(readyWithin):
		return errors.New("the process did not report to the gate")
	}
}

// Shut holds back every sync that begins from now on.
func (g *Gate) Shut() { g.ShutFor(0) }

// ShutFor is like Shut for the threads of one process, as if it had a disk of its own. 0 stands for all processes.
func (g *Gate) ShutFor(pid int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.shut, g.only = true, pid
}

// Open releases the blocked syncs and lets later ones pass.
func (g *Gate) Open() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.shut = false
	for _, id := range g.waiting {
		g.passLocked(id)
	}
	g.waiting = nil
}

// Delay makes every sync that reaches the open gate from now on wait for d, as on a slow disk. 0 ends the delay.
func (g *Gate) Delay(d time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.delay = d
}

// Waiting returns how many syncs are held back.
func (g *Gate) Waiting() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return len(g.waiting)
}

// Close opens the gate and removes it. The process should have exited: if it or one of
// its children has not, all its syncs fail from now on. Close may be called more than once.
func (g *Gate) Close() {
	g.once.Do(func() {
		g.Open()
		_ = g.socket.Close() // it has no data to lose
		_ = unix.Close(g.closed[1])
		g.served.Wait()
		_ = unix.Close(g.closed[0])
	})
}

// serve takes the listener from the process, and answers the kernel until the process
// has ended.
func (g *Gate) serve() {
	listener, err := g.accept()
	g.mu.Lock()
	g.listener, g.problem = listener, err
	g.mu.Unlock()
	close(g.ready)
	if err != nil {
		return
	}
	for g.ask(listener) {
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.listener = -1
	_ = unix.Close(listener)
}

func (g *Gate) accept() (int, error) {
	conn, err := g.socket.AcceptUnix()
	if err != nil {
		return -1, fmt.Errorf("wait for the process: %w", err)
	}
	defer func() { _ = conn.Close() }() // read-only, so no data can be lost
	message, control := make([]byte, 256), make([]byte, unix.CmsgSpace(4))
	n, controls, _, _, err := conn.ReadMsgUnix(message, control)
	if err != nil {
		return -1, fmt.Errorf("read from the process: %w", err)
	}
	parsed, err := unix.ParseSocketControlMessage(control[:controls])
	if err != nil || len(parsed) != 1 {
		return -1, errors.New(string(message[:n]))
	}
	fds, err := unix.ParseUnixRights(&parsed[0])
	if err != nil {
		return -1, fmt.Errorf("take the listener: %w", err)
	}
	return fds[0], nil
}

// notification is struct seccomp_notif: the system call that a process is blocked in.
type notification struct {
	id    uint64
	pid   uint32
	flags uint32
	data  struct {
		nr   int32
		arch uint32
		ip   uint64
		args [6]uint64
	}
}

// response is struct seccomp_notif_resp.
type response struct {
	id    uint64
	value int64
	errno int32
	flags uint32
}

// The ioctls of a listener, and the flag that lets the system call proceed; see linux/seccomp.h.
const (
	ioctlReceive = 3<<30 | unsafe.Sizeof(notification{})<<16 | '!'<<8 // number 0
	ioctlSend    = 3<<30 | unsafe.Sizeof(response{})<<16 | '!'<<8 | 1
	flagContinue = 1
)

// ask waits for the next sync and blocks or passes it. It returns false once the gate is closed, or the last process
// behind it has ended.
func (g *Gate) ask(listener int) bool {
	events := []unix.PollFd{{Fd: int32(listener), Events: unix.POLLIN}, {Fd: int32(g.closed[0]), Events: unix.POLLIN}}
	if _, err := unix.Poll(events, -1); errors.Is(err, unix.EINTR) {
		return true
	} else if err != nil || events[0].Revents&unix.POLLIN == 0 || events[1].Revents != 0 {
		return false
	}
	var n notification
	if _, _, errno := unix.Syscall(unix.SYS_IOCTL, uintptr(listener), ioctlReceive, uintptr(unsafe.Pointer(&n))); errno != 0 {
		return true // the process was killed in between, or a signal interrupted the call
	}
	fails := g.count(n)
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case fails:
		g.answerLocked(response{id: n.id, errno: -int32(unix.EIO)})
	case g.shut && (g.only == 0 || hasThread(g.only, int(n.pid))):
		g.waiting = append(g.waiting, n.id)
	case g.delay > 0:
		time.AfterFunc(g.delay, func() { // one timer for each blocked thread
			g.mu.Lock()
			defer g.mu.Unlock()
			g.passLocked(n.id)
		})
	default:
		g.passLocked(n.id)
	}
	return true
}

// hasThread reports whether a thread belongs to a process. The signal 0 is checked but not sent.
func hasThread(pid, thread int) bool { return unix.Tgkill(pid, thread, 0) == nil }

// passLocked lets a sync proceed.
func (g *Gate) passLocked(id uint64) { g.answerLocked(response{id: id, flags: flagContinue}) }

// answerLocked ends a sync's wait. It is not an error if the sync is no longer waiting because its process was killed or
// interrupted.
func (g *Gate) answerLocked(r response) {
	if g.listener < 0 {
		return
	}
	_, _, _ = unix.Syscall(unix.SYS_IOCTL, uintptr(g.listener), ioctlSend, uintptr(unsafe.Pointer(&r)))
}

// Bypass returns how a process, or a child of it, makes data durable without being seen
// by a gate, or "".
func Bypass(pid int) string {
	dir := fmt.Sprintf("/proc/%d/", pid)
	lists, _ := filepath.Glob(dir + "task/*/children") // the pattern is well formed
	for _, list := range lists {
		children, _ := os.ReadFile(list) // a thread may have ended
		for child := range strings.FieldsSeq(string(children)) {
			if id, err := strconv.Atoi(child); err == nil {
				if how := Bypass(id); how != "" {
					return how
				}
			}
		}
	}
	entries, err := os.ReadDir(dir + "fd")
	if err != nil {
		return ""
	}
	for _, e := range entries {
		target, _ := os.Readlink(dir + "fd/" + e.Name()) // it may be closed by now
		if target == "anon_inode:[io_uring]" {
			return "io_uring"
		}
		if info, err := os.ReadFile(dir + "fdinfo/" + e.Name()); err == nil && syncsEveryWrite(info) {
			return "O_DSYNC on " + target
		}
	}
	return ""
}

// syncsEveryWrite reports whether fdinfo describes a file that was opened with O_DSYNC, which O_SYNC includes.
func syncsEveryWrite(fdinfo []byte) bool {
	var position int64
	var flags int
	_, err := fmt.Sscanf(string(fdinfo), "pos:\t%d\nflags:\t%o", &position, &flags)
	return err == nil && flags&unix.O_DSYNC != 0
}
