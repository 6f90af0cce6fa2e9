// Package storeproxy puts a test between a plugin and its store, by changing the addresses in the plugin's options. That
// needs no help from the plugin, so it works with any database client in any language.
package storeproxy

import (
	"bytes"
	"cmp"
	"encoding/json"
	"net"
	"regexp"
	"strings"

	"github.com/quorate/quorate/consensus/internal/secretoptions"
)

const hostPattern = `(?:\[[0-9a-fA-F:]+\]|[\w.-]+)`

var (
	// urlHosts matches a URL's scheme, its user, and its hosts. They are optional, or a user without one would pass for a host.
	urlHosts = regexp.MustCompile(`([a-zA-Z][\w+.-]*)://([^/?#\s]*@)?(` + hostPattern + `(?::\d+)?(?:,` + hostPattern + `:\d+)*)?`)
	// bareHosts matches a value that is only a list of addresses.
	bareHosts = regexp.MustCompile(`^` + hostPattern + `:\d+(?:, ?` + hostPattern + `:\d+)*$`)
	// hostKeyword and portKeyword match the parts of a connection string of libpq.
	hostKeyword = regexp.MustCompile(`(^|\s)host=([\w.:-]+)`)
	portKeyword = regexp.MustCompile(`(^|\s)port=(\d+)`)
	// addressName matches the names that options with an address usually have.
	addressName = regexp.MustCompile(`(?i)(url|uri|dsn|addr|address|endpoint|host|server|node)(e?s)?$`)
)

const postgresPort = "5432"

var defaultPorts = map[string]string{
	"postgres": postgresPort, "postgresql": postgresPort, "mysql": "3306", "redis": "6379", "http": "80", "https": "443",
}

// Options returns options in which each TCP address is replaced by proxy's result for it. Secrets from files are
// read first.
func Options(options, schema json.RawMessage, proxy func(target string) string) (json.RawMessage, error) {
	if len(options) == 0 {
		return nil, nil
	}
	s := secretoptions.Parse(schema)
	decoder := json.NewDecoder(bytes.NewReader(s.Resolve(options).Options))
	decoder.UseNumber()
	var all any
	if err := decoder.Decode(&all); err != nil {
		return nil, err
	}
	return json.Marshal(redirectValue("", all, s, proxy))
}

// HasAddress reports whether Options would find an address.
func HasAddress(options, schema json.RawMessage) (bool, error) {
	found := false
	_, err := Options(options, schema, func(target string) string {
		found = true
		return target
	})
	return found, err
}

func redirectValue(option string, value any, s secretoptions.Schema, proxy func(string) string) any {
	switch value := value.(type) {
	case map[string]any:
		for name, item := range value {
			value[name] = redirectValue(name, item, s.Property(name), proxy)
		}
	case []any:
		for i, item := range value {
			value[i] = redirectValue(option, item, s, proxy)
		}
	case string:
		mayBePassword := s.Secret() && !addressName.MatchString(option)
		return redirectText(value, mayBePassword, proxy)
	}
	return value
}

func redirectText(text string, mayBePassword bool, proxy func(string) string) string {
	if host := hostKeyword.FindStringSubmatch(text); host != nil {
		port := postgresPort
		if given := portKeyword.FindStringSubmatch(text); given != nil {
			port = given[2]
		}
		ip, port, _ := strings.Cut(proxy(net.JoinHostPort(host[2], port)), ":")
		return hostKeyword.ReplaceAllString(portKeyword.ReplaceAllString(text, ""), "${1}host="+ip+" port="+port)
	}
	if bareHosts.MatchString(text) && (!mayBePassword || beginsWithKnownHost(text)) {
		return redirectHosts(text, "", proxy)
	}
	return urlHosts.ReplaceAllStringFunc(text, func(url string) string {
		parts := urlHosts.FindStringSubmatch(url)
		if parts[3] == "" {
			return url
		}
		return parts[1] + "://" + parts[2] + redirectHosts(parts[3], defaultPorts[strings.ToLower(parts[1])], proxy)
	})
}

// beginsWithKnownHost reports whether a list of addresses begins with an IP address or localhost. Any other host:port may be
// a user and a password, which must not be sent to a name server.
func beginsWithKnownHost(list string) bool {
	first, _, _ := strings.Cut(list, ",")
	host, _, err := net.SplitHostPort(first)
	return err == nil && (host == "localhost" || net.ParseIP(host) != nil)
}

// redirectHosts redirects a comma-separated list. A host without a port stays, unless there is a default.
func redirectHosts(list, defaultPort string, proxy func(string) string) string {
	hosts := strings.Split(list, ",")
	for i, address := range hosts {
		host, port, err := net.SplitHostPort(strings.TrimSpace(address))
		if err != nil {
			host = strings.Trim(address, "[]")
		}
		if port = cmp.Or(port, defaultPort); port != "" {
			hosts[i] = proxy(net.JoinHostPort(host, port))
		}
	}
	return strings.Join(hosts, ",")
}
