package auth

import (
	"context"
	"crypto/hmac"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/core/cluster/metadata"
)

// scramExchange is RFC 5802 in Kafka's dialect, which SCRAM libraries do not speak: names and
// passwords are not normalized, and the final nonce may have a prefix.
type scramExchange struct {
	auth      *Authenticator
	mechanism metadata.ScramMechanism
	nonce     string // the server's part; after the first step, both parts

	user       string
	transcript string // the messages of the first step
}

// Step implements Exchange.
func (x *scramExchange) Step(_ context.Context, message []byte) ([]byte, *Identity, error) {
	if x.transcript == "" {
		reply, err := x.challenge(string(message))
		return []byte(reply), nil, err
	}
	// Reload the credential: a client must not evade a password change by pausing between the steps.
	credential, known := x.auth.credential(x.user, x.mechanism)
	reply, err := x.verify(string(message), credential, known)
	if err != nil {
		return nil, nil, err
	}
	return []byte(reply), new(identityOf(x.user, x.mechanism, credential)), nil
}

// challenge answers "n,,n=USER,r=NONCE".
func (x *scramExchange) challenge(message string) (string, error) {
	authorizationID, bare, err := cutHeader(message)
	if err != nil {
		return "", err
	}
	name, nonce, ok := attributes(bare, "n=", "r=")
	x.user = nameEscapes.Replace(name)
	switch {
	case !ok:
		return "", errMalformed
	case authorizationID != "" && authorizationID != x.user:
		return "", errImpersonation
	case slices.Contains(strings.Split(bare, ","), "tokenauth=true"):
		return "", errors.New("delegation tokens are not supported")
	}
	credential, _ := x.auth.credential(x.user, x.mechanism) // an unknown user fails in verify
	x.nonce = nonce + x.nonce
	reply := fmt.Sprintf("r=%s,s=%s,i=%d", x.nonce, base64.StdEncoding.EncodeToString(credential.Salt), credential.Iterations)
	x.transcript = bare + "," + reply
	return reply, nil
}

// verify answers "c=HEADER,r=NONCE,p=PROOF". The header is not compared with that of the first
// message: without channel binding it protects nothing, and franz-go sends a constant.
func (x *scramExchange) verify(message string, credential metadata.ScramCredential, known bool) (string, error) {
	signed, encoded, _ := strings.Cut(message, ",p=")
	_, nonce, ok := attributes(signed, "c=", "r=")
	proof, err := base64.StdEncoding.DecodeString(encoded)
	digest := x.mechanism.Hash()()
	if !ok || err != nil || len(proof) != digest.Size() {
		return "", errMalformed
	}
	// Older versions of librdkafka send their own part of the nonce twice.
	if !strings.HasSuffix(nonce, x.nonce) {
		return "", errors.New("the SCRAM proof belongs to another exchange")
	}
	transcript := x.transcript + "," + signed
	clientKey := sign(x.mechanism, credential.StoredKey, transcript)
	subtle.XORBytes(clientKey, clientKey, proof)
	digest.Write(clientKey)
	switch {
	case !known:
		return "", errUnknownUser
	case !hmac.Equal(digest.Sum(nil), credential.StoredKey):
		return "", wrongPassword(x.user)
	}
	return "v=" + base64.StdEncoding.EncodeToString(sign(x.mechanism, credential.ServerKey, transcript)), nil
}

// attributes returns the values of a message's first two attributes, which must have the
// given prefixes. Extensions may follow them.
func attributes(message, firstPrefix, secondPrefix string) (first, second string, ok bool) {
	first, rest, _ := strings.Cut(message, ",")
	second, _, _ = strings.Cut(rest, ",")
	first, hasFirst := strings.CutPrefix(first, firstPrefix)
	second, hasSecond := strings.CutPrefix(second, secondPrefix)
	return first, second, hasFirst && hasSecond && first != "" && second != ""
}

func sign(m metadata.ScramMechanism, key []byte, text string) []byte {
	mac := hmac.New(m.Hash(), key)
	mac.Write([]byte(text))
	return mac.Sum(nil)
}

// credential returns a user's credential. An unknown user gets a decoy, so that the attempt
// takes the same steps as one with a wrong password.
func (a *Authenticator) credential(user string, m metadata.ScramMechanism) (c metadata.ScramCredential, known bool) {
	if c, ok := a.credentials(user, m); ok {
		return c, true
	}
	return metadata.ScramCredential{Salt: sign(m, a.decoyKey, user)[:saltBytes], Iterations: Iterations}, false
}
