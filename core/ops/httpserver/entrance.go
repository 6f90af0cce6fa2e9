package httpserver

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/http"
	"net/netip"
	"slices"
)

// KafkaListener is a listener for Kafka clients. A Gate accepts a person's credentials only if one of them would.
type KafkaListener struct {
	Addr net.Addr    // as bound
	TLS  *tls.Config // nil: plaintext
	SASL []string    // mechanisms; empty: no SASL
}

// entrances are the Kafka listeners whose TLS handshake the sender of a request could complete.
type entrances []entrance

type entrance struct {
	sasl      []string
	certified bool // it accepts the sender's certificate
	demanding bool // it refuses clients without a certificate
	reachable bool // it listens on the address that the request came to
}

func entrancesFor(r *http.Request, from origin, listeners []KafkaListener) (all entrances) {
	for _, l := range listeners {
		e := entrance{sasl: l.SASL, reachable: from.reaches(l.Addr)}
		if l.TLS != nil {
			cfg, err := currentTLS(l.TLS)
			if err != nil {
				continue // so would every handshake
			}
			e.certified = cfg.ClientAuth >= tls.VerifyClientCertIfGiven && signedBy(r, cfg.ClientCAs)
			e.demanding = cfg.ClientAuth == tls.RequireAndVerifyClientCert || cfg.ClientAuth == tls.RequireAnyClientCert
			if e.demanding && !e.certified {
				continue
			}
		}
		all = append(all, e)
	}
	return all
}

// offer reports whether a listener offers one of the SASL mechanisms.
func (all entrances) offer(mechanisms ...string) bool {
	return slices.ContainsFunc(all, func(e entrance) bool {
		return slices.ContainsFunc(e.sasl, func(m string) bool { return slices.Contains(mechanisms, m) })
	})
}

// identifyByCertificate reports whether a listener takes the sender's certificate for its user.
func (all entrances) identifyByCertificate() bool {
	return slices.ContainsFunc(all, func(e entrance) bool { return len(e.sasl) == 0 && e.certified })
}

// admitAnonymous reports whether the sender could use a listener without credentials. A listener without a login is
// protected only by its address, so the admin listener must not open it to another network.
func (all entrances) admitAnonymous() bool {
	return slices.ContainsFunc(all, func(e entrance) bool { return len(e.sasl) == 0 && !e.demanding && e.reachable })
}

// reaches reports whether the sender could also reach a listener.
func (o origin) reaches(listener net.Addr) bool {
	bound := hostOf(listener)
	return o.local || bound.IsUnspecified() || bound.IsValid() && bound == o.at && !o.forwarded
}

func hostOf(address net.Addr) netip.Addr {
	if tcp, ok := address.(*net.TCPAddr); ok {
		return tcp.AddrPort().Addr().Unmap()
	}
	return netip.Addr{}
}

// currentTLS returns the configuration for a new connection, which changes when certificates are reloaded.
func currentTLS(cfg *tls.Config) (*tls.Config, error) {
	if cfg.GetConfigForClient == nil {
		return cfg, nil
	}
	current, err := cfg.GetConfigForClient(&tls.ClientHelloInfo{})
	if current == nil {
		current = cfg
	}
	return current, err
}

// signedBy reports whether the request has a client certificate from one of the authorities, which need not be those
// of the admin listener.
func signedBy(r *http.Request, authorities *x509.CertPool) bool {
	if !hasCertificate(r) {
		return false
	}
	opts := x509.VerifyOptions{Roots: authorities, Intermediates: x509.NewCertPool(), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}
	for _, c := range r.TLS.PeerCertificates[1:] {
		opts.Intermediates.AddCert(c)
	}
	_, err := r.TLS.PeerCertificates[0].Verify(opts)
	return err == nil
}
