package login

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v3"
)

// profileKeys are the flags that a profile may set.
var profileKeys = map[string]struct {
	path  bool // relative to the profile
	login bool // belongs to the profile's user
}{
	"bootstrap": {}, "admin": {}, "tls": {}, "tls-server-name": {},
	"tls-ca": {path: true}, "tls-cert": {path: true}, "tls-key": {path: true},
	"user": {login: true}, "sasl-mechanism": {login: true},
	"password-file": {path: true, login: true}, "token-file": {path: true, login: true},
}

// fromEnvironment returns the value of a flag's environment variable.
func fromEnvironment(flag string) string {
	return os.Getenv("QUORATE_" + strings.ToUpper(strings.ReplaceAll(flag, "-", "_")))
}

// applyProfile sets the flags that neither the command line nor the environment has set. If
// either names another user or a token, the profile's credentials are left out.
func applyProfile(path string, flags *pflag.FlagSet, user string, hasToken bool) error {
	if path == "" {
		return nil
	}
	profile, err := readProfile(path)
	if err != nil {
		return err
	}
	otherLogin := hasToken || user != "" && user != profile["user"]
	for name, value := range profile {
		flag, key := flags.Lookup(name), profileKeys[name]
		if value == "" || flag == nil || flag.Changed || fromEnvironment(name) != "" || key.login && otherLogin {
			continue
		}
		if key.path && !filepath.IsAbs(value) {
			value = filepath.Join(filepath.Dir(path), value)
		}
		if err := flags.Set(name, value); err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
	}
	return nil
}

// readProfile returns a profile's values as they would be typed. Its errors do not quote the
// file, which may be a password file given by mistake.
func readProfile(path string) (map[string]string, error) {
	content, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	var nodes map[string]yaml.Node
	if yaml.Unmarshal(content, &nodes) != nil || len(nodes) == 0 {
		return nil, fmt.Errorf("%s is not a profile, which has YAML lines such as \"user: alice\"", path)
	}
	profile := make(map[string]string, len(nodes))
	for name, node := range nodes {
		name = strings.ReplaceAll(strings.ToLower(name), "_", "-")
		if _, ok := profileKeys[name]; !ok {
			return nil, fmt.Errorf("%s:%d: unknown key; a profile has %s", path, node.Line, strings.Join(slices.Sorted(maps.Keys(profileKeys)), ", "))
		}
		values := []string{""}
		if node.Decode(&values[0]) != nil && node.Decode(&values) != nil {
			return nil, fmt.Errorf("%s:%d: %s must be a value or a list", path, node.Line, name)
		}
		profile[name] = strings.Join(values, ",")
	}
	return profile, nil
}
