package configs

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/quorate/quorate/core/cluster/settings"
)

const (
	authorizerKey = "kafka/" + settings.Authorizer
	anonymousUser = "User:ANONYMOUS"

	openPeerPorts = "any client of the ports between nodes would bypass logins and ACLs; set cluster/tls (see quorate init), or allow it with cluster/insecure_peers: true"
)

// NeedsPeerTLS reports whether ports between nodes without TLS would be a way around the node's logins or ACLs, which the
// operator has not accepted.
func (c *Config) NeedsPeerTLS() bool {
	restricted := c.HasLogins() || c.authorizes()
	return restricted && !c.Cluster.InsecurePeers
}

func (c *Config) anonymousIsSuper() bool { return slices.Contains(c.Kafka.SuperUsers(), anonymousUser) }

// checkBypasses refuses the ways around a file's own logins, unless the file accepts them by name.
func (l *loader) checkBypasses(c *Config) {
	l.checkAuthorizer(c)
	l.checkOpenListeners(c)
	l.checkPeerPorts(c)
	l.checkTokenClaims(c)
	l.checkAuthorities(c)
	c.warnOfExposure()
	c.warnOfUnusableAdmin()
}

func (l *loader) checkAuthorizer(c *Config) {
	_, decided := c.Kafka[settings.Authorizer]
	hasLogins := c.HasLogins() || c.AdminNeedsUser() || c.Admin.TLS.requiresCertificate()
	switch {
	case hasLogins && !decided:
		l.wrong(authorizerKey, "is needed with logins, because without ACLs every user may read everything and change all passwords; "+
			"set it to true and name the administrators, as in kafka/super.users: %q, or allow that with false", "User:"+cmp.Or(c.FirstUser.Name, "admin"))
	case !c.authorizes() && len(c.Kafka.SuperUsers()) > 0:
		c.Warnings = append(c.Warnings, "kafka/super.users has no effect, and every client may do everything: set kafka/authorizer.enable: true")
	}
}

// checkOpenListeners refuses a listener that needs neither the logins of the others nor an ACL. checkListener does that beyond loopback.
func (l *loader) checkOpenListeners(c *Config) {
	if _, decided := c.Kafka[settings.Authorizer]; !decided || c.authorizes() || !c.HasLogins() {
		return
	}
	for i, x := range c.Listeners {
		key := "listeners/" + strconv.Itoa(i)
		if x.admitsAnonymous() && loopback(x.Bind) && !x.AllowPlaintext && !l.tainted(key) {
			l.wrong(key, "needs no login, so any local program would bypass those of the other listeners; "+
				"set its sasl, or kafka/authorizer.enable: true, or allow it with %s/allow_plaintext: true", key)
		}
	}
}

// checkPeerPorts adds loopback to checkPlaintextPeers. It covers the backends' ports too, which inherit cluster/tls. A single
// node closes these ports instead.
func (l *loader) checkPeerPorts(c *Config) {
	if c.Single() || c.Cluster.TLS.Enabled() || l.tainted("cluster/tls") || !loopback(c.Cluster.Bind) {
		return
	}
	// Such a file lets every local program do everything by name.
	isOpenAnyway := c.authorizes() && c.anonymousIsSuper() && c.AdmitsAnonymous()
	if c.NeedsPeerTLS() && !isOpenAnyway {
		l.wrong("cluster/bind", openPeerPorts)
	}
}

// checkTokenClaims applies whenever there are keys, because the admin listener then takes tokens too.
func (l *loader) checkTokenClaims(c *Config) {
	if c.Kafka[keysURL] == "" {
		return
	}
	values := c.Kafka.Values()
	if c.Kafka[settings.TokenIssuer] == "" && !values.Bool(settings.AnyIssuer) {
		l.wrong("kafka/"+settings.TokenIssuer, "is needed, because the same keys may sign the tokens of other issuers; "+
			"set it to the iss claim of your tokens, or allow any with kafka/%s: true", settings.AnyIssuer)
	}
	if len(settings.Split(c.Kafka[settings.TokenAudience])) == 0 && !values.Bool(settings.NoAudience) {
		l.wrong("kafka/"+settings.TokenAudience, "is needed, because tokens for other services would be accepted; "+
			"set it to the aud claim of your tokens, or allow tokens without one with kafka/%s: true", settings.NoAudience)
	}
}

func (c *Config) warnOfUnusableAdmin() {
	if c.AdminObeysACLs() && !c.AdminNeedsUser() && !c.AdmitsAnonymous() && !c.Admin.TLS.verifiesClients() {
		c.Warnings = append(c.Warnings, "clients log in with certificates, but admin/bind asks for none, so it serves them only probes and metrics: set admin/tls with client_auth: request")
	}
}
