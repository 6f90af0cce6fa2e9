package cli

import (
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/spf13/cobra"
)

// IsControl reports whether r controls a terminal or the layout of text instead of being shown.
func IsControl(r rune) bool {
	return unicode.In(r, unicode.Cc, unicode.Bidi_Control, unicode.Zl, unicode.Zp)
}

// Printable returns text with control characters and invalid UTF-8 written as Go escapes. Clients choose the names of
// groups, members and transactions; printed as they are, such names could erase or forge lines on a terminal.
func Printable(text string) string { return escape(text, "") }

// escape is Printable, except for the characters in keep.
func escape(text, keep string) string {
	var b strings.Builder
	for len(text) > 0 {
		r, size := utf8.DecodeRuneInString(text)
		char := text[:size]
		if r == utf8.RuneError && size == 1 || IsControl(r) && !strings.ContainsRune(keep, r) {
			char = strings.Trim(strconv.QuoteToASCII(char), `"`)
		}
		b.WriteString(char)
		text = text[size:]
	}
	return b.String()
}

// Warnf prints a warning of one line on the command's standard error.
func Warnf(cmd *cobra.Command, format string, args ...any) {
	fmt.Fprintln(cmd.ErrOrStderr(), "warning:", Printable(fmt.Sprintf(format, args...)))
}
