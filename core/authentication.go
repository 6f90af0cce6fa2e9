package core

import (
	"github.com/quorate/quorate/core/acl"
	"github.com/quorate/quorate/core/admin"
	"github.com/quorate/quorate/core/auth"
	"github.com/quorate/quorate/core/metadata"
	"github.com/quorate/quorate/core/server"
)

// buildAuthentication connects the client listeners and the admin listener to the users in the
// metadata image.
func (b *Broker) buildAuthentication() server.Authentication {
	a := b.cfg.Server.Authentication
	a.Authenticator = auth.New(func(user string, m metadata.ScramMechanism) (metadata.ScramCredential, bool) {
		return b.images.Current().ScramCredential(user, m)
	}, b.cfg.Tokens)
	if b.cfg.Admin != nil {
		b.cfg.Admin.SetUsers(admin.Users{
			Authenticator: a.Authenticator, Certificates: a.Certificates, FailureDelay: a.FailureDelay,
			CaughtUp: b.caughtUp.Load, Allowed: b.mayAdminister,
		})
	}
	return a
}

// mayAdminister implements admin.Users.Allowed.
func (b *Broker) mayAdminister(principal, host string, alter bool) bool {
	policy, operation := b.cfg.API.Authorization, acl.Describe
	if alter {
		operation = acl.Alter
	}
	if !b.caughtUp.Load() {
		policy.AllowIfNoACL = false // the ACLs may not have been read yet
	}
	return policy.Decide(b.images.Current().ACLs(), acl.Client{Principal: principal, Host: host}, operation, acl.TheCluster).Allowed
}
