//go:build linux

package network

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os/exec"
	"sync/atomic"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/consensus/consensustest/fsyncpause"
	"github.com/quorate/quorate/test/netns"
)

// Nodes is the size of a cluster on a new LAN. Its nodes have the ids 1 to Nodes.
const Nodes = 3

// Site is the namespace of a program that tests networks.
type Site struct {
	namespace *netns.Namespace
	networks  atomic.Uint32
}

// Enter moves the program into a site, as [netns.Isolate] does. An error says what this machine lacks.
func Enter() (*Site, error) {
	for _, program := range []string{"ip", "nft"} {
		if _, err := exec.LookPath(program); err != nil {
			return nil, fmt.Errorf("%w; install it with: apt-get install iproute2 nftables", err)
		}
	}
	n, err := netns.Isolate()
	if err != nil {
		return nil, err
	}
	if err := n.Run(firewall(nil), "nft", "--check", "--file", "-"); err != nil {
		return nil, errors.Join(err, n.Close())
	}
	return &Site{namespace: n}, nil
}

// LAN is the network and the disks of one cluster. Its methods must not be called concurrently.
type LAN struct {
	site      *Site
	bridge    string
	own, last netip.Addr // the site's address, and the highest one that has been given out
	hosts     map[int]*host
}

// host is the machine of one node.
type host struct {
	address   netip.Addr
	namespace *netns.Namespace
	disk      *fsyncpause.Gate

	broker      int    // its process id
	clusterPort uint16 // where other brokers connect
}

// NewLAN returns a network without faults. Close it after its brokers have ended.
func (s *Site) NewLAN() (*LAN, error) {
	number := s.networks.Add(1)
	if number > 255 {
		return nil, errors.New("the site has no addresses left")
	}
	own := netip.AddrFrom4([4]byte{10, 214, byte(number), 10})
	l := &LAN{site: s, bridge: fmt.Sprint("bridge", number), own: own, last: own, hosts: map[int]*host{}}
	err := s.namespace.AddBridge(l.bridge, own)
	for id := 1; id <= Nodes && err == nil; id++ {
		_, err = l.Place(id)
	}
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

// SiteAddress returns the address at which the nodes reach the test program. No fault affects it.
func (l *LAN) SiteAddress() string { return l.own.String() }

// Place gives a new or stopped node a new host, and returns its address. The former address no longer answers.
func (l *LAN) Place(id int) (address string, err error) {
	if l.last.As4()[3] == 254 {
		return "", errors.New("the network has no addresses left")
	}
	if err := l.Remove(id); err != nil {
		return "", err
	}
	l.last = l.last.Next()
	h, err := newHost(l.last)
	if err != nil {
		return "", err
	}
	l.hosts[id] = h
	return h.address.String(), l.site.namespace.Attach(l.bridge, h.namespace, h.address)
}

// Remove takes a stopped node's host off the network, if it has one.
func (l *LAN) Remove(id int) error {
	h := l.hosts[id]
	if h == nil {
		return nil
	}
	delete(l.hosts, id)
	h.disk.Close()
	return errors.Join(l.site.namespace.Detach(h.address), h.namespace.Close())
}

func newHost(address netip.Addr) (*host, error) {
	n, err := netns.New()
	if err != nil {
		return nil, err
	}
	h := &host{address: address, namespace: n}
	err = n.Do(func() (err error) { // a gate's socket is visible only in its own namespace
		h.disk, err = fsyncpause.New()
		return err
	})
	if err != nil {
		return nil, errors.Join(err, n.Close())
	}
	return h, nil
}

// Close releases the hosts.
func (l *LAN) Close() (err error) {
	for _, h := range l.hosts {
		h.disk.Close()
		err = errors.Join(err, h.namespace.Close())
	}
	return err
}

// Hosts returns the value of [lab.Options.Hosts] for a cluster on this network.
func (l *LAN) Hosts() map[int]string {
	hosts := map[int]string{}
	for id, h := range l.hosts {
		hosts[id] = h.address.String()
	}
	return hosts
}

// Launch calls start on a node's host. It must start a broker with the node's addresses, behind the gate.
func (l *LAN) Launch(n *lab.Node, start func(*fsyncpause.Gate) (pid int, err error)) error {
	h := l.hosts[n.ID]
	address, err := netip.ParseAddrPort(n.Broker)
	if err != nil {
		return err
	}
	h.clusterPort = address.Port()
	return h.namespace.Do(func() (err error) {
		h.broker, err = start(h.disk)
		return err
	})
}

// Start starts a cluster whose options have the network's Hosts, and waits until it is ready.
func (l *LAN) Start(ctx context.Context, c *lab.Cluster) error {
	for _, n := range c.Nodes() {
		err := l.Launch(n, func(gate *fsyncpause.Gate) (int, error) {
			err := n.StartBehind(gate)
			return n.PID(), err
		})
		if err != nil {
			return err
		}
	}
	for _, n := range c.Nodes() {
		if err := n.AwaitReady(ctx); err != nil {
			return err
		}
	}
	return nil
}
