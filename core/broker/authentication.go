package broker

import (
	"time"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/auth"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/kafka/server"
	"github.com/quorate/quorate/core/ops/httpserver"
)

// buildAuthentication connects the client listeners to the users in the metadata image.
func (b *Broker) buildAuthentication() server.Authentication {
	a := b.cfg.Server.Authentication
	b.logins = auth.New(b.credential, b.cfg.Tokens.Expecting(b.claims))
	a.Authenticator = b.logins
	a.Certificates, a.MaxSession = b.mappingRules(), b.duration("connections.max.reauth.ms", time.Millisecond)
	return a
}

// endDeletedLogins closes the connections of deleted users, on the Kafka listeners and on the admin listener.
func (b *Broker) endDeletedLogins(old, img *metadata.Image) {
	for _, name := range img.DeletedCredentials(old) {
		if n := b.logins.Revoke(name); n > 0 {
			b.log.Info("closed the connections of a deleted user", "user", name.User, "mechanism", name.Mechanism.String(), "connections", n)
		}
	}
}

// credential implements auth.Credentials.
func (b *Broker) credential(user string, m metadata.ScramMechanism) (metadata.ScramCredential, bool) {
	return b.images.Current().ScramCredential(user, m)
}

// shareUsers gives the admin listener, if there is one, the users and limits of the client listeners.
func (b *Broker) shareUsers(a server.Authentication) {
	if b.cfg.Admin != nil {
		b.cfg.Admin.SetUsers(httpserver.Users{
			Authenticator: a.Authenticator, Certificates: a.Certificates, FailureDelay: a.FailureDelay,
			CaughtUp: b.caughtUp.Load, Allowed: b.mayAdminister, Logins: b.clients,
			EnforcesACLs: func() bool { return b.policy().Enabled },
		})
	}
}

// kafkaListeners describes the client listeners, which must be bound.
func (b *Broker) kafkaListeners() []httpserver.KafkaListener {
	var listeners []httpserver.KafkaListener
	for _, l := range b.cfg.Listeners {
		listeners = append(listeners, httpserver.KafkaListener{Addr: b.clients.Addr(l.Name), TLS: l.TLS, SASL: l.SASL})
	}
	return listeners
}

// mayAdminister implements httpserver.Users.Allowed.
func (b *Broker) mayAdminister(principal, host string, alter bool) bool {
	return mayAdminister(*b.policy(), b.caughtUp.Load(), b.images.Current().ACLs(), acl.Client{Principal: principal, Host: host}, alter)
}

// mayAdminister distrusts the ACLs of a node that has not caught up. They may be missing, or come
// from a snapshot that predates a revocation; that is good enough only for monitoring.
func mayAdminister(policy acl.Policy, caughtUp bool, rules *acl.Set, client acl.Client, alter bool) bool {
	policy.AllowIfNoACL = policy.AllowIfNoACL && caughtUp
	if !alter {
		return policy.Decide(rules, client, acl.Describe, acl.TheCluster).Allowed
	}
	d := policy.Decide(rules, client, acl.Alter, acl.TheCluster)
	return d.Allowed && (caughtUp || d.Reason != acl.Rule)
}
