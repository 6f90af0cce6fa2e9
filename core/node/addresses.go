package node

import (
	"fmt"
	"net"
	"slices"
	"strconv"

	"github.com/quorate/quorate/core/broker"
)

// Addresses are where a node serves. They have the bound port where the configuration has port 0.
type Addresses struct {
	// Listeners are those for clients, in the order of the configuration.
	Listeners []ListenerAddress `json:"listeners"`
	Admin     string            `json:"admin"`
	// Console is the URL of the web console, or empty if it is off.
	Console string `json:"console,omitempty"`
}

// ListenerAddress is where a listener for clients is bound, and the address that clients are given.
type ListenerAddress struct {
	Name      string `json:"name"`
	Bind      string `json:"bind"`
	Advertise string `json:"advertise"`
}

// Addresses returns where the node serves. It must not be called before Options.Ready.
func (n *Node) Addresses() Addresses {
	cfg := n.cfg
	cfg.Admin.Bind = n.broker.Admin.Bind()
	a := Addresses{Admin: cfg.Admin.Bind, Console: cfg.ConsoleURL()}
	for _, l := range n.listeners {
		a.Listeners = append(a.Listeners, ListenerAddress{Name: l.Name, Bind: l.Bind, Advertise: net.JoinHostPort(l.Host, strconv.Itoa(int(l.Port)))})
	}
	return a
}

// freePorts holds the sockets of the listeners with port 0, by their bound address. They are bound before the broker is
// built, because it reports its listeners in settings that cannot change afterwards.
type freePorts map[string]net.Listener

// bind returns cfg with a bound port in place of each port 0. The broker takes over the sockets when it listens.
func (p freePorts) bind(cfg broker.Config) (broker.Config, error) {
	listen := cfg.Server.Listen
	if listen == nil {
		listen = func(address string) (net.Listener, error) { return net.Listen("tcp", address) }
	}
	cfg.Listeners = slices.Clone(cfg.Listeners)
	for i := range cfg.Listeners {
		l := &cfg.Listeners[i]
		if host, port, _ := net.SplitHostPort(l.Bind); port == "0" {
			socket, err := listen(l.Bind)
			if err != nil {
				return cfg, fmt.Errorf("listener %q: %w", l.Name, err)
			}
			l.Bind = net.JoinHostPort(host, strconv.Itoa(portOf(socket.Addr().String())))
			p[l.Bind] = socket
		}
		if l.Port == 0 {
			l.Port = int32(portOf(l.Bind))
		}
	}
	cfg.Server.Listen = func(address string) (net.Listener, error) {
		if socket, ok := p[address]; ok {
			return socket, nil
		}
		return listen(address)
	}
	return cfg, nil
}

// close releases the sockets, which a broker that failed to start has not done.
func (p freePorts) close() {
	for _, socket := range p {
		socket.Close()
	}
}
