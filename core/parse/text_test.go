package parse

import (
	"strings"
	"testing"
)

func TestReadText(t *testing.T) {
	for _, tt := range []struct{ name, content, text, problem string }{
		{"empty", "", "", ""},
		{"one byte", "a", "a", ""},
		{"UTF-8", "ä\n", "ä\n", ""},
		{"UTF-8 with a mark", "\ufeffä\r\n", "ä\r\n", ""},
		{"Latin-1", "\xe4", "\xe4", ""},
		{"UTF-16, little endian", "\xff\xfe\xe4\x00\n\x00", "ä\n", ""},
		{"UTF-16, big endian", "\xfe\xff\x00\xe4\x00\n", "ä\n", ""},
		{"UTF-16 at the limit", "\xff\xfe" + strings.Repeat("a\x00", 1024), strings.Repeat("a", 1024), ""},
		{"UTF-16 above the limit", "\xff\xfe" + strings.Repeat("a\x00", 1025), "", "larger than 1 KiB"},
		{"above the limit", strings.Repeat("a", 1025), "", "larger than 1 KiB"},
		{"binary", "a\x00\xff\xfe", "a\x00\xff\xfe", ""},
		{"Latin-1 after a mark", "\ufeff\xe4", "\xe4", ""},
	} {
		text, err := ReadText(strings.NewReader(tt.content), 1024)
		if string(text) != tt.text || (err == nil) != (tt.problem == "") || err != nil && !strings.Contains(err.Error(), tt.problem) {
			t.Errorf("%s: got %q, %v, want %q, %q", tt.name, text, err, tt.text, tt.problem)
		}
	}
}
