package lab

import (
	"fmt"
	"net"
	"net/netip"
	"sync"
)

// hub is the advertised address of one backend of a node in a cluster with proxies. After a switch, every node dials a
// backend at the address that its node advertises, so the address does not identify the link. The hub finds the process
// that dialled, and hands the connection to the proxy of that link.
type hub struct {
	listener net.Listener
	workers  sync.WaitGroup
}

// newHub forwards connections from address to target, which is a backend of the given node.
func newHub(address, target string, to *Node) (*hub, error) {
	l, err := net.Listen("tcp", address)
	if err != nil {
		return nil, fmt.Errorf("proxy of %s: %w", target, err)
	}
	h := &hub{listener: l}
	h.workers.Go(func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return // closed
			}
			h.workers.Go(func() { to.cluster.network.route(conn, target, to.ID) })
		}
	})
	return h, nil
}

func (h *hub) close() error {
	err := h.listener.Close()
	h.workers.Wait()
	return err
}

// route hands a connection to the backends' proxy of its link. It closes a connection whose process has ended.
func (w *network) route(conn net.Conn, target string, to int) {
	dialled := dialledBy(conn)
	for _, from := range w.nodes {
		if proxies := w.links[link{from.ID, to}]; proxies != nil && from.PID() != 0 && dialled(descendants(from.PID())) {
			p := proxies[1]
			p.workers.Go(func() { p.forward(conn, target) })
			return
		}
	}
	_ = conn.Close()
}

// descendants returns the children of a process, their children, and so on. A plugin may be a script that runs a program.
func descendants(pid int) []int {
	pids := children(pid)
	for i := 0; i < len(pids); i++ {
		pids = append(pids, children(pids[i])...)
	}
	return pids
}

// portOf returns the port of a TCP address.
func portOf(a net.Addr) uint16 { return netip.MustParseAddrPort(a.String()).Port() }
