package peertls

import (
	"crypto/tls"
	"errors"
	"fmt"
	"strings"
)

// CheckReplica keeps one replica from impersonating another. A certificate that has DNS
// names of the form replica-<id>.<cluster> is valid for those replicas only. Any other
// certificate is valid for every replica, unless nameRequired is set. The cluster
// argument is the result of consensus.ClusterName.
func CheckReplica(state tls.ConnectionState, cluster string, replica uint64, nameRequired bool) error {
	if len(state.PeerCertificates) == 0 {
		return errors.New("the peer presented no certificate")
	}
	names, want := state.PeerCertificates[0].DNSNames, fmt.Sprintf("replica-%d.%s", replica, cluster)
	for _, name := range names {
		if strings.EqualFold(name, want) {
			return nil
		}
		host, domain, _ := strings.Cut(strings.ToLower(name), ".")
		nameRequired = nameRequired || strings.HasPrefix(host, "replica-") && strings.EqualFold(domain, cluster)
	}
	if nameRequired {
		return fmt.Errorf("the certificate of replica %d must include the name %q, but has only %q", replica, want, names)
	}
	return nil
}
