package etcdraft

import (
	"errors"
	"fmt"
	"testing"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensustest/testcert"
)

// TestCertificatesAreReplacedUnderLoad moves a cluster to another CA.
func TestCertificatesAreReplacedUnderLoad(t *testing.T) {
	t.Parallel()
	ca := testcert.Subject{CommonName: "ca"}
	before, after := testcert.NewAuthority(ca), testcert.NewAuthority(ca)
	issue := func(by *testcert.Authority, replica uint64, trust ...*testcert.Authority) *consensus.PeerTLS {
		settings := by.Issue(testcert.Loopback(fmt.Sprintf("replica-%d.test", replica), "brokers")).PeerTLS()
		settings.AllowedSANs, settings.CA = []string{"brokers"}, testcert.Bundle(trust...)
		return settings
	}
	c := newBoundCluster(t, 3, func(replica uint64) *consensus.PeerTLS { return issue(before, replica, before) })
	c.openAll()
	load := startLoad(c)
	reload := func(settings func(replica uint64) *consensus.PeerTLS) {
		for i, b := range c.backends {
			if err := b.ReloadPeerTLS(*settings(uint64(i + 1))); err != nil {
				t.Fatal(err)
			}
		}
		c.tls = settings
	}
	reload(func(replica uint64) *consensus.PeerTLS { return issue(before, replica, before, after) })
	reload(func(replica uint64) *consensus.PeerTLS { return issue(after, replica, before, after) })
	reload(func(replica uint64) *consensus.PeerTLS { return issue(after, replica, after) })
	for i := range 3 {
		c.restart(i)
		load.refresh()
		c.awaitCaughtUp(i)
	}
	load.check(0)
	if err := c.backends[0].ReloadPeerTLS(consensus.PeerTLS{}); !errors.Is(err, consensus.ErrInvalidArgument) {
		t.Errorf("reload empty settings: got %v, want ErrInvalidArgument", err)
	}
}
