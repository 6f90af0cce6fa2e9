package server

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// Clients choose their ids and the names of groups, and plugins write whole log lines. Control
// characters in them could erase or forge lines on an operator's terminal.

// escape replaces the characters that are not printable, except those in keep, with \u sequences,
// which mean the same inside the quotes of the text and JSON formats.
func escape(s, keep string) string {
	unsafe := func(r rune) bool { return !unicode.IsGraphic(r) && !strings.ContainsRune(keep, r) }
	if !strings.ContainsFunc(s, unsafe) && utf8.ValidString(s) {
		return s
	}
	var b strings.Builder
	for _, r := range s { // an invalid byte becomes U+FFFD
		if !unsafe(r) {
			b.WriteRune(r)
			continue
		}
		for _, unit := range utf16.AppendRune(nil, r) {
			fmt.Fprintf(&b, `\u%04x`, unit)
		}
	}
	return b.String()
}

// escapingWriter escapes whole lines. The handlers of package slog escape line breaks and ESC, but
// not DEL, and the JSON handler neither C1 nor bidirectional controls.
type escapingWriter struct{ w io.Writer }

func (e escapingWriter) Write(lines []byte) (int, error) {
	if _, err := io.WriteString(e.w, escape(string(lines), "\n\t")); err != nil {
		return 0, err
	}
	return len(lines), nil
}

// escapingHandler prepares records for package tint, whose output cannot be filtered because it has
// colours of its own. That package writes messages as they are, and turns every \x1b in a quoted
// key or value into ESC.
type escapingHandler struct{ slog.Handler }

func (h escapingHandler) Handle(ctx context.Context, r slog.Record) error {
	safe := slog.NewRecord(r.Time, r.Level, escape(r.Message, ""), r.PC)
	r.Attrs(func(a slog.Attr) bool {
		safe.AddAttrs(escapeAttr(a))
		return true
	})
	return h.Handler.Handle(ctx, safe)
}

func (h escapingHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return escapingHandler{h.Handler.WithAttrs(escapeAttrs(attrs))}
}

func (h escapingHandler) WithGroup(name string) slog.Handler {
	return escapingHandler{h.Handler.WithGroup(escapeKey(name))}
}

const quotedESC = `\x1b`

func escapeKey(key string) string { return strings.ReplaceAll(escape(key, ""), quotedESC, `\u001b`) }

func escapeAttrs(attrs []slog.Attr) []slog.Attr {
	safe := make([]slog.Attr, len(attrs))
	for i, a := range attrs {
		safe[i] = escapeAttr(a)
	}
	return safe
}

func escapeAttr(a slog.Attr) slog.Attr {
	a.Key, a.Value = escapeKey(a.Key), a.Value.Resolve()
	switch a.Value.Kind() {
	case slog.KindGroup:
		a.Value = slog.GroupValue(escapeAttrs(a.Value.Group())...)
	case slog.KindString, slog.KindAny:
		if _, isBytes := a.Value.Any().([]byte); isBytes || a.Value.Any() == nil {
			break
		}
		text := fmt.Sprintf("%+v", a.Value.Any())
		a.Value = slog.StringValue(text)
		if strings.Contains(strconv.Quote(text), `\x`) {
			a.Value = slog.AnyValue([]byte(text)) // tint quotes bytes and leaves the result alone
		}
	}
	return a
}
