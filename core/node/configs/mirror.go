package configs

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/consensus/sdk/dnsfallback"
	"github.com/quorate/quorate/core/parse"
	mirrorsource "github.com/quorate/quorate/core/replication/mirror/source"
)

const sourcesKey = "mirror/sources"

// Mirror names the clusters that this one may copy.
type Mirror struct {
	Sources map[string]MirrorSource `koanf:"sources" doc:"Clusters by name, each with its bootstrap, tls, sasl and refresh. Every broker needs the same ones."`
}

// MirrorSource says how to reach another cluster as a client.
type MirrorSource struct {
	Bootstrap []string      `koanf:"bootstrap" kind:"list" doc:"host:port of one or more of its brokers."`
	TLS       SourceTLS     `koanf:"tls"       doc:"TLS is on if any of these keys is set."`
	SASL      SourceSASL    `koanf:"sasl"      doc:"The login at the source."`
	Refresh   time.Duration `koanf:"refresh"   kind:"duration" min:"100ms" doc:"How often its topics, settings, offsets and ACLs are read. Records are copied continuously."`
}

// Open checks the settings and their files, without connecting. With an error, key names the setting at fault.
func (s MirrorSource) Open() (_ mirrorsource.Config, key string, err error) {
	seeds, encrypted, err := s.seeds()
	if err != nil {
		return mirrorsource.Config{}, "bootstrap", err
	}
	opts := []kgo.Opt{kgo.SeedBrokers(seeds...), kgo.Dialer(dnsfallback.Limited(sourceDialTimeout))}
	if encrypted = encrypted || s.TLS != (SourceTLS{}); encrypted {
		if _, key, err := s.TLS.read(); err != nil && !slices.ContainsFunc([]string{s.TLS.CA, s.TLS.Cert, s.TLS.Key}, isUnwritten) {
			return mirrorsource.Config{}, join("tls", key), err
		}
		opts = append(opts, kgo.Dialer(s.TLS.dial))
	}
	mechanisms, key, err := s.SASL.mechanisms(encrypted)
	if err != nil {
		return mirrorsource.Config{}, join("sasl", key), err
	}
	opts = append(opts, kgo.SASL(mechanisms...))
	return mirrorsource.Config{Refresh: s.Refresh, Connect: func() (mirrorsource.Conn, error) { return mirrorsource.Dial(opts...) }}, "", nil
}

// seeds also reports whether a prefix such as SASL_SSL:// asks for TLS.
func (s MirrorSource) seeds() (seeds []string, encrypted bool, err error) {
	servers, encrypted, err := parse.Servers(strings.Join(s.Bootstrap, ","), parse.Address)
	if err == nil && len(servers) == 0 { // the client library would use localhost
		err = errors.New("is empty; list one or more of the source's brokers as host:port")
	}
	for _, e := range servers {
		if e.IsHTTP() {
			return nil, false, fmt.Errorf("has the prefix %s://, but takes a Kafka listener", e.Scheme)
		}
		seeds = append(seeds, e.String())
	}
	return seeds, encrypted, err
}

// Open opens every source.
func (m Mirror) Open() (map[string]mirrorsource.Config, error) {
	all := make(map[string]mirrorsource.Config, len(m.Sources))
	for name, s := range m.Sources {
		opened, key, err := s.Open()
		if err != nil {
			return nil, fmt.Errorf("%s/%s/%s: %w", sourcesKey, name, key, err)
		}
		all[name] = opened
	}
	return all, nil
}

func (m Mirror) resolve() {
	for name, s := range m.Sources {
		if s.Refresh == 0 {
			s.Refresh = mirrorsource.DefaultRefresh
			m.Sources[name] = s
		}
	}
}

func (l *loader) checkMirror(c *Config) {
	for _, name := range slices.Sorted(maps.Keys(c.Mirror.Sources)) {
		section := join(sourcesKey, name)
		if !regexp.MustCompile(`^[a-zA-Z0-9][\w.-]{0,62}$`).MatchString(name) {
			l.wrong(section, "is not a name: use up to 63 letters, digits, dots, underscores and hyphens, beginning with a letter or digit")
		} else if _, key, err := c.Mirror.Sources[name].Open(); err != nil && !l.tainted(section) {
			l.wrong(join(section, key), "%v", err)
		}
		s := c.Mirror.Sources[name]
		for _, path := range []string{s.TLS.CA, s.TLS.Cert, s.TLS.Key, s.SASL.PasswordFile, s.SASL.TokenFile} {
			if isUnwritten(path) {
				c.Warnings = append(c.Warnings, fmt.Sprintf("%s: %s is missing or empty; the mirror waits until it is written", section, path))
			}
		}
	}
}
