package configs

import (
	"net"
	"slices"
)

// ConsoleExposure says what anonymous visitors from other machines can do in the console, and which setting stops them.
// It returns "" if httpserver.Gate admits none.
func (c *Config) ConsoleExposure() string {
	console := c.Admin.Console
	if console.Mode == "off" || console.Anonymous == "none" || !c.adminAdmitsAnonymous() {
		return ""
	}
	host, _, _ := net.SplitHostPort(c.Admin.Bind)
	direct := console.Anonymous != "local" && c.adminSharesOpenNetwork()
	proxied := c.Admin.ForwardedIsLocal && (loopback(c.Admin.Bind) || wildcard(host))
	var way, remedy string
	switch {
	case direct && proxied:
		way, remedy = "at "+c.Admin.Bind+" and through a proxy", "admin/console/anonymous: none"
	case direct:
		way, remedy = "at "+c.Admin.Bind, "admin/console/anonymous: local"
	case proxied:
		way, remedy = "through a proxy", "admin/forwarded_is_local: false"
	default:
		return ""
	}
	rights := "read records and delete topics"
	if console.Mode == "read-only" {
		rights = "read records"
	}
	if c.authorizes() {
		way += ", as far as User:ANONYMOUS may"
	}
	return "anonymous visitors from other machines can " + rights + " in the console " + way + "; to close it, set " + remedy
}

// adminAdmitsAnonymous reports whether both the admin listener and a Kafka listener work without credentials.
func (c *Config) adminAdmitsAnonymous() bool {
	return !c.AdminNeedsUser() && !c.Admin.TLS.requiresCertificate() && c.AdmitsAnonymous()
}

// adminSharesOpenNetwork reports whether the admin listener and a Kafka listener without a login may have an address
// beyond loopback in common. A name may resolve to any address.
func (c *Config) adminSharesOpenNetwork() bool {
	ip := func(bind string) (address net.IP, certain bool) {
		host, _, _ := net.SplitHostPort(bind)
		address = net.ParseIP(host)
		return address, address != nil && !address.IsUnspecified()
	}
	admin, adminCertain := ip(c.Admin.Bind)
	return !loopback(c.Admin.Bind) && slices.ContainsFunc(c.Listeners, func(l Listener) bool {
		kafka, certain := ip(l.Bind)
		return l.admitsAnonymous() && !loopback(l.Bind) && (!adminCertain || !certain || admin.Equal(kafka))
	})
}

// warnOfExposure points out what the admin listener opens to strangers.
func (c *Config) warnOfExposure() {
	if text := c.ConsoleExposure(); text != "" {
		c.Warnings = append(c.Warnings, text)
	}
	if c.AdminObeysACLs() && c.adminAdmitsAnonymous() && !loopback(c.Admin.Bind) && !c.adminSharesOpenNetwork() {
		c.Warnings = append(c.Warnings, "any client of admin/bind has the rights of User:ANONYMOUS to read the metadata and change the members, "+
			"even if it cannot reach the listener without a login: set admin/auth: users")
	}
}
