package secret

import (
	"cmp"
	"regexp"
	"strings"
)

// secretName matches the names that options with a secret usually have.
var secretName = regexp.MustCompile(`(?i)pass|pwd|secret|token|credential|key$`)

// Presume hides what looks like a secret in options, until the plugin's schema tells. A plugin that fails before its
// handshake never gets that far, and its launcher may have printed one.
func (g *Guard) Presume(options []byte) {
	g.redactor.Store(newRedactor(presumed("", decode(options))))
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
