package parse

import (
	"strings"
	"testing"
)

func TestReadText(t *testing.T) {
	for _, tt := range []struct{ name, content, text, problem string }{
		{"empty", "", "", ""},
		{"UTF-8 with a mark", "\ufeffä\r\n", "ä\r\n", ""},
		{"Latin-1", "\xe4", "\xe4", ""},
		{"UTF-16, little endian", "\xff\xfe\xe4\x00\n\x00", "ä\n", ""},
		{"UTF-16, big endian", "\xfe\xff\x00\xe4\x00\n", "ä\n", ""},
		{"UTF-16 at the limit", "\xff\xfe" + strings.Repeat("a\x00", 1024), strings.Repeat("a", 1024), ""},
		{"UTF-16 above the limit", "\xff\xfe" + strings.Repeat("a\x00", 1025), "", "larger than 1 KiB"},
		{"above the limit", strings.Repeat("a", 1025), "", "larger than 1 KiB"},
		{"UTF-16 without a mark", "a\x00", "", "save it as UTF-8"},
		{"UTF-16 that is cut", "\xff\xfea\x00b", "", "ends within a character"},
		{"UTF-32", "\xff\xfe\x00\x00a\x00\x00\x00", "", "UTF-32"},
	} {
		text, err := ReadText(strings.NewReader(tt.content), 1024)
		if string(text) != tt.text || (err == nil) != (tt.problem == "") || err != nil && !strings.Contains(err.Error(), tt.problem) {
			t.Errorf("%s: got %q, %v, want %q, %q", tt.name, text, err, tt.text, tt.problem)
		}
	}
}

func TestStrayCharacterInUTF16(t *testing.T) {
	if p := Stray([]byte("\xff\xfea\x00:\x00\n\x00\t\x00b\x00")); p == nil || p.Line != 2 {
		t.Errorf("got %+v, want the tab in line 2", p)
	}
}
