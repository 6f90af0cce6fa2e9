package auth

import (
	"encoding/base64"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/test/must"
)

// users stands in for the metadata image.
type users map[string]map[metadata.ScramMechanism]metadata.ScramCredential

func (u users) lookup(user string, m metadata.ScramMechanism) (metadata.ScramCredential, bool) {
	c, ok := u[user][m]
	return c, ok
}

func (u users) set(t testing.TB, user, password string) users {
	req, err := PasswordRequest(user, password)
	must.NoError(t, err)
	u[user] = map[metadata.ScramMechanism]metadata.ScramCredential{}
	for _, c := range req.Upsertions {
		m := metadata.ScramMechanism(c.Mechanism)
		u[user][m] = metadata.NewScramCredential(m, c.Salt, c.SaltedPassword, c.Iterations)
	}
	return u
}

// logIn runs franz-go's side of an exchange, which also checks the server's signature.
func logIn(t *testing.T, a *Authenticator, m sasl.Mechanism) (*Identity, error) {
	t.Helper()
	x, err := a.Start(m.Name())
	must.NoError(t, err)
	session, message, err := m.Authenticate(t.Context(), "")
	must.NoError(t, err)
	for {
		reply, id, err := x.Step(t.Context(), message)
		if err != nil {
			return nil, err
		}
		_, message, err = session.Challenge(reply)
		must.NoError(t, err)
		if id != nil {
			return id, nil
		}
	}
}

func TestPasswords(t *testing.T) {
	t.Parallel()
	a := New(users{}.set(t, "alice", "s3cret").set(t, "a,b=2C ü", " s3cret,=ß ").lookup, nil)
	for _, tt := range []struct{ name, as, user, password, want string }{
		{"correct password", "", "alice", "s3cret", ""},
		{"matching authorization id", "alice", "alice", "s3cret", ""},
		{"special characters", "", "a,b=2C ü", " s3cret,=ß ", ""},
		{"wrong password", "", "alice", "s3cret!", `wrong password for user "alice"`},
		{"fields swapped", "", "s3cret", "alice", errUnknownUser.Error()},
		{"impersonation", "admin", "alice", "s3cret", errImpersonation.Error()},
	} {
		c := scram.Auth{Zid: tt.as, User: tt.user, Pass: tt.password}
		for _, m := range []sasl.Mechanism{c.AsSha256Mechanism(), c.AsSha512Mechanism(), plain.Auth{Zid: tt.as, User: tt.user, Pass: tt.password}.AsMechanism()} {
			t.Run(tt.name+"/"+m.Name(), func(t *testing.T) {
				id, err := logIn(t, a, m)
				if tt.want == "" && (err != nil || id.User != tt.user || !id.Expires.IsZero()) || tt.want != "" && (err == nil || err.Error() != tt.want) {
					t.Errorf("got %v, %v; want the error %q", id, err, tt.want)
				}
			})
		}
	}
}

// The example from RFC 7677 is accepted, and invalid variations of it are rejected.
func TestScramExample(t *testing.T) {
	t.Parallel()
	const nonce = "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0"
	const final = "c=biws,r=rOprNGfwEbeRWgbNEkqO" + nonce + ",p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ="
	salt, err := base64.StdEncoding.DecodeString("W22ZaJ0SNY7soEsUEjb6gQ==")
	must.NoError(t, err)
	salted, err := saltPassword(metadata.ScramSHA256, "pencil", salt, 4096)
	must.NoError(t, err)
	for _, tt := range []struct {
		name, nonce, final string
		deleted            bool
		want               string
	}{
		{"valid proof", nonce, final, false, "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4="},
		{"replayed", "another", final, false, ""},
		{"short proof", nonce, final[:len(final)-4], false, ""},
		{"user deleted between the steps", nonce, final, true, ""},
	} {
		u := users{"user": {metadata.ScramSHA256: metadata.NewScramCredential(metadata.ScramSHA256, salt, salted, 4096)}}
		x := &scramExchange{auth: New(u.lookup, nil), mechanism: metadata.ScramSHA256, nonce: tt.nonce}
		_, err := x.auth.CheckPassword(t.Context(), "user", "pencil") // PLAIN falls back to this credential
		must.NoError(t, err)
		_, err = x.challenge("n,,n=user,r=rOprNGfwEbeRWgbNEkqO")
		must.NoError(t, err)
		if tt.deleted {
			clear(u)
		}
		if reply, id, err := x.Step(t.Context(), []byte(tt.final)); string(reply) != tt.want || (id != nil) != (tt.want != "") {
			t.Errorf("%s: got %q, %v, %v; want %q", tt.name, reply, id, err, tt.want)
		}
	}
}

func FuzzExchange(f *testing.F) {
	for _, first := range []string{"", "n,,n=alice,r=x", "p=tls-unique,,n=alice,r=x", "\x00alice\x00", "n,,\x01auth=Bearer a.b.c\x01\x01"} {
		f.Add(first, "c=biws,r=x,p=")
	}
	a := New(users{}.set(f, "alice", "beyond the reach of a fuzzer").lookup, nil)
	f.Fuzz(func(t *testing.T, first, second string) {
		for _, m := range []string{ScramSHA256, ScramSHA512, Plain, OAuthBearer} {
			x, err := a.Start(m)
			must.NoError(t, err)
			_, id, err := x.Step(t.Context(), []byte(first))
			if id == nil && err == nil {
				_, id, err = x.Step(t.Context(), []byte(second))
			}
			if id != nil || err == nil {
				t.Errorf("%s: got %v, %v; want a failure", m, id, err)
			}
		}
	})
}

func TestReadSecretFile(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "password")
	if _, err := ReadSecretFile(path); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("missing file: got %v, want os.ErrNotExist", err)
	}
	for content, want := range map[string]string{
		"pw": "pw", "p\xe4": "p\xe4", " p w \n": " p w ", "\ufeffpw\r\n": "pw", "\xff\xfep\x00w\x00\r\x00\n\x00": "pw", //nolint:gocritic // spaces are part of the password
		"": "", "\n": "", "alice\npw\n": "", "p\x00w\x00": "", strings.Repeat("x", maxSecretBytes+1): "",
	} {
		must.NoError(t, os.WriteFile(path, []byte(content), 0o600))
		if got, err := ReadSecretFile(path); got != want || (err != nil) != (want == "") {
			t.Errorf("%.20q: got %.20q, %v; want %q", content, got, err, want)
		}
	}
}
