package configs

import (
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/auth"
	"github.com/quorate/quorate/core/cluster/settings"
)

const keysURL = "sasl.oauthbearer.jwks.endpoint.url"

// AdminNeedsUser reports whether the admin listener is restricted to the cluster's users.
func (c *Config) AdminNeedsUser() bool {
	return c.Admin.Auth == "users" || c.Admin.Auth == "auto" && c.hasSASL()
}

// AdminObeysACLs reports whether ACLs restrict the admin listener, except perhaps for its metrics.
func (c *Config) AdminObeysACLs() bool {
	return c.Admin.Auth != "none" && c.Kafka.Values().Bool("authorizer.enable")
}

// AdmitsAnonymous reports whether a Kafka client can connect without logging in.
func (c *Config) AdmitsAnonymous() bool {
	return slices.ContainsFunc(c.Listeners, Listener.admitsAnonymous)
}

// HasLogins reports whether any Kafka listener requires a login.
func (c *Config) HasLogins() bool {
	return slices.ContainsFunc(c.Listeners, func(l Listener) bool { return !l.admitsAnonymous() })
}

func (l Listener) admitsAnonymous() bool { return len(l.SASL) == 0 && !l.TLS.requiresCertificate() }

// SuperUsers returns the principals in super.users. Semicolons separate them, because the
// subject of a certificate contains commas.
func (k Kafka) SuperUsers() []string { return settings.SplitUsers(k[settings.SuperUsers]) }

func (c *Config) hasSASL() bool {
	return slices.ContainsFunc(c.Listeners, func(l Listener) bool { return len(l.SASL) > 0 })
}

func (t ListenerTLS) requiresCertificate() bool { return t.Enabled() && t.ClientAuth == "require" }

// resolveSASL spells mechanisms as the protocol does. checkSASL reports unknown ones.
func (c *Config) resolveSASL() {
	for _, l := range c.Listeners {
		for i, text := range l.SASL {
			if name, err := auth.ParseMechanism(text); err == nil {
				l.SASL[i] = name
			}
		}
	}
}

func (l *loader) checkSASL(c *Config) {
	for i, x := range c.Listeners {
		key := "listeners/" + strconv.Itoa(i)
		for _, text := range x.SASL {
			switch name, err := auth.ParseMechanism(text); {
			case err != nil:
				l.wrong(key+"/sasl", "%v", err)
			case name == auth.Plain && !x.TLS.Enabled() && !l.tainted(key+"/tls"):
				l.wrong(key+"/sasl", "PLAIN sends the password itself; set %s/tls, or use SCRAM-SHA-512", key)
			case name == auth.OAuthBearer && c.Kafka[keysURL] == "":
				l.wrong(key+"/sasl", "OAUTHBEARER needs the keys that sign tokens; set kafka/%s", keysURL)
			}
		}
	}
}

func (l *loader) checkFirstUser(c *Config) {
	if (c.FirstUser.Name == "") != (c.FirstUser.PasswordFile == "") {
		l.wrong("first_user", "needs both name and password_file")
	}
	l.checkProperty("first_user/name", c.FirstUser.Name)
}

func (l *loader) checkAuthSettings(c *Config) {
	if url := c.Kafka[keysURL]; url != "" {
		warnings, err := auth.CheckKeysURL(url)
		if err != nil {
			l.wrong("kafka/"+keysURL, "%v", err)
		}
		c.Warnings = append(c.Warnings, warnings...)
	}
	if _, err := auth.ParseRules(c.Kafka["ssl.principal.mapping.rules"]); err != nil {
		l.wrong("kafka/ssl.principal.mapping.rules", "%v", err)
	}
	for _, p := range c.Kafka.SuperUsers() {
		if err := acl.CheckPrincipal(p); err != nil {
			l.unwise(c, "kafka/super.users", "%v", err)
		} else if strings.Contains(strings.ReplaceAll(p, " ", ""), ",User:") {
			l.unwise(c, "kafka/super.users", "%q would be one user; separate users with semicolons", p)
		}
	}
}

// warnOfBypasses points out ways to bypass the configured users and ACLs.
func (l *loader) warnOfBypasses(c *Config) {
	warn := func(text string) { c.Warnings = append(c.Warnings, text) }
	c.warnOfExposure()
	authorizes := c.Kafka.Values().Bool("authorizer.enable")
	if !authorizes && len(c.Kafka.SuperUsers()) > 0 {
		warn("kafka/super.users has no effect, and every client may do everything: set kafka/authorizer.enable: true")
	}
	if !authorizes && !c.hasSASL() {
		return
	}
	takesCertificates := c.Admin.TLS.Enabled() && c.Admin.TLS.ClientAuth != "none"
	if c.AdminObeysACLs() && !c.AdminNeedsUser() && !c.AdmitsAnonymous() && !takesCertificates {
		warn("clients log in with certificates, but admin/bind asks for none, so it serves them only probes and metrics: set admin/tls with client_auth: request")
	}
	if !c.AdminNeedsUser() && !c.AdminObeysACLs() && !loopback(c.Admin.Bind) {
		warn("any client of admin/bind can read the metadata and change the members: set admin/auth: users")
	}
	if !c.Cluster.TLS.Enabled() && !loopback(c.Cluster.Bind) {
		warn("any client of cluster/bind counts as a broker and may do everything: set cluster/tls")
	}
	for _, peers := range []PeerTLS{c.Cluster.TLS, c.Consensus.Peer.TLS} {
		shared := func(x Listener) bool { return x.TLS.ClientAuth != "none" && x.TLS.CA == peers.CA }
		if peers.Enabled() && len(peers.AllowedSANs) == 0 && slices.ContainsFunc(c.Listeners, shared) {
			warn("clients and nodes share the authority " + peers.CA + ", so a client can pose as a node: give the nodes an authority of their own")
			return
		}
	}
}
