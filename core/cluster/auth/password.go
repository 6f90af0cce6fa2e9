package auth

import (
	"context"
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/rand"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
)

// Iterations is the PBKDF2 work factor of new credentials, and Kafka's default. Clients pay
// it for every connection.
const Iterations = 4096

const saltBytes = 24

// CheckPassword checks a password against the user's SCRAM-SHA-512 credential or, if there is
// none, the SCRAM-SHA-256 one.
func (a *Authenticator) CheckPassword(ctx context.Context, user, password string) (Identity, error) {
	done, err := a.hashing.enter(ctx, Attempt{user, password})
	if err != nil {
		return Identity{}, fmt.Errorf("wait for other password checks: %w", err)
	}
	defer done()
	m, want, known := a.strongest(user)
	salted, err := saltPassword(m, password, want.Salt, want.Iterations)
	switch {
	case err != nil:
		return Identity{}, err
	case !known:
		return Identity{}, errUnknownUser
	case !hmac.Equal(metadata.NewScramCredential(m, want.Salt, salted, want.Iterations).StoredKey, want.StoredKey):
		return Identity{}, wrongPassword(user)
	}
	return identityOf(user, m, want), nil
}

// strongest returns the credential against which a password is checked, or a decoy.
func (a *Authenticator) strongest(user string) (_ metadata.ScramMechanism, _ metadata.ScramCredential, known bool) {
	strong, known := a.credential(user, metadata.ScramSHA512)
	if weaker, ok := a.credentials(user, metadata.ScramSHA256); ok && !known {
		return metadata.ScramSHA256, weaker, true
	}
	return metadata.ScramSHA512, strong, known
}

// Attempt is a name and a password that have not been checked.
type Attempt struct{ User, Password string }

// maxColons bounds the colons in a name that Readings considers.
const maxColons = 16

// Readings returns what HTTP's "user:password" can mean, since both parts may contain colons: an attempt for each
// existing user whose name fits or, if there is none, the one that ends the name at the first colon.
func (a *Authenticator) Readings(joined string) (all []Attempt) {
	parts := strings.SplitN(joined, ":", maxColons+2)
	for i := 1; i < len(parts); i++ {
		user := strings.Join(parts[:i], ":")
		_, strong := a.credentials(user, metadata.ScramSHA512)
		if _, weak := a.credentials(user, metadata.ScramSHA256); strong || weak {
			all = append(all, Attempt{user, joined[len(user)+1:]})
		}
	}
	if len(all) == 0 {
		return []Attempt{{parts[0], strings.Join(parts[1:], ":")}}
	}
	return all
}

// plain checks a PLAIN message (RFC 4616).
func (a *Authenticator) plain(ctx context.Context, message string) (Identity, error) {
	parts := strings.SplitN(message, "\x00", 4)
	if len(parts) != 3 || parts[1] == "" || parts[2] == "" {
		return Identity{}, errMalformed
	}
	if parts[0] != "" && parts[0] != parts[1] {
		return Identity{}, errImpersonation
	}
	return a.CheckPassword(ctx, parts[1], parts[2])
}

func saltPassword(m metadata.ScramMechanism, password string, salt []byte, iterations int32) ([]byte, error) {
	return pbkdf2.Key(m.Hash(), password, salt, int(iterations), m.Hash()().Size())
}

// PasswordRequest returns the request that sets a user's password for both SCRAM mechanisms.
func PasswordRequest(user, password string) (*kmsg.AlterUserSCRAMCredentialsRequest, error) {
	req := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	for _, m := range []metadata.ScramMechanism{metadata.ScramSHA256, metadata.ScramSHA512} {
		salt := make([]byte, saltBytes)
		rand.Read(salt)
		salted, err := saltPassword(m, password, salt, Iterations)
		if err != nil {
			return nil, fmt.Errorf("hash the password: %w", err)
		}
		req.Upsertions = append(req.Upsertions, kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
			Name: user, Mechanism: int8(m), Iterations: Iterations, Salt: salt, SaltedPassword: salted,
		})
	}
	return req, nil
}
