package cli

import (
	"errors"
	"strings"
	"testing"
)

func TestPrintable(t *testing.T) {
	for text, want := range map[string]string{
		`CN=a\,b "größe" 日本 ` + "\ufffd": `CN=a\,b "größe" 日本 ` + "\ufffd",
		"a\x1b[2K\r\n\tb\x00\x7f":        `a\x1b[2K\r\n\tb\x00\x7f`,
		"\u009b\u0085":                   `\u009b\u0085`,
		"\u202e\u2066\u200f\u2028":       `\u202e\u2066\u200f\u2028`,
		"\x9b\xff\xe2\x80":               `\x9b\xff\xe2\x80`,
	} {
		if got := Printable(text); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestErrorsAreEscaped(t *testing.T) {
	var got strings.Builder
	ExitCode(errors.Join(errors.New("a\x1b[2K\r"), errors.New("b")), &got)
	if want := "quorate: a\\x1b[2K\\r\nb\n"; got.String() != want {
		t.Errorf("got %q, want %q", &got, want)
	}
}
