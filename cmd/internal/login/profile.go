package login

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v3"

	"github.com/quorate/quorate/core/parse"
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
	registryKey: {}, registryKey + "-user": {}, registryKey + "-password-file": {path: true},
	registryKey + "-ca": {path: true}, registryKey + "-cert": {path: true}, registryKey + "-key": {path: true},
}

// registryKey begins the keys for a schema registry. They are a command's own flags, and have no environment variables.
const registryKey = "schema-registry"

// fromEnvironment returns the value of a flag's environment variable.
func fromEnvironment(flag string) string {
	return os.Getenv("QUORATE_" + strings.ToUpper(strings.ReplaceAll(flag, "-", "_")))
}

// applyProfile sets the flags that neither the command line nor the environment has set. If
// either names another user or a token, the profile's credentials are left out.
func applyProfile(path string, flags, own *pflag.FlagSet, user string, hasToken bool, warn func(parse.Problem)) error {
	if path == "" {
		return nil
	}
	profile, err := readProfile(path, warn)
	if err != nil {
		return err
	}
	otherLogin := hasToken || user != "" && user != profile["user"]
	for name, value := range profile {
		flag, key := flags.Lookup(name), profileKeys[name]
		if value == "" || flag == nil || flag.Changed || fromEnvironment(name) != "" || key.login && otherLogin {
			continue
		}
		if err := flags.Set(name, value); err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
	}
	return applyRegistry(profile, own)
}

// applyRegistry leaves out all of the profile's registry if a flag names another, which must not get its password.
func applyRegistry(profile map[string]string, flags *pflag.FlagSet) error {
	address := flags.Lookup(registryKey)
	if address == nil || address.Changed && address.Value.String() != profile[registryKey] {
		return nil
	}
	for name, value := range profile {
		if !strings.HasPrefix(name, registryKey) || flags.Changed(name) {
			continue
		}
		if err := flags.Set(name, value); err != nil {
			return err
		}
	}
	return nil
}

// readProfile returns a profile's values as they would be typed. Its errors do not quote the file, which
// may be a password file given by mistake.
func readProfile(path string, warn func(parse.Problem)) (map[string]string, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	content, err := io.ReadAll(io.LimitReader(parse.TextReader(f), parse.MaxYAMLBytes+1))
	if err != nil {
		return nil, err
	}
	profile, problem := parseProfile(content, filepath.Dir(path), warn)
	switch {
	case problem == nil:
		return profile, nil
	case problem.Line == 0:
		return nil, fmt.Errorf("%s %s", path, problem.Message)
	}
	return nil, fmt.Errorf("%s:%d: %s", path, problem.Line, problem.Message)
}

const notProfile = `is not a profile, which has YAML lines such as "user: alice"`

func parseProfile(content []byte, dir string, warn func(parse.Problem)) (map[string]string, *parse.Problem) {
	if len(content) > parse.MaxYAMLBytes {
		return nil, &parse.Problem{Message: "is too large for a profile"}
	}
	root, problem := parse.YAML(content)
	if root != nil && problem != nil && !strings.Contains(problem.Message, "anchor") { // it follows the first document
		warn(*problem)
		problem = nil
	}
	switch {
	case problem != nil && !strings.Contains(problem.Message, "anchor"): // that message quotes the file
		return nil, problem
	case problem != nil || root == nil:
		return nil, &parse.Problem{Message: notProfile}
	case root.Kind != yaml.MappingNode || len(root.Content) == 0:
		return nil, &parse.Problem{Line: root.Line, Message: notProfile}
	}
	profile := map[string]string{}
	for pair := range slices.Chunk(root.Content, 2) {
		name, line := strings.ReplaceAll(strings.ToLower(pair[0].Value), "_", "-"), pair[0].Line
		if _, ok := profileKeys[name]; !ok {
			known := strings.Join(slices.Sorted(maps.Keys(profileKeys)), ", ")
			return nil, &parse.Problem{Line: line, Message: "unknown key; a profile has " + known}
		}
		value, err := profileValue(name, pair[1], dir)
		if err != nil {
			return nil, &parse.Problem{Line: line, Message: name + ": " + err.Error()}
		}
		if before, seen := profile[name]; seen && before != value {
			return nil, &parse.Problem{Line: line, Message: name + " is set twice"}
		}
		profile[name] = value
	}
	return profile, nil
}

func profileValue(name string, node *yaml.Node, dir string) (string, error) {
	values := []string{""}
	if node.Decode(&values[0]) != nil && node.Decode(&values) != nil {
		return "", errors.New("must be a value or a list")
	}
	value := strings.Join(values, ",")
	if node.Style == 0 { // not in YAML's quotes
		value = parse.Clean(value)
	}
	switch {
	case profileKeys[name].path:
		path, err := parse.PathFrom(dir, value)
		if err != nil { // a flag may override it; otherwise, opening it names the file
			path = filepath.Join(dir, value)
		}
		return path, nil
	case name == "tls" && value != "":
		return strconv.FormatBool(meansTLS(value)), nil
	}
	return value, nil
}
