package configs

import (
	"crypto/tls"
	"errors"

	"github.com/quorate/quorate/core/adminclient/schemas"
	"github.com/quorate/quorate/core/cluster/auth"
	"github.com/quorate/quorate/core/cluster/auth/pemfile"
)

// SchemaRegistry is where the schemas of records are looked up.
type SchemaRegistry struct {
	URL          string `koanf:"url"           kind:"text" doc:"Its address, such as https://registry.example.com:8081; empty: there is none."`
	User         string `koanf:"user"          kind:"text" doc:"Name for basic authentication. It needs https, except on loopback."`
	PasswordFile string `koanf:"password_file" kind:"file" doc:"File with that user's password."`
	CA           string `koanf:"ca"            kind:"file" doc:"PEM file of the authorities that sign the registry's certificate; empty: the system's."`
	Cert         string `koanf:"cert"          kind:"file" doc:"PEM file of a client certificate, if the registry requires one."`
	Key          string `koanf:"key"           kind:"file" doc:"PEM file of the certificate's key."`
}

// Open reads the files, and returns a client that has not connected yet, or nil if nothing is set. With an error, key
// names the setting at fault.
func (r SchemaRegistry) Open() (_ *schemas.Registry, key string, err error) {
	switch {
	case r == SchemaRegistry{}:
		return nil, "", nil
	case r.URL == "":
		return nil, "url", errors.New("is empty, but the registry has other settings")
	case r.User == "" && r.PasswordFile != "":
		return nil, "user", errors.New("is empty, but there is a password")
	case r.User != "" && r.PasswordFile == "":
		return nil, "password_file", errors.New("is empty, but there is a user")
	case r.Cert == "" && r.Key != "":
		return nil, "cert", errors.New("is empty, but there is a key")
	case r.Cert != "" && r.Key == "":
		return nil, "key", errors.New("is empty, but there is a certificate")
	}
	cfg := schemas.Config{URL: r.URL, User: r.User}
	if r.User != "" {
		if cfg.Password, err = auth.ReadSecretFile(r.PasswordFile); err != nil {
			return nil, "password_file", err
		}
	}
	if r.CA != "" || r.Cert != "" {
		cfg.TLS = &tls.Config{MinVersion: tls.VersionTLS12}
	}
	if r.CA != "" {
		ca, err := pemfile.Read(r.CA)
		if err == nil {
			cfg.TLS.RootCAs, err = ca.Pool()
		}
		if err != nil {
			return nil, "ca", err
		}
	}
	if r.Cert != "" {
		pair, err := pemfile.ReadPair(r.Cert, r.Key)
		if err != nil {
			return nil, "cert", err
		}
		cfg.TLS.Certificates = []tls.Certificate{pair}
	}
	registry, err := schemas.NewRegistry(cfg)
	return registry, "url", err
}

func (l *loader) checkSchemaRegistry(c *Config) {
	const section = "admin/console/schema_registry"
	if l.tainted(section) {
		return
	}
	if _, key, err := c.Admin.Console.SchemaRegistry.Open(); err != nil {
		l.wrong(section+"/"+key, "%v", err)
	}
}
