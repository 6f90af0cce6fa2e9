package metadata

import (
	"crypto/hmac"
	"crypto/sha256"
	"crypto/sha512"
	"fmt"
	"hash"
	"maps"
	"reflect"
	"slices"
)

// ScramMechanism is a variant of SCRAM, numbered as in Kafka's protocol.
type ScramMechanism int8

// The mechanisms.
const (
	ScramSHA256 ScramMechanism = 1
	ScramSHA512 ScramMechanism = 2
)

// ScramMechanisms lists every mechanism.
var ScramMechanisms = [...]ScramMechanism{ScramSHA256, ScramSHA512}

// Known reports whether m is one of ScramMechanisms.
func (m ScramMechanism) Known() bool { return m == ScramSHA256 || m == ScramSHA512 }

// String returns the mechanism's SASL name.
func (m ScramMechanism) String() string {
	switch m {
	case ScramSHA256:
		return "SCRAM-SHA-256"
	case ScramSHA512:
		return "SCRAM-SHA-512"
	}
	return fmt.Sprintf("SCRAM mechanism %d", int8(m))
}

// Hash returns the hash function of a known mechanism.
func (m ScramMechanism) Hash() func() hash.Hash {
	if m == ScramSHA512 {
		return sha512.New
	}
	return sha256.New
}

// ScramCredential is what a server stores to verify a password (RFC 5802, section 3). It is not
// enough to log in, but it lets its reader guess passwords offline.
type ScramCredential struct {
	Salt, StoredKey, ServerKey []byte
	Iterations                 int32
}

// NewScramCredential derives the keys from a salted password, which must not be stored.
func NewScramCredential(m ScramMechanism, salt, saltedPassword []byte, iterations int32) ScramCredential {
	key := func(label string) []byte {
		mac := hmac.New(m.Hash(), saltedPassword)
		mac.Write([]byte(label))
		return mac.Sum(nil)
	}
	stored := m.Hash()()
	stored.Write(key("Client Key"))
	return ScramCredential{Salt: slices.Clone(salt), StoredKey: stored.Sum(nil), ServerKey: key("Server Key"), Iterations: iterations}
}

// String identifies the credential without revealing its salt or keys.
func (c ScramCredential) String() string {
	sum := sha256.Sum256(slices.Concat(c.Salt, c.StoredKey, c.ServerKey))
	return fmt.Sprintf("%x (%d iterations)", sum[:4], c.Iterations)
}

// scramUser holds a user's credentials, indexed by mechanism.
type scramUser [ScramSHA512 + 1]storedCredential

// storedCredential is zero if the user has no credential for the mechanism.
type storedCredential struct {
	current *ScramCredential
	// life stays the same pointer when the password changes, so that DeletedCredentials can tell that from a deletion
	// and a creation between two images. No snapshot has it.
	life *byte
}

// CredentialName names one of a user's credentials.
type CredentialName struct {
	User      string
	Mechanism ScramMechanism
}

// DeletedCredentials returns the credentials that have been deleted after since, even if they exist again. If a snapshot
// was installed between the two images, every password that has changed counts as deleted.
//
// It visits the users only if any has changed.
func (i *Image) DeletedCredentials(since *Image) (deleted []CredentialName) {
	if reflect.ValueOf(i.users).UnsafePointer() == reflect.ValueOf(since.users).UnsafePointer() {
		return nil
	}
	for user, credentials := range since.users {
		for m, was := range credentials {
			is := i.users[user][m]
			if was.current != nil && was.life != is.life && !was.sameKey(is) {
				deleted = append(deleted, CredentialName{user, ScramMechanism(m)})
			}
		}
	}
	return deleted
}

// sameKey reports whether both exist, and have the same password and salt.
func (c storedCredential) sameKey(other storedCredential) bool {
	return c.current != nil && other.current != nil && slices.Equal(c.current.StoredKey, other.current.StoredKey)
}

// ScramCredential returns a user's credential. The caller must not change its slices.
func (i *Image) ScramCredential(user string, m ScramMechanism) (ScramCredential, bool) {
	if !m.Known() || i.users[user][m].current == nil {
		return ScramCredential{}, false
	}
	return *i.users[user][m].current, true
}

// ScramUsers returns the users that have a credential, sorted.
func (i *Image) ScramUsers() []string { return slices.Sorted(maps.Keys(i.users)) }

// ScramCredential is Image.ScramCredential.
func (d *Delta) ScramCredential(user string, m ScramMechanism) (ScramCredential, bool) {
	return d.next.ScramCredential(user, m)
}

// ScramUserCount returns the number of users that have a credential.
func (d *Delta) ScramUserCount() int { return len(d.next.users) }

// TakesFirstUser is Image.TakesFirstUser.
func (d *Delta) TakesFirstUser() bool { return d.next.TakesFirstUser() }
