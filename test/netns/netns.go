//go:build linux

// Package netns makes network namespaces for tests, and joins them with bridges. They have no names, so the kernel
// removes them with the last process that uses them, however a test ends. Nothing leads from them to the machine's own
// network, which this package never changes. It needs root, and ip from iproute2.
package netns

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"runtime"
	"strings"

	"golang.org/x/sys/unix"
)

const (
	ofThread = "/proc/thread-self/ns/net"
	// isolatedIn is the environment variable in which Isolate names the namespace that it has made.
	isolatedIn = "TEST_NETWORK_NAMESPACE"
)

// Namespace is a network namespace with its loopback interface up.
type Namespace struct{ file *os.File }

// New returns an empty namespace. The caller must close it.
func New() (*Namespace, error) {
	n := &Namespace{}
	err := onOwnThread(func() (err error) {
		if err = unix.Unshare(unix.CLONE_NEWNET); err == nil {
			n.file, err = os.Open(ofThread)
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("create a network namespace, which needs root: %w", err)
	}
	if err := n.ip("link set lo up"); err != nil {
		return nil, errors.Join(err, n.Close())
	}
	return n, nil
}

// Isolate moves the whole program into a new namespace, and returns that. Only a thread can change its namespace, so
// the program starts again from the beginning, and it is the second call that returns. Call it before doing anything
// that must not happen twice.
func Isolate() (*Namespace, error) {
	current, err := os.Readlink(ofThread)
	if err != nil {
		return nil, err
	}
	if current == os.Getenv(isolatedIn) {
		file, err := os.Open(ofThread)
		return &Namespace{file}, err
	}
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	n, err := New()
	if err != nil {
		return nil, err
	}
	err = n.Do(func() error {
		name, err := os.Readlink(ofThread)
		if err = errors.Join(err, os.Setenv(isolatedIn, name)); err != nil {
			return err
		}
		return unix.Exec(program, os.Args, os.Environ())
	})
	return nil, errors.Join(fmt.Errorf("restart in a network namespace: %w", err), n.Close())
}

// Close releases the namespace. It lasts while a process or a socket is in it.
func (n *Namespace) Close() error { return n.file.Close() }

// onOwnThread calls f, which may change the thread's network namespace, and changes it back.
func onOwnThread(f func() error) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	home, err := os.Open(ofThread)
	if err != nil {
		return err
	}
	defer home.Close()
	return errors.Join(f(), unix.Setns(int(home.Fd()), unix.CLONE_NEWNET))
}

// Do calls f in the namespace. The sockets that f opens and the processes that it starts stay there, but its
// goroutines are outside.
func (n *Namespace) Do(f func() error) error {
	return onOwnThread(func() error {
		if err := unix.Setns(int(n.file.Fd()), unix.CLONE_NEWNET); err != nil {
			return err
		}
		return f()
	})
}

// Path returns a name by which other processes can open the namespace.
func (n *Namespace) Path() string { return fmt.Sprintf("/proc/%d/fd/%d", os.Getpid(), n.file.Fd()) }

// Run runs a program in the namespace, with a script as its input.
func (n *Namespace) Run(script, program string, args ...string) error {
	cmd := exec.Command(program, args...)
	cmd.Stdin = strings.NewReader(script + "\n")
	return n.Do(func() error {
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("run %s on %q: %w\n%s", program, script, err, out)
		}
		return nil
	})
}

func (n *Namespace) ip(commands ...string) error {
	return n.Run(strings.Join(commands, "\n"), "ip", "-batch", "-")
}

// AddBridge adds a bridge for a /24 network, in which the namespace itself has the given address.
func (n *Namespace) AddBridge(name string, address netip.Addr) error {
	// A bridge without a hardware address of its own takes that of a port, which may go away.
	return n.ip(fmt.Sprintf("link add %s address 02:00:00:00:00:01 up type bridge", name), fmt.Sprintf("address add %s/24 dev %s", address, name))
}

// Attach connects another namespace to a bridge, with the given address.
func (n *Namespace) Attach(bridge string, guest *Namespace, address netip.Addr) error {
	if err := n.ip(fmt.Sprintf("link add %s master %s up type veth peer name eth0 netns %s", port(address), bridge, guest.Path())); err != nil {
		return err
	}
	return guest.ip(fmt.Sprintf("address add %s/24 dev eth0", address), "link set eth0 up")
}

// Detach undoes Attach.
func (n *Namespace) Detach(address netip.Addr) error { return n.ip("link delete " + port(address)) }

func port(address netip.Addr) string { return fmt.Sprintf("port%x", address.As4()) }
