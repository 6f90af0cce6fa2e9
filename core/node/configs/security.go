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

// AdminObeysACLs reports whether the admin listener, except perhaps for its metrics, grants a client only what the Kafka
// listeners would.
func (c *Config) AdminObeysACLs() bool {
	return c.Admin.Auth != "none" && (c.authorizes() || !c.AdmitsAnonymous())
}

func (c *Config) authorizes() bool { return c.Kafka.Values().Bool(settings.Authorizer) }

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

func (t ListenerTLS) verifiesClients() bool {
	return t.requiresCertificate() || t.Enabled() && t.ClientAuth == "request"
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
