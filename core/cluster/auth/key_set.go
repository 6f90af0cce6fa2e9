package auth

import (
	"bytes"
	"crypto/rsa"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/go-jose/go-jose/v4"
)

// maxSkipped bounds the unusable keys that are remembered and logged.
const maxSkipped = 32

// minRSABits is the smallest key that package rsa verifies signatures with.
const minRSABits = 1024

// publishedKeys is the content of a JSON web key set.
type publishedKeys struct {
	keys    []jose.JSONWebKey // public signing keys
	skipped []skippedKey
}

// skippedKey is a key that cannot verify tokens. RFC 7517 section 5 says to use the others.
type skippedKey struct {
	position int // in the set, from 1
	id       string
	reason   string
}

// forEncryption is the reason for skipping a key that the provider does not sign with. Such keys are normal.
const forEncryption = "it is meant for encryption"

// parseKeySet's errors continue a sentence that begins with the set's location.
func parseKeySet(content []byte) (publishedKeys, error) {
	var set struct {
		Keys    []json.RawMessage
		Kty     string
		JWKSURI string `json:"jwks_uri"`
	}
	err := json.Unmarshal(content, &set)
	switch {
	case len(bytes.TrimSpace(content)) == 0:
		err = errors.New("it is empty")
	case bytes.Contains(content, []byte("-----BEGIN ")) && err != nil:
		err = errors.New("it is in PEM; use the identity provider's jwks_uri")
	case err != nil, set.Keys != nil:
	case set.JWKSURI != "":
		err = fmt.Errorf("it is the provider's discovery document; use its jwks_uri, %.255q", set.JWKSURI)
	case set.Kty != "":
		err = errors.New("it is a single key; put it in the list")
	default:
		err = errors.New("it has no keys member")
	}
	if err != nil {
		return publishedKeys{}, fmt.Errorf(`is not a JSON web key set, {"keys": [...]}: %w`, err)
	}
	var published publishedKeys
	for i, raw := range set.Keys {
		if key, err := parseKey(raw); err == nil {
			published.keys = append(published.keys, key)
		} else if len(published.skipped) < maxSkipped {
			published.skipped = append(published.skipped, skippedKey{position: i + 1, id: key.KeyID, reason: err.Error()})
		}
	}
	return published, nil
}

// looseKey has the members of a JSON web key that verification needs. The others, such as thumbprints,
// are often malformed, and package jose would refuse the key for it.
type looseKey struct {
	Kid, Use, Alg, Kty, Crv string
	N, E, X, Y              string
	X5c                     []string
}

// parseKey returns a public signing key. With an error, it returns only the key's id.
func parseKey(raw json.RawMessage) (jose.JSONWebKey, error) {
	var k looseKey
	err := json.Unmarshal(raw, &k)
	key := jose.JSONWebKey{KeyID: k.Kid, Algorithm: strings.Replace(k.Alg, "Ed25519", string(jose.EdDSA), 1)} // RFC 9864 renames it
	signs := func(a jose.SignatureAlgorithm) bool { return strings.EqualFold(string(a), key.Algorithm) }
	switch {
	case err != nil:
	case strings.EqualFold(k.Use, "enc"), strings.HasPrefix(k.Alg, "RSA-OAEP"):
		err = errors.New(forEncryption)
	case k.Kty == "oct":
		err = errors.New("it is a shared secret; tokens must be signed with RSA, ECDSA or Ed25519")
	case k.Alg != "" && !slices.ContainsFunc(algorithms, signs):
		err = fmt.Errorf("its algorithm %.32q is not one of %s", k.Alg, algorithms)
	default:
		key.Key, err = k.public()
	}
	if r, ok := key.Key.(*rsa.PublicKey); ok && r.N.BitLen() < minRSABits {
		err = fmt.Errorf("it has %d bits; RSA keys need at least %d", r.N.BitLen(), minRSABits)
	} else if err == nil && !key.Valid() {
		err = errors.New("it is not an RSA, ECDSA or Ed25519 key")
	}
	return key, err
}

var coordinateBytes = map[string]int{"P-256": 32, "P-384": 48, "P-521": 66}

// public rewrites the key in the strict form of RFC 7518, and has package jose validate it.
func (k looseKey) public() (any, error) {
	if k.N == "" && k.X == "" && len(k.X5c) > 0 {
		return certifiedKey(k.X5c[0])
	}
	strict := map[string]string{"kty": strings.ToUpper(k.Kty), "crv": k.Crv}
	for _, member := range [][2]string{{"n", k.N}, {"e", k.E}, {"x", k.X}, {"y", k.Y}} {
		value, err := decodeBase64(member[1])
		if err != nil {
			return nil, fmt.Errorf("its %s is not base64: %w", member[0], err)
		}
		if len(value) == 0 {
			continue
		}
		if size := coordinateBytes[k.Crv]; size > 0 { // Java's BigInteger adds a sign byte, or drops leading zeros
			value = bytes.TrimLeft(value, "\x00")
			value = append(make([]byte, max(0, size-len(value))), value...)
		}
		strict[member[0]] = base64.RawURLEncoding.EncodeToString(value)
	}
	encoded, err := json.Marshal(strict)
	if err != nil {
		return nil, err
	}
	var key jose.JSONWebKey
	if err = key.UnmarshalJSON(encoded); errors.Is(err, jose.ErrUnsupportedKeyType) {
		err = fmt.Errorf("its type %.32q, curve or size is not supported; use RSA with up to %d bits, P-256, P-384, P-521 or Ed25519", k.Kty, jose.MaxRSAModulusBits)
	}
	return key.Key, err
}

// certifiedKey returns the key of a certificate from x5c.
func certifiedKey(text string) (any, error) {
	der, err := decodeBase64(text)
	if err != nil {
		return nil, fmt.Errorf("its x5c is not base64: %w", err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		return nil, fmt.Errorf("its x5c: %w", err)
	}
	return cert.PublicKey, nil
}

var toBase64URL = strings.NewReplacer("+", "-", "/", "_", "=", "", " ", "")

// decodeBase64 accepts both alphabets, with or without padding and line breaks.
func decodeBase64(text string) ([]byte, error) {
	return base64.RawURLEncoding.DecodeString(toBase64URL.Replace(text))
}
