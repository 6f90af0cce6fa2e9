package core

import (
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/ops/delegate"
	"github.com/quorate/quorate/core/ops/history"
)

// buildHistory lets the node report rates and lag for the whole cluster.
func (b *Broker) buildHistory() {
	b.history = history.New(history.Config{
		Dialer: b.delegates, Image: b.images.Current, Replicas: b.replicas, Groups: b.groups, MayDescribe: b.mayDescribe,
	})
}

// mayDescribe applies the ACLs. It allows nothing to a caller without a principal, even if ACLs are off, nor on a node
// that has not caught up with them.
func (b *Broker) mayDescribe(who delegate.Identity, r acl.Resource) bool {
	policy := &b.cfg.API.Authorization
	if who.Principal == "" || policy.Enabled && !b.caughtUp.Load() {
		return false
	}
	return policy.Decide(b.images.Current().ACLs(), acl.Client{Principal: who.Principal, Host: who.Host}, acl.Describe, r).Allowed
}
