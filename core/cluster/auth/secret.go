package auth

import (
	"errors"
	"fmt"
	"strings"

	"github.com/quorate/quorate/core/parse"
)

const maxSecretBytes = 64 << 10

// ReadSecretFile returns the password or token in a file. A byte order mark and trailing
// newlines are removed, but spaces are kept.
func ReadSecretFile(path string) (string, error) {
	content, err := parse.ReadTextFile(path, maxSecretBytes)
	if err != nil {
		return "", err
	}
	secret := strings.TrimRight(string(content), "\r\n")
	switch {
	case secret == "":
		err = errors.New("the file is empty; write the password or token to it")
	case strings.Contains(secret, "\x00"):
		err = errors.New("the file has a NUL byte; save it as UTF-8")
	case strings.ContainsAny(secret, "\r\n"):
		lines := 1 + max(strings.Count(secret, "\n"), strings.Count(secret, "\r"))
		err = fmt.Errorf("the file has %d lines; it must have a single line, with only the password or token", lines)
	default:
		return secret, nil
	}
	return "", fmt.Errorf("%s: %w", path, err)
}
