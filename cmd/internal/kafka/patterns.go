package kafka

import (
	"regexp"
	"strings"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/protocol/adminrpc/mirrors"
)

// ReadPatterns splits a flag's values at commas, except within the braces or brackets of a regular expression.
func ReadPatterns(flag string, values *[]string) error {
	if len(*values) == 0 {
		*values = nil
		return nil
	}
	var patterns []string
	for _, match := range regexp.MustCompile(`(\\.|\{[^}]*\}|\[[^\]]*\]|[^,])+`).FindAllString(strings.Join(*values, ","), -1) {
		if pattern := strings.TrimSpace(match); pattern != "" {
			patterns = append(patterns, pattern)
		}
	}
	if len(patterns) == 0 {
		return cli.Usagef("--%s is empty", flag)
	}
	if _, err := mirrors.ParsePatterns(patterns); err != nil {
		return cli.Usagef("--%s: %w", flag, err)
	}
	*values = patterns
	return nil
}
