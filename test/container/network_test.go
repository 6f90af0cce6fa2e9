//go:build integration && linux

package container

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"golang.org/x/net/dns/dnsmessage"

	"github.com/quorate/quorate/test/must"
	"github.com/quorate/quorate/test/netns"
)

// namespace is a network namespace that lasts as long as its test.
type namespace struct{ *netns.Namespace }

func newNamespace(t *testing.T) namespace {
	t.Helper()
	n, err := netns.New()
	must.NoError(t, err)
	t.Cleanup(func() { n.Close() })
	return namespace{n}
}

func (n namespace) output(cmd *exec.Cmd) (out string, err error) {
	err = n.Do(func() error {
		out, err = output(cmd)
		return err
	})
	return out, err
}

// dial connects to an IP address.
func (n namespace) dial(ctx context.Context, network, address string) (conn net.Conn, err error) {
	err = n.Do(func() error {
		conn, err = new(net.Dialer).DialContext(ctx, network, address)
		return err
	})
	return conn, err
}

const bridge = "bridge0"

// gateway is the address of a network's host. No route leads out of the network.
var gateway = netip.MustParseAddr("10.213.0.1")

// network is a machine with a bridge for containers, a name server and published ports. Each has its own loopback, so
// tests use the usual ports, and run in parallel.
type network struct {
	host   namespace
	hidden atomic.Bool // see hideNames

	mu    sync.Mutex
	last  netip.Addr
	names map[netip.Addr][]string
}

func newNetwork(t *testing.T) *network {
	t.Helper()
	w := &network{host: newNamespace(t), last: gateway, names: map[netip.Addr][]string{}}
	must.NoError(t, w.host.AddBridge(bridge, gateway))
	var socket net.PacketConn
	must.NoError(t, w.host.Do(func() (err error) {
		socket, err = net.ListenPacket("udp", gateway.String()+":53")
		return err
	}))
	t.Cleanup(func() { socket.Close() })
	go w.serveNames(socket)
	return w
}

// attach returns a namespace on the bridge, with an address that nothing has had before.
func (w *network) attach(t *testing.T, names []string) (namespace, netip.Addr) {
	t.Helper()
	w.mu.Lock()
	w.last = w.last.Next()
	address := w.last
	w.names[address] = names
	w.mu.Unlock()
	n := newNamespace(t)
	must.NoError(t, w.host.Attach(bridge, n.Namespace, address))
	return n, address
}

// detach removes an address and its names.
func (w *network) detach(t *testing.T, address netip.Addr) {
	t.Helper()
	w.mu.Lock()
	delete(w.names, address)
	w.mu.Unlock()
	must.NoError(t, w.host.Detach(address))
}

// setNames replaces all names, for a network whose containers another program attaches.
func (w *network) setNames(names map[netip.Addr][]string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.names = names
}

// hideNames makes no name resolve until restore is called.
func (w *network) hideNames() (restore func()) {
	w.hidden.Store(true)
	return func() { w.hidden.Store(false) }
}

func (w *network) lookup(name string) (found []netip.Addr) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for address, names := range w.names {
		if slices.Contains(names, strings.TrimSuffix(name, ".")) {
			found = append(found, address)
		}
	}
	return found
}

func (w *network) serveNames(socket net.PacketConn) {
	for packet := make([]byte, 1500); ; {
		n, from, err := socket.ReadFrom(packet)
		if err != nil {
			return
		}
		var m dnsmessage.Message
		if m.Unpack(packet[:n]) != nil || len(m.Questions) != 1 {
			continue
		}
		q := m.Questions[0]
		found := w.lookup(q.Name.String())
		if w.hidden.Load() {
			found = nil
		}
		m.Response, m.Authoritative, m.RecursionAvailable, m.RCode, m.Additionals = true, true, true, dnsmessage.RCodeNameError, nil
		for _, address := range found {
			m.RCode = dnsmessage.RCodeSuccess
			if q.Type == dnsmessage.TypeA {
				header := dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class}
				m.Answers = append(m.Answers, dnsmessage.Resource{Header: header, Body: &dnsmessage.AResource{A: address.As4()}})
			}
		}
		if answer, err := m.Pack(); err == nil {
			socket.WriteTo(answer, from)
		}
	}
}

// publish forwards a port of the host's loopback to the container that has a name at the time.
func (w *network) publish(t *testing.T, published int, name string, target int) {
	t.Helper()
	var socket net.Listener
	must.NoError(t, w.host.Do(func() (err error) {
		socket, err = net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", published))
		return err
	}))
	t.Cleanup(func() { socket.Close() })
	go func() {
		for {
			conn, err := socket.Accept()
			if err != nil {
				return
			}
			go w.forward(t.Context(), conn, name, target)
		}
	}()
}

// dial connects from the host to the container that has a name.
func (w *network) dial(ctx context.Context, network, address string) (net.Conn, error) {
	name, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	found := w.lookup(name)
	if len(found) == 0 {
		return nil, &net.OpError{Op: "dial", Net: network, Err: &net.DNSError{Err: "no such host", Name: name, IsNotFound: true}}
	}
	return w.host.dial(ctx, network, net.JoinHostPort(found[0].String(), port))
}

func (w *network) forward(ctx context.Context, conn net.Conn, name string, target int) {
	defer conn.Close()
	inner, err := w.dial(ctx, "tcp", fmt.Sprintf("%s:%d", name, target))
	if err != nil {
		return
	}
	defer inner.Close()
	go func() {
		io.Copy(inner, conn)
		inner.Close()
	}()
	io.Copy(conn, inner)
}
