package configs

import (
	"net"
	"slices"
)

// Joinable reports whether the node listens for other brokers. A single node does if it has an address for them
// that does no harm. It needs no such listener, so a file that has one to no purpose is not refused.
func (c *Config) Joinable() bool { return !c.Single() || c.hasBrokerAddress() && c.whyClosed() == "" }

func (c *Config) hasBrokerAddress() bool {
	host, port, err := net.SplitHostPort(c.Cluster.Advertise)
	return err == nil && !wildcard(host) && port != "0" && !anyPortOf(c.Cluster.Bind)
}

// whyClosed returns why a single node must not listen at cluster/bind, or "".
func (c *Config) whyClosed() string {
	others := []string{c.Admin.Bind}
	if c.Consensus.Backend != Solo {
		others = append(others, c.Consensus.Peer.Listen)
	}
	for _, l := range c.Listeners {
		others = append(others, l.Bind)
	}
	switch {
	case slices.ContainsFunc(others, func(bind string) bool { return Overlap(bind, c.Cluster.Bind) }):
		return "cluster/bind has the port of another listener"
	case c.NeedsPeerTLS() && !c.Cluster.TLS.Enabled():
		return openPeerPorts
	}
	return ""
}

func (l *loader) warnIfClosed(c *Config) {
	if c.Single() && c.hasBrokerAddress() && !c.Joinable() {
		c.Warnings = append(c.Warnings, "other nodes cannot join this one: "+c.whyClosed())
	}
}
