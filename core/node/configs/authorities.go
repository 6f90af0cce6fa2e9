package configs

import (
	"bytes"
	"crypto/x509"
	"maps"
	"slices"
	"strconv"

	"github.com/quorate/quorate/core/cluster/auth"
	"github.com/quorate/quorate/core/cluster/auth/pemfile"
	"github.com/quorate/quorate/core/cluster/settings"
)

// checkAuthorities refuses a file with which a client's certificate would pass for a node's.
func (l *loader) checkAuthorities(c *Config) {
	if !c.authorizes() && !c.hasSASL() { // such a client may do everything anyway
		return
	}
	clients := map[string]ListenerTLS{"admin/tls": c.Admin.TLS}
	for i, x := range c.Listeners {
		clients["listeners/"+strconv.Itoa(i)+"/tls"] = x.TLS
	}
	nodes := map[string]PeerTLS{"cluster/tls": c.Cluster.TLS, "consensus/peer/tls": c.Consensus.Peer.TLS}
	for name, b := range c.Consensus.Backends {
		nodes[SectionKey(name)+"/peer/tls"] = b.Peer.TLS
	}
	for _, key := range slices.Sorted(maps.Keys(clients)) {
		for _, peersKey := range slices.Sorted(maps.Keys(nodes)) {
			if c.sharesAuthority(clients[key], nodes[peersKey]) {
				l.wrong(key+"/ca", "has an authority that %s accepts, so a client could pose as a node and read everything; "+
					"give the clients an authority of their own, or list the nodes' names in %[1]s/allowed_sans", peersKey)
				break
			}
		}
	}
}

// sharesAuthority reports whether the nodes would accept certificates that are issued to a listener's clients. Files that
// cannot be read are reported when they are loaded.
func (c *Config) sharesAuthority(clients ListenerTLS, nodes PeerTLS) bool {
	if !clients.verifiesClients() || !nodes.Enabled() || len(nodes.AllowedSANs) > 0 {
		return false
	}
	own, trusted := certificatesIn(nodes.Cert), certificatesIn(clients.CA)
	if len(own) == 0 {
		return false
	}
	roots := certificatesIn(nodes.CA)
	known := slices.Concat(trusted, roots, own[1:], certificatesIn(clients.Cert))
	accepted := descendants(roots, known)
	isAccepted := func(ca *x509.Certificate) bool { return hasKeyOf(accepted, ca) }
	if !slices.ContainsFunc(descendants(trusted, known), isAccepted) {
		return false
	}
	// As in the files of quorate init, a listener may trust the nodes' authority beside the clients', so that nodes can log in.
	hasOwnAuthority := slices.ContainsFunc(trusted, func(ca *x509.Certificate) bool { return !isAccepted(ca) })
	return !hasOwnAuthority || !c.isSuperUser(own[0])
}

// descendants returns the roots, and those of the known certificates that they have signed, directly or not.
func descendants(roots, known []*x509.Certificate) []*x509.Certificate {
	all := slices.Clone(roots)
	for i := 0; i < len(all); i++ {
		for _, cert := range known {
			if !hasKeyOf(all, cert) && cert.CheckSignatureFrom(all[i]) == nil {
				all = append(all, cert)
			}
		}
	}
	return all
}

// hasKeyOf compares keys, because an authority that has been renewed has another certificate.
func hasKeyOf(all []*x509.Certificate, cert *x509.Certificate) bool {
	return slices.ContainsFunc(all, func(other *x509.Certificate) bool {
		return bytes.Equal(other.RawSubjectPublicKeyInfo, cert.RawSubjectPublicKeyInfo)
	})
}

// isSuperUser reports whether super.users names a certificate, by its subject or as the mapping rules shorten that.
func (c *Config) isSuperUser(cert *x509.Certificate) bool {
	return slices.ContainsFunc([]string{"DEFAULT", c.Kafka[settings.MappingRules]}, func(text string) bool {
		rules, err := auth.ParseRules(text)
		if err != nil {
			return false
		}
		id, err := rules.Identify(cert)
		return err == nil && slices.Contains(c.Kafka.SuperUsers(), id.Principal())
	})
}

func certificatesIn(path string) []*x509.Certificate {
	file, err := pemfile.Read(path)
	if err != nil {
		return nil
	}
	return file.Certificates()
}
