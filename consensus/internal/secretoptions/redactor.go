package secretoptions

import (
	"cmp"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// minLineBytes keeps the punctuation of a secret with several lines, such as a brace, from counting as a secret itself.
const minLineBytes = 6

// innerPassword matches the password in a URL or in a connection string.
var innerPassword = regexp.MustCompile(`(?i)^(?:[\w+:.-]+://)?[^:/@\s]*:(\S+)@|(?:password|pwd|token|secret)=(?:'([^']+)'|([^\s&;]+))`)

// newRedactor returns what replaces secrets in a text, or nil if there are none. It recognizes the parts and the
// spellings that programs commonly log.
func newRedactor(secrets []string) *strings.Replacer {
	var all []string
	for _, secret := range secrets {
		for _, part := range partsOf(secret) {
			all = append(all, url.QueryEscape(part), url.PathEscape(part), url.User(part).String())
			for _, once := range escapesOf(part) {
				all = append(all, escapesOf(once)...) // a quoted value within a log line in JSON
			}
		}
	}
	if len(all) == 0 {
		return nil
	}
	slices.SortFunc(all, func(a, b string) int { return cmp.Or(len(b)-len(a), strings.Compare(a, b)) }) // the longest match wins
	var pairs []string
	for _, text := range slices.Compact(all) {
		pairs = append(pairs, text, Hidden)
	}
	return strings.NewReplacer(pairs...)
}

// partsOf returns a secret, its lines, and the passwords within it.
func partsOf(secret string) []string {
	parts := []string{strings.TrimSpace(secret)}
	for line := range strings.Lines(secret) {
		if line = strings.TrimSpace(line); len(line) >= minLineBytes {
			parts = append(parts, line)
		}
	}
	for _, match := range innerPassword.FindAllStringSubmatch(secret, -1) {
		password := cmp.Or(match[1:]...)
		parts = append(parts, password)
		if decoded, err := url.PathUnescape(password); err == nil {
			parts = append(parts, decoded)
		}
	}
	return slices.DeleteFunc(parts, func(part string) bool { return part == "" })
}

// escapesOf returns text, and how it appears in the string literals of JSON, Go, Rust and Python.
func escapesOf(text string) []string {
	inner := func(literal string) string { return literal[1 : len(literal)-1] }
	quoted := inner(strconv.Quote(text))
	var ascii strings.Builder
	for _, unit := range utf16.Encode([]rune(quoted)) {
		if unit < utf8.RuneSelf {
			ascii.WriteByte(byte(unit))
		} else {
			fmt.Fprintf(&ascii, `\u%04x`, unit)
		}
	}
	return []string{text, quoted, ascii.String(), inner(string(encode(text))), strings.NewReplacer(`\"`, `"`, `'`, `\'`).Replace(quoted)}
}
