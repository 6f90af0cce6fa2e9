package metadata

import (
	"slices"
	"sync/atomic"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/settings"
)

// Policy returns the settings by which requests are authorized.
func (c BrokerConfig) Policy() acl.Policy {
	users, _ := c.Value(settings.SuperUsers)
	return acl.Policy{Enabled: c.Bool(settings.Authorizer), SuperUsers: settings.SplitUsers(users), AllowIfNoACL: c.Bool(settings.AllowIfNoACL)}
}

// Policies provides one broker's policy to every request without reading the settings again. It is safe for concurrent use.
type Policies struct {
	Broker int32
	Static Static

	last atomic.Pointer[policyAt]
}

type policyAt struct {
	img    *Image
	policy *acl.Policy
}

// In returns the policy in an image, which must not be changed. Successive images with the same policy yield the same pointer.
func (p *Policies) In(img *Image) *acl.Policy {
	last := p.last.Load()
	if last != nil && last.img == img {
		return last.policy
	}
	policy := new(img.BrokerConfig(p.Broker, p.Static).Policy())
	if last != nil && samePolicy(last.policy, policy) {
		policy = last.policy
	}
	p.last.Store(&policyAt{img, policy})
	return policy
}

func samePolicy(a, b *acl.Policy) bool {
	return a.Enabled == b.Enabled && a.AllowIfNoACL == b.AllowIfNoACL && slices.Equal(a.SuperUsers, b.SuperUsers)
}
