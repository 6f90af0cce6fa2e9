package auth

import (
	"crypto/sha256"
	"encoding/hex"

	"github.com/quorate/quorate/core/cluster/metadata"
)

// Fingerprint identifies the passwords that a user had at one time, without revealing them.
type Fingerprint struct {
	User   string `json:"user"`
	Digest string `json:"digest"`
}

// Fingerprint returns a value that changes when the user is deleted or gets a new password.
func (c Credentials) Fingerprint(user string) Fingerprint {
	var keys []byte
	for _, m := range []metadata.ScramMechanism{metadata.ScramSHA256, metadata.ScramSHA512} {
		credential, _ := c(user, m) // a missing one has no key
		keys = append(keys, credential.StoredKey...)
	}
	digest := sha256.Sum256(keys)
	return Fingerprint{User: user, Digest: hex.EncodeToString(digest[:])}
}

// Recognize returns the identity of a user whose password another broker has checked. ok reports whether the user has
// the passwords that f identifies here too.
func (a *Authenticator) Recognize(f Fingerprint) (id Identity, ok bool) {
	m, credential, known := a.strongest(f.User)
	return identityOf(f.User, m, credential), known && a.credentials.Fingerprint(f.User) == f
}
