package auth

import (
	"crypto/sha256"
	"encoding/hex"

	"github.com/quorate/quorate/core/cluster/metadata"
)

// Stamp identifies the passwords that a user had at one time, without revealing them.
type Stamp struct {
	User   string `json:"user"`
	Digest string `json:"digest"`
}

// Stamp returns a value that changes when the user is deleted or gets a new password.
func (c Credentials) Stamp(user string) Stamp {
	var keys []byte
	for _, m := range []metadata.ScramMechanism{metadata.ScramSHA256, metadata.ScramSHA512} {
		credential, _ := c(user, m) // a missing one has no key
		keys = append(keys, credential.StoredKey...)
	}
	digest := sha256.Sum256(keys)
	return Stamp{User: user, Digest: hex.EncodeToString(digest[:])}
}

// IsCurrent reports whether the user still has the passwords of a stamp.
func (a *Authenticator) IsCurrent(s Stamp) bool { return a.credentials.Stamp(s.User) == s }
