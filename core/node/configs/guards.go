package configs

import (
	"slices"

	"github.com/quorate/quorate/core/cluster/settings"
)

// FoundedFileVariable is set by the Helm chart. A founding then needs every founder, and none happens while the file that
// it names exists, unless that holds a future time. Unlike a variable, a file can change without restarting the pods.
const FoundedFileVariable = "QUORATE_FOUNDED_FILE"

// FoundedFile reads FoundedFileVariable from an environment in the form of os.Environ.
func FoundedFile(env []string) string { return lookup(env, FoundedFileVariable) }

// The guards are the kinds of security that a node does not lose by accident. Their names are stored.
const (
	GuardTLS    = "tls"    // TLS between nodes
	GuardAuth   = "auth"   // a listener with logins
	GuardACLs   = "acls"   // authorizer.enable
	GuardClosed = "closed" // there are logins, and a client without one gets nothing unless an ACL allows it
)

// Guards returns the kinds of security that are on.
func (c *Config) Guards() (on []string) {
	if c.Cluster.TLS.Enabled() {
		on = append(on, GuardTLS)
	}
	if c.HasLogins() {
		on = append(on, GuardAuth)
	}
	if c.authorizes() {
		on = append(on, GuardACLs)
	}
	if c.HasLogins() && !c.servesStrangers() {
		on = append(on, GuardClosed)
	}
	return on
}

// servesStrangers reports whether a client needs neither a login nor an ACL.
func (c *Config) servesStrangers() bool {
	needsNoACL := !c.authorizes() || c.anonymousIsSuper() || c.Kafka.Values().Bool(settings.AllowIfNoACL)
	return c.AdmitsAnonymous() && needsNoACL
}

// Lacks returns those of the guards that are off. A node with peers never lacks ACLs, because its file alone cannot turn them off.
func (c *Config) Lacks(guards []string) []string {
	on := c.Guards()
	if !c.Single() {
		on = append(on, GuardACLs)
	}
	return slices.DeleteFunc(slices.Clone(guards), func(g string) bool { return slices.Contains(on, g) })
}
