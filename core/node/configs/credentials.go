package configs

import (
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/quorate/quorate/core/cluster/auth"
	"github.com/quorate/quorate/core/cluster/auth/pemfile"
)

// warnOfCredentials points out files that a node starts with, although logins or handshakes will
// fail. Files that prevent a start are reported when they are loaded.
func (l *loader) warnOfCredentials(c *Config) {
	warn := func(format string, args ...any) {
		if text := fmt.Sprintf(format, args...); !slices.Contains(c.Warnings, text) { // listeners share files
			c.Warnings = append(c.Warnings, text)
		}
	}
	all := []ListenerTLS{c.Admin.TLS}
	for _, x := range c.Listeners {
		all = append(all, x.TLS)
	}
	for _, t := range []PeerTLS{c.Cluster.TLS, c.Consensus.Peer.TLS} {
		all = append(all, ListenerTLS{CA: t.CA, Cert: t.Cert, Key: t.Key})
	}
	for _, t := range slices.DeleteFunc(all, func(t ListenerTLS) bool { return !t.Enabled() }) {
		for _, path := range []string{t.CA, t.Cert} {
			if f, err := pemfile.Read(path); err == nil && f.Unreadable() > 0 {
				warn("%s: %d of its certificates are damaged and cannot be used: copy the file again", path, f.Unreadable())
			}
		}
		if pair, err := pemfile.ReadPair(t.Cert, t.Key); err == nil && time.Now().After(pair.Leaf.NotAfter) {
			warn("the certificate %s expired on %s, so clients will refuse it: renew it", t.Cert, pair.Leaf.NotAfter.Format(time.RFC3339))
		}
	}
	// The file may be deleted once the user exists, and a pipe can be read only once.
	if info, err := os.Stat(c.FirstUser.PasswordFile); err == nil && info.Mode().IsRegular() {
		if _, err := auth.ReadSecretFile(c.FirstUser.PasswordFile); err != nil {
			warn("first_user/password_file cannot be used: %v", err)
		}
	}
}
