package httpserver

import (
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strings"
)

// hosts are the names that a request's Host header may have; nil allows all.
//
// A web page can have its own name resolve to this listener (DNS rebinding), and the browser then
// lets it send any request and read the response. Only the Host header gives it away. TLS and
// credentials already keep such a page out.
type hosts []string

// knownHosts returns the names of a listener that is bound to an address.
func knownHosts(cfg Config, bound net.Addr) hosts {
	needsCredentials := cfg.Authenticate || cfg.Authorize && !cfg.Anonymous
	tcp, ok := bound.(*net.TCPAddr)
	if loopback := ok && tcp.IP.IsLoopback(); cfg.TLS != nil || needsCredentials || !loopback && len(cfg.Hosts) == 0 {
		return nil
	}
	return ownNames(cfg)
}

// ownNames returns the names that the operator has given to the listener.
func ownNames(cfg Config) hosts {
	known := hosts{"localhost", hostName(cfg.Bind)}
	if machine, err := os.Hostname(); err == nil {
		known = append(known, hostName(machine))
	}
	for _, host := range cfg.Hosts {
		known = append(known, hostName(host))
	}
	return known
}

// admit reports whether a request may proceed. If not, it has sent the response.
func (h hosts) admit(w http.ResponseWriter, r *http.Request) bool {
	err := h.check(r)
	if err != nil {
		deny(w, http.StatusForbidden, "forbidden", err.Error())
	}
	return err == nil
}

func (h hosts) check(r *http.Request) error {
	name := hostName(r.Host)
	_, notIP := netip.ParseAddr(name)
	// Browsers always send a name, and do not look up names under localhost.
	if h == nil || notIP == nil || name == "" || strings.HasSuffix(name, ".localhost") || slices.Contains(h, name) {
		return nil
	}
	return fmt.Errorf("unknown host name %.255q: use localhost or an IP address, or add the name to admin/allowed_hosts", name)
}

// hostName returns the host of host or host:port, in the form in which names are compared.
func hostName(address string) string {
	address = strings.TrimSpace(address)
	if host, _, err := net.SplitHostPort(address); err == nil {
		address = host
	}
	return strings.ToLower(strings.TrimSuffix(strings.Trim(address, "[]"), "."))
}
