//go:build integration

package cluster

import (
	"net/netip"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// A backend that a switch has started gets renewed certificates like the first one, and the next one starts with them.
//
//test:long
func TestSwitchThenRotateCertificates(t *testing.T) {
	t.Parallel()
	c := start(t, lab.Options{Backend: "etcd-raft", Nodes: 3, ClusterTLS: true})
	ctx, certs := within(t, 2*time.Minute), c.Certificates()
	presentsNewest := func(offset uint16) {
		t.Helper()
		for _, n := range c.Nodes() {
			first := netip.MustParseAddrPort(n.Raft)
			cert, err := certs.Shown(netip.AddrPortFrom(first.Addr(), first.Port()+offset).String(), "node-1")
			must.NoError(t, err)
			if !certs.SignedByNewest(cert) {
				t.Errorf("%s on node %d presents the old certificate %d", c.Backend, n.ID, cert.SerialNumber)
			}
		}
	}
	must.NoError(t, c.Switch(ctx, "hashicorp-raft"))
	rotate(ctx, t, c, "a second authority", certs.AddAuthority)
	rotate(ctx, t, c, "new certificates", c.Renew)
	presentsNewest(200)
	must.NoError(t, c.Switch(ctx, "etcd-raft"))
	presentsNewest(0)
}
