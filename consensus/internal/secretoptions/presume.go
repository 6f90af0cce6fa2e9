package secretoptions

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

// secretName matches the names that options with a secret usually have.
var secretName = regexp.MustCompile(`(?i)pass|pwd|secret|token|credential|key$`)

// Shorter values of variables, such as 1 or debug, would be found in unrelated text.
const (
	minVariableBytes       = 10
	minSecretVariableBytes = 4
)

// Presume hides what looks like a secret in options, until the plugin's schema tells. A plugin that fails before its
// handshake never gets that far, and its launcher may have printed one. The variables in env stay hidden permanently.
func (g *Guard) Presume(options []byte, env map[string]string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.secrets = inEnvironment(env)
	g.redactor.Store(newRedactor(slices.Concat(g.secrets, presumed("", decode(options)))))
}

// inEnvironment returns each variable as NAME=VALUE, and the values that may be secret. A path by itself is not,
// because an error is useless without the name of its file.
func inEnvironment(env map[string]string) (secrets []string) {
	for name, value := range env {
		if value == "" {
			continue
		}
		secrets = append(secrets, name+"="+value)
		namedSecret := secretName.MatchString(name) && len(value) >= minSecretVariableBytes
		longText := len(value) >= minVariableBytes && !strings.HasPrefix(value, "/")
		if namedSecret || longText {
			secrets = append(secrets, value)
		}
	}
	return secrets
}

// presumed returns the contents of files, the values of options that are named like secrets, and the passwords in URLs.
func presumed(name string, value any) (secrets []string) {
	switch value := value.(type) {
	case map[string]any:
		for name, member := range value {
			secrets = append(secrets, presumed(name, member)...)
		}
	case []any:
		for _, item := range value {
			secrets = append(secrets, presumed(name, item)...)
		}
	case string:
		return presumedIn(name, value)
	}
	return secrets
}

func presumedIn(name, value string) (secrets []string) {
	if strings.HasSuffix(name, FileSuffix) {
		content, _ := readFile(value) // the plugin's start reports a secret's file that cannot be read
		return []string{content}
	}
	if secretName.MatchString(name) {
		return []string{value}
	}
	for _, match := range innerPassword.FindAllStringSubmatch(value, -1) {
		secrets = append(secrets, cmp.Or(match[1:]...))
	}
	return secrets
}
