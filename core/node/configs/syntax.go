package configs

import (
	"bytes"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"
)

// encoding says what is wrong with the encoding of a file, and where; "" means no problem. A file
// with a byte order mark is left to the YAML parser, which uses it to detect UTF-16.
func encoding(content []byte) (at Origin, problem string) {
	if bytes.HasPrefix(content, []byte{0xFF, 0xFE}) || bytes.HasPrefix(content, []byte{0xFE, 0xFF}) {
		return at, ""
	}
	if bytes.IndexByte(content, 0) >= 0 {
		return at, "is not UTF-8 text: it may be UTF-16 without a byte order mark; save it as UTF-8"
	}
	at.Line = 1
	for line := range bytes.Lines(content) {
		if !utf8.Valid(line) {
			valid := strings.ToValidUTF8(string(line), "\x00")
			at.Column = 1 + utf8.RuneCountInString(valid[:strings.IndexByte(valid, 0)])
			return at, "is not UTF-8 text: it may be in an older encoding such as Windows-1252; save it as UTF-8"
		}
		at.Line++
	}
	return at, ""
}

var yamlLine = regexp.MustCompile(`^yaml: (?:line (\d+): )?(.*)`)

// syntax turns a YAML parser error, whose message contains the line number, into a problem.
func (l *loader) syntax(err error, content []byte) {
	if line, cause := stray(content); cause != "" {
		l.add("", Origin{File: l.src.Path, Line: line, Column: 1}, "is not YAML: "+cause)
		return
	}
	at, text := Origin{}, err.Error()
	if m := yamlLine.FindStringSubmatch(text); m != nil {
		text = m[2]
		if !strings.HasPrefix(text, "unknown anchor") {
			at = Origin{File: l.src.Path, Line: lineOf(m[1], text), Column: 1}
		}
	}
	l.add("", at, "is not YAML: "+text)
}

// countedFromZero matches the errors whose lines the YAML library counts from 0.
var countedFromZero = regexp.MustCompile(`^did not find expected (?:node content|key|'-' indicator|',' or|<)`)

// lineOf returns the line of a YAML error. The library omits it for the first line.
func lineOf(number, text string) int {
	line, err := strconv.Atoi(number)
	switch {
	case err != nil:
		return 1
	case countedFromZero.MatchString(text):
		return line + 1
	}
	return line
}

// stray finds characters left by editors, web pages and chats that the parser's message does not name. It is called
// only for files that fail to parse.
func stray(content []byte) (line int, cause string) {
	for text := range bytes.Lines(content) {
		line++
		indent := text[:len(text)-len(bytes.TrimLeft(text, " \t"))]
		switch {
		case bytes.IndexByte(indent, '\t') >= 0 && len(bytes.TrimSpace(text)) > 0:
			return line, "the line is indented with a tab; use spaces"
		case bytes.Contains(text, []byte("\u00a0")):
			return line, "the line has a no-break space; replace it with an ordinary one"
		case bytes.HasPrefix(text, []byte("```")):
			return line, "the line is a Markdown fence; remove it"
		}
	}
	return 0, ""
}
