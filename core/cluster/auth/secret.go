package auth

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

const maxSecretBytes = 64 << 10

// ReadSecretFile returns the password or token in a file. A byte order mark and trailing
// newlines are removed, but spaces are kept.
func ReadSecretFile(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	content, err := readText(f, maxSecretBytes)
	secret := strings.TrimRight(string(content), "\r\n")
	switch {
	case err != nil:
	case secret == "":
		err = errors.New("the file is empty; write the password or token to it")
	case strings.Contains(secret, "\x00"):
		err = errors.New("the file is binary, or in UTF-16 without a byte order mark; save it as UTF-8")
	case strings.ContainsAny(secret, "\r\n"):
		lines := 1 + max(strings.Count(secret, "\n"), strings.Count(secret, "\r"))
		err = fmt.Errorf("the file has %d lines; it must have a single line, with only the password or token", lines)
	default:
		return secret, nil
	}
	return "", fmt.Errorf("%s: %w", path, err)
}

// readText reads up to limit bytes of UTF-8, or of UTF-16 with a byte order mark.
func readText(r io.Reader, limit int) ([]byte, error) {
	content, err := io.ReadAll(io.LimitReader(transform.NewReader(r, unicode.BOMOverride(transform.Nop)), int64(limit)+1))
	if len(content) > limit {
		return nil, fmt.Errorf("larger than %d KiB", limit>>10)
	}
	return content, err
}
