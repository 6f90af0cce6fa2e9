package source

import (
	"context"
	"encoding/binary"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// Kafka's brokers match subnets (KIP-1276) if they support this metadata.version, which is 4.4-IV1. The version in use
// decides only whether new such ACLs are accepted.
const (
	kafkaFeature           = "metadata.version"
	kafkaSubnetLevel int16 = 32
)

// quorateSubnetLevel is the feature level that a source running Quorate must support to match subnets. A source is
// another cluster, and may run any release. Earlier ones store such an ACL, and never apply it.
const quorateSubnetLevel int16 = 7

// hostMatching is how a source compares an ACL's host with a client. The zero value is Kafka before 4.4, which stores any
// text, and compares it with the address as Java prints it.
type hostMatching struct{ subnets, anySpelling bool }

// ignores reports whether a host matches no client at the source, although it would here.
func (m hostMatching) ignores(b acl.Binding) bool {
	switch {
	case acl.CheckHost(b.Host) != nil, b.Host == acl.Wildcard:
		return false
	case b.NamesSubnet():
		return !m.subnets || b.Host != strings.TrimSpace(b.Host)
	}
	return !m.anySpelling && !isJavaAddress(b.Host)
}

// isJavaAddress reports whether InetAddress.getHostAddress can return host.
func isJavaAddress(host string) bool {
	addr, err := netip.ParseAddr(host)
	if err != nil || !addr.Is6() || addr.Is4In6() {
		return err == nil && addr.Is4()
	}
	var groups []string
	for group := range slices.Chunk(addr.AsSlice(), 2) {
		groups = append(groups, fmt.Sprintf("%x", binary.BigEndian.Uint16(group)))
	}
	unscoped, _, _ := strings.Cut(host, "%")
	return unscoped == strings.Join(groups, ":")
}

// divideByHost separates the ACLs that the source ignores, and gives the others their canonical hosts.
func (c *Client) divideByHost(ctx context.Context, all []acl.Binding) (active, inert []acl.Binding, err error) {
	var m hostMatching
	if slices.ContainsFunc(all, m.ignores) {
		if m, err = c.hostMatching(ctx); err != nil {
			return nil, nil, err
		}
	}
	for _, b := range all {
		if m.ignores(b) {
			inert = append(inert, b)
		} else {
			b.Host = acl.CanonicalHost(b.Host)
			active = append(active, b)
		}
	}
	return active, inert, nil
}

func (c *Client) hostMatching(ctx context.Context) (m hostMatching, _ error) {
	resp, err := c.versions(ctx)
	if err != nil {
		return m, err
	}
	for _, f := range resp.SupportedFeatures {
		switch f.Name {
		case kafkaFeature:
			m.subnets = f.MaxVersion >= kafkaSubnetLevel
		case metadata.FeatureName:
			return hostMatching{subnets: f.MaxVersion >= quorateSubnetLevel, anySpelling: true}, nil
		}
	}
	return m, nil
}
