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

// IsCurrent reports whether the user still has the passwords that f identifies.
func (a *Authenticator) IsCurrent(f Fingerprint) bool {
	return a.credentials.Fingerprint(f.User) == f
}
