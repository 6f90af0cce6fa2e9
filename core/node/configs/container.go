package configs

import (
	"cmp"
	"net"
	"slices"
	"strconv"
	"strings"
)

// ContainerVariable is true in the container image. It selects the defaults of this file, and makes the KAFKA_
// variables of the apache/kafka image count.
const ContainerVariable = "QUORATE_CONTAINER"

const (
	anyHost      = "0.0.0.0"
	loopbackHost = "127.0.0.1"
	adminPort    = "9644"
)

// InContainer reports whether an environment, in the form of os.Environ, is that of the container image.
func InContainer(env []string) bool {
	on, _ := boolean(strings.TrimSpace(lookup(env, ContainerVariable)))
	return on
}

// containerDefault is Default for the image. resolveContainer derives the addresses that it leaves empty.
func containerDefault() Config {
	c := Default()
	c.Node.DataDir, c.Listeners[0].Bind, c.Admin.Bind = ownVolume, net.JoinHostPort(anyHost, "9092"), ""
	return c
}

// asksForSecurity reports whether any setting, even an incomplete one, restricts or encrypts access.
func (c *Config) asksForSecurity() bool {
	return c.hasSASL() || c.authorizes() || c.Admin.Auth == "users" || c.FirstUser.Name != "" ||
		c.Admin.TLS.isWanted() || c.Cluster.TLS.Cert != "" || c.Consensus.Peer.TLS.Cert != "" ||
		slices.ContainsFunc(c.Listeners, func(l Listener) bool { return l.TLS.isWanted() })
}

func (t ListenerTLS) isWanted() bool {
	return t.Cert != "" || t.ClientAuth != "" && t.ClientAuth != "none"
}

// resolveContainer fills in unset keys for a container, whose loopback nothing else can reach. A node without any
// security settings is open to the container's network, which is what its operator publishes. Once there is one, the
// usual rules apply, so that a default never opens a way around it.
func (l *loader) resolveContainer(c *Config) {
	open := !c.asksForSecurity()
	allow := func(key string, value *bool) {
		if _, set := l.origins[key]; open && !set {
			*value = true
		}
	}
	allow("cluster/insecure_peers", &c.Cluster.InsecurePeers)
	allow("admin/allow_plaintext", &c.Admin.AllowPlaintext)

	ownHost := l.resolveContainerCluster(c)
	adminHost := loopbackHost // the widest of the listeners' hosts
	for i := range c.Listeners {
		x := &c.Listeners[i]
		allow("listeners/"+strconv.Itoa(i)+"/allow_plaintext", &x.AllowPlaintext)
		host, port, err := net.SplitHostPort(x.Bind)
		if err != nil || loopback(x.Bind) {
			continue
		}
		if wildcard(host) && x.Advertise == "" {
			x.Advertise = net.JoinHostPort(ownHost, port)
		}
		if wildcard(host) || adminHost == loopbackHost {
			adminHost = host
		}
	}
	if _, set := l.origins["admin/bind"]; !set {
		if guarded := c.Admin.TLS.requiresCertificate() || c.Admin.TLS.Enabled() && c.AdminNeedsUser(); !guarded && !c.Admin.AllowPlaintext {
			adminHost = loopbackHost
		}
		c.Admin.Bind = net.JoinHostPort(adminHost, adminPort)
	}
	// A published port is on the loopback of a machine with a browser. A list turns on the check against DNS rebinding.
	if _, set := l.origins["admin/allowed_hosts"]; !set {
		c.Admin.AllowedHosts = c.advertisedHosts(ownHost)
	}
}

// advertisedHosts returns the hosts by which clients and other nodes know this one.
func (c *Config) advertisedHosts(own string) []string {
	hosts := []string{own}
	for _, x := range c.Listeners {
		if host, _, err := net.SplitHostPort(cmp.Or(x.Advertise, x.Bind)); err == nil && !slices.Contains(hosts, host) {
			hosts = append(hosts, host)
		}
	}
	return hosts
}

// resolveContainerCluster derives cluster/bind, and returns the host by which others know the node.
func (l *loader) resolveContainerCluster(c *Config) (ownHost string) {
	own := cmp.Or(c.Cluster.Advertise, c.Cluster.Peers[c.Node.ID])
	host, _, _ := net.SplitHostPort(own)
	_, port, err := net.SplitHostPort(cmp.Or(c.Cluster.Bind, own))
	unprotected := !c.Cluster.TLS.Enabled() && !c.Cluster.InsecurePeers
	switch {
	case err != nil:
	case c.Single() && unprotected && (c.Cluster.Bind == "" || l.origins["cluster/bind"].Translated):
		c.Cluster.Bind = net.JoinHostPort(loopbackHost, port)
	case c.Cluster.Bind != "":
	case loopback(own) || isLocalIP(host):
		c.Cluster.Bind = own
	default: // a name, which may not resolve yet, or the address of the machine that publishes the port
		c.Cluster.Bind = net.JoinHostPort(anyHost, port)
	}
	return cmp.Or(host, "localhost") // for a client on the machine that publishes the port
}

func isLocalIP(host string) bool {
	ip := net.ParseIP(host)
	addresses, _ := net.InterfaceAddrs() // without them, the node listens on all
	return ip != nil && slices.ContainsFunc(addresses, func(a net.Addr) bool {
		network, ok := a.(*net.IPNet)
		return ok && network.IP.Equal(ip)
	})
}

// checkContainer says which ports are open. Outside a container, the operator would have had to allow each.
func (l *loader) checkContainer(c *Config) {
	var open []string
	for _, x := range c.Listeners {
		if x.admitsAnonymous() && !c.authorizes() {
			open = append(open, x.Bind)
		}
	}
	if !c.AdminNeedsUser() && !c.AdminObeysACLs() && !c.Admin.TLS.requiresCertificate() {
		open = append(open, c.Admin.Bind)
	}
	if !c.Cluster.TLS.Enabled() {
		open = append(open, c.Cluster.Bind)
	}
	if open = slices.DeleteFunc(open, loopback); len(open) > 0 {
		c.Warnings = append(c.Warnings, "there is no authentication at "+strings.Join(open, ", ")+": any client that reaches one of these may read and change everything")
	}
}
