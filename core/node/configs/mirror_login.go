package configs

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"regexp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	saslplain "github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/quorate/quorate/consensus/sdk/dnsfallback"
	"github.com/quorate/quorate/core/cluster/auth"
	"github.com/quorate/quorate/core/cluster/auth/pemfile"
)

// sourceDialTimeout includes the TLS handshake.
const sourceDialTimeout = 10 * time.Second

// SourceTLS secures the connections to a source. Its files are read for each connection, so renewing them needs no restart.
type SourceTLS struct {
	Enable     bool   `koanf:"enable"      kind:"bool" doc:"Turns TLS on if no other key does."`
	CA         string `koanf:"ca"          kind:"path" doc:"PEM file of the authorities that sign the source's certificates; empty: the system's."`
	Cert       string `koanf:"cert"        kind:"path" doc:"PEM file of a client certificate, if the source requires one."`
	Key        string `koanf:"key"         kind:"path" doc:"PEM file of the certificate's key."`
	ServerName string `koanf:"server_name" kind:"text" doc:"Name that the source's certificates must have; empty: the host of each broker."`
}

func (t SourceTLS) read() (_ *tls.Config, key string, err error) {
	c := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: t.ServerName}
	if t.CA != "" {
		ca, err := pemfile.Read(t.CA)
		if err == nil {
			c.RootCAs, err = ca.Pool()
		}
		if err != nil {
			return nil, "ca", err
		}
	}
	switch {
	case t.Cert == "" && t.Key == "":
		return c, "", nil
	case t.Cert == "":
		return nil, "cert", errors.New("is empty, but there is a key")
	case t.Key == "":
		return nil, "key", errors.New("is empty, but there is a certificate")
	}
	pair, err := pemfile.ReadPair(t.Cert, t.Key)
	c.Certificates = []tls.Certificate{pair}
	return c, "cert", err
}

func (t SourceTLS) dial(ctx context.Context, _, address string) (net.Conn, error) {
	c, key, err := t.read()
	if err != nil {
		return nil, fmt.Errorf("tls/%s: %w", key, err)
	}
	if c.ServerName == "" {
		if c.ServerName, _, err = net.SplitHostPort(address); err != nil {
			return nil, err
		}
	}
	return dnsfallback.Within(ctx, sourceDialTimeout, func(ctx context.Context) (net.Conn, error) {
		socket, err := dnsfallback.Dial(ctx, address)
		if err != nil {
			return nil, err
		}
		secure := tls.Client(socket, c)
		if err := secure.HandshakeContext(ctx); err != nil {
			_ = socket.Close() // err says more
			return nil, err
		}
		return secure, nil
	})
}

// SourceSASL is the login at a source. Its files are read for each login.
type SourceSASL struct {
	Mechanism    string `koanf:"mechanism"     kind:"text" doc:"SCRAM-SHA-512, SCRAM-SHA-256, PLAIN or OAUTHBEARER; the last two need tls. Empty: the first that the source offers."`
	User         string `koanf:"user"          kind:"text" doc:"The user's name."`
	PasswordFile string `koanf:"password_file" kind:"path" doc:"File with that user's password."`
	TokenFile    string `koanf:"token_file"    kind:"path" doc:"File with an OAuth token, instead of a user and password. Another program must keep it fresh."`

	Extensions map[string]string `koanf:"extensions" kind:"text" doc:"SASL extensions that go with the token, such as logicalCluster."`
}

// mechanisms returns those to try, best first.
func (s SourceSASL) mechanisms(encrypted bool) (_ []sasl.Mechanism, key string, err error) {
	if s.Mechanism+s.User+s.PasswordFile+s.TokenFile == "" && len(s.Extensions) == 0 {
		return nil, "", nil
	}
	if s.Mechanism != "" {
		if s.Mechanism, err = auth.ParseMechanism(s.Mechanism); err != nil {
			return nil, "mechanism", err
		}
	}
	if key, err := s.check(encrypted); err != nil {
		return nil, key, err
	}
	if s.TokenFile != "" {
		return []sasl.Mechanism{oauth.Oauth(s.token)}, "token_file", checkSecret(s.TokenFile)
	}
	all := []sasl.Mechanism{scram.Sha512(s.scram), scram.Sha256(s.scram)}
	if encrypted {
		all = append(all, saslplain.Plain(s.plain))
	}
	return slices.DeleteFunc(all, func(m sasl.Mechanism) bool { return s.Mechanism != "" && m.Name() != s.Mechanism }), "password_file", checkSecret(s.PasswordFile)
}

// isUnwritten reports whether a file is missing or empty. Another program may write it later, and only the mirror has to wait for that.
func isUnwritten(path string) bool {
	info, err := os.Stat(path)
	return path != "" && (errors.Is(err, os.ErrNotExist) || err == nil && info.Mode().IsRegular() && info.Size() == 0)
}

func checkSecret(path string) error {
	if isUnwritten(path) {
		return nil
	}
	_, err := auth.ReadSecretFile(path)
	return err
}

// extension is the syntax of RFC 7628, section 3.1.
var extension = regexp.MustCompile(`^[A-Za-z]+\x00[ -~]+$`)

func (s SourceSASL) check(encrypted bool) (key string, err error) {
	for _, name := range slices.Sorted(maps.Keys(s.Extensions)) {
		if name == "auth" || !extension.MatchString(name+"\x00"+s.Extensions[name]) {
			return join("extensions", name), errors.New("needs a name of letters other than auth, and a value of printable ASCII")
		}
	}
	forPassword := s.User != "" || s.PasswordFile != "" || s.Mechanism != "" && s.Mechanism != auth.OAuthBearer
	switch {
	case s.TokenFile != "" && forPassword:
		return "token_file", errors.New("log in with either a token or a user and password, not both")
	case s.TokenFile == "" && s.Mechanism == auth.OAuthBearer:
		return "token_file", errors.New("is empty, but OAUTHBEARER needs a token")
	case s.TokenFile == "" && len(s.Extensions) > 0:
		return "token_file", errors.New("is empty, but extensions need a token")
	case forPassword && s.User == "":
		return "user", errors.New("is empty, but the login needs a user")
	case forPassword && s.PasswordFile == "":
		return "password_file", errors.New("is empty, but there is a user")
	case !encrypted && s.TokenFile != "":
		return "token_file", errors.New("the token would not be encrypted: set the source's tls/ca or tls/enable")
	case !encrypted && s.Mechanism == auth.Plain:
		return "mechanism", errors.New("the password would not be encrypted: set the source's tls/ca or tls/enable")
	}
	return "", nil
}

func (s SourceSASL) token(context.Context) (oauth.Auth, error) {
	token, err := auth.ReadSecretFile(s.TokenFile)
	return oauth.Auth{Token: token, Extensions: s.Extensions}, err
}

func (s SourceSASL) scram(context.Context) (scram.Auth, error) {
	password, err := auth.ReadSecretFile(s.PasswordFile)
	return scram.Auth{User: s.User, Pass: password}, err
}

func (s SourceSASL) plain(context.Context) (saslplain.Auth, error) {
	password, err := auth.ReadSecretFile(s.PasswordFile)
	return saslplain.Auth{User: s.User, Pass: password}, err
}
