package parse

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

var (
	errNotText       = errors.New("the file is binary, in UTF-32, or in UTF-16 without a byte order mark; save it as UTF-8")
	errHalfCharacter = errors.New("the file is in UTF-16, and ends within a character; save it again, as UTF-8")
)

// Text decodes a file that a person has saved. It converts UTF-16 with a byte order mark, as PowerShell writes it, to
// UTF-8, and removes the mark. Other bytes are kept, since a password may be in any encoding. Errors never quote content.
func Text(content []byte) ([]byte, error) {
	if len(content)%2 == 1 && (bytes.HasPrefix(content, []byte("\xff\xfe")) || bytes.HasPrefix(content, []byte("\xfe\xff"))) {
		return nil, errHalfCharacter
	}
	text, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), content)
	if err != nil || bytes.IndexByte(text, 0) >= 0 {
		return nil, errNotText
	}
	return text, nil
}

// ReadText reads and decodes text, which may have up to limit bytes in UTF-8.
func ReadText(r io.Reader, limit int) ([]byte, error) {
	content, err := io.ReadAll(io.LimitReader(r, 2*int64(limit+2))) // in UTF-16, the mark and one character too many
	if err != nil {
		return nil, err
	}
	text, err := Text(content)
	if len(text) > limit || len(content) > 2*(limit+1) {
		return nil, fmt.Errorf("larger than %d KiB", limit>>10)
	}
	return text, err
}

// ReadTextFile is ReadText for a file. Its errors name the file.
func ReadTextFile(path string, limit int) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := ReadText(f, limit)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return text, nil
}
