package httpserver

import (
	"errors"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// ErrForwarded refuses a request that only loopback would have admitted. Its text may be shown to the sender.
var ErrForwarded = errors.New("this request has no login and seems to come through a proxy, so it does not count as local; " +
	"connect to localhost or, if the proxy admits only trusted people, set admin/forwarded_is_local: true")

// origin is where a request comes from. Every rule that trusts loopback goes by it.
type origin struct {
	at netip.Addr // the address that the request came to
	// If at is on loopback, exactly one of these is set.
	local, forwarded bool
}

func (c *Config) originOf(r *http.Request) origin {
	socket, _ := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	o := origin{at: socket.AddrPort().Addr().Unmap()}
	if o.at.IsLoopback() {
		o.local = c.ForwardedIsLocal || remoteHost(r).IsLoopback() && !hasProxyMarks(r) && c.isDirectHost(r.Host, socket.Port)
		o.forwarded = !o.local
	}
	return o
}

// gainsByProxy reports whether a sender without credentials may get more through a proxy than the listener grants to
// other machines. With ACLs it may, because they can name the host 127.0.0.1.
func (g *guard) gainsByProxy(o origin) bool {
	return o.forwarded && (!g.cfg.onAllAddresses() || g.authorizes())
}

func (c *Config) onAllAddresses() bool {
	host := hostName(c.Bind)
	return host == "" || net.ParseIP(host).IsUnspecified()
}

// isDirectHost reports whether a Host header leads to a port on loopback without a proxy. It reveals proxies that only
// copy bytes.
func (c *Config) isDirectHost(header string, port int) bool {
	name := hostName(header)
	if ip := net.ParseIP(name); ip != nil {
		return ip.IsLoopback() || ip.IsUnspecified()
	}
	// A machine's name may resolve to loopback, and no proxy can share the port of a listener on all addresses.
	return name == "localhost" || strings.HasSuffix(name, ".localhost") || name == hostName(c.Bind) ||
		c.onAllAddresses() && strings.HasSuffix(header, ":"+strconv.Itoa(port))
}

// proxyHeaders are parts of the names of headers that proxies add.
var proxyHeaders = []string{
	"forwarded", "real-ip", "client-ip", "clientip", "connecting-ip", "originating-ip", "remote-ip", "remote-addr", "x-original-", "x-envoy-",
}

// hasProxyMarks ignores the headers' values, which the sender may have chosen.
func hasProxyMarks(r *http.Request) bool {
	for name := range r.Header {
		name = strings.ToLower(name)
		if name == "via" || slices.ContainsFunc(proxyHeaders, func(part string) bool { return strings.Contains(name, part) }) {
			return true
		}
	}
	return !r.ProtoAtLeast(1, 1) // a bare proxy_pass of nginx adds no header, but long defaulted to HTTP/1.0
}

// forwardedInPlaintext reports whether a proxy says that the sender has reached it without TLS.
func forwardedInPlaintext(r *http.Request) bool {
	scheme, _, _ := strings.Cut(r.Header.Get("X-Forwarded-Proto"), ",")
	first, _, _ := strings.Cut(strings.ToLower(r.Header.Get("Forwarded")), ",")
	if _, rest, ok := strings.Cut(first, "proto="); ok {
		scheme, _, _ = strings.Cut(rest, ";")
	}
	return strings.EqualFold(strings.Trim(scheme, `" `), "http")
}

// forwardedFor returns the address that the nearest proxy claims to have served, or "".
func forwardedFor(r *http.Request) string {
	all := strings.Join(r.Header.Values("X-Forwarded-For"), ",")
	return strings.TrimSpace(all[strings.LastIndex(all, ",")+1:])
}
