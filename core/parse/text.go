package parse

import (
	"fmt"
	"io"
	"os"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// TextReader decodes text that a person has saved. It removes a leading byte order mark, and converts the text to UTF-8
// if the mark says UTF-16, as PowerShell writes it. Other bytes are kept, since a password or a record may be in any encoding.
func TextReader(r io.Reader) io.Reader {
	return transform.NewReader(r, unicode.BOMOverride(transform.Nop))
}

// ReadText reads all of r through TextReader. The decoded text may have up to limit bytes.
func ReadText(r io.Reader, limit int) ([]byte, error) {
	text, err := io.ReadAll(io.LimitReader(TextReader(r), int64(limit)+1))
	if len(text) > limit {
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
