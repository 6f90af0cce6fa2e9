package parse

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
)

// MaxYAMLBytes bounds a config file or a profile.
const MaxYAMLBytes = 1 << 20

// Problem says what is wrong with a file, and where.
type Problem struct {
	Line, Column int    // 0 if unknown
	Message      string // follows the file's name
}

// YAML returns the root of a file's only document, or nil if it is empty or unreadable.
func YAML(content []byte) (root *yaml.Node, problem *Problem) {
	content, err := Text(content)
	if err != nil {
		return nil, &Problem{Message: "is not UTF-8 text: " + err.Error()}
	}
	if problem := encoding(content); problem != nil {
		return nil, problem
	}
	decoder := yaml.NewDecoder(bytes.NewReader(content))
	for {
		var doc yaml.Node
		switch err := decoder.Decode(&doc); {
		case errors.Is(err, io.EOF):
			return root, nil
		case err != nil:
			return root, cmp.Or(Stray(content), syntax(err))
		case root == nil:
			root = doc.Content[0]
		case doc.Content[0].Tag != "!!null": // templates leave empty documents
			return root, &Problem{doc.Content[0].Line, doc.Content[0].Column, "has a second YAML document"}
		}
	}
}

// encoding finds the first byte that is not UTF-8.
func encoding(content []byte) *Problem {
	line := 0
	for text := range bytes.Lines(content) {
		line++
		if !utf8.Valid(text) {
			valid, _, _ := strings.Cut(strings.ToValidUTF8(string(text), "\x00"), "\x00")
			return &Problem{line, 1 + utf8.RuneCountInString(valid), "is not UTF-8 text: it may be in an older encoding such as Windows-1252; save it as UTF-8"}
		}
	}
	return nil
}

var yamlLine = regexp.MustCompile(`^yaml: (?:line (\d+): )?(.*)`)

// syntax converts a YAML parser error, whose message contains the line number.
func syntax(err error) *Problem {
	m := yamlLine.FindStringSubmatch(err.Error())
	switch {
	case m == nil:
		return &Problem{Message: "is not YAML: " + err.Error()}
	case strings.HasPrefix(m[2], "unknown anchor"):
		return &Problem{Message: "is not YAML: " + m[2]}
	}
	return &Problem{lineOf(m[1], m[2]), 1, "is not YAML: " + m[2]}
}

// countedFromZero matches the errors whose lines the YAML library counts from 0.
var countedFromZero = regexp.MustCompile(`^did not find expected (?:node content|key|'-' indicator|',' or|<)`)

// lineOf returns the line of a YAML error. The library omits it for the first line.
func lineOf(digits, text string) int {
	line, err := strconv.Atoi(digits)
	switch {
	case err != nil:
		return 1
	case countedFromZero.MatchString(text):
		return line + 1
	}
	return line
}

// Stray finds characters left by editors, web pages and chats, which the parser's messages do not name. Values may
// contain them, so call it only for a file that is wrong.
func Stray(content []byte) *Problem {
	if text, err := Text(content); err == nil { // YAML reports the error
		content = text
	}
	line := 0
	for text := range strings.Lines(string(content)) {
		line++
		text, _, _ = strings.Cut(text, "#")
		rest := strings.TrimLeft(text, " \t")
		var cause string
		switch {
		case strings.Contains(text[:len(text)-len(rest)], "\t") && strings.TrimSpace(text) != "":
			cause = "is indented with a tab; use spaces"
		case strings.ContainsAny(text, "\u00a0\u202f\u2007"):
			cause = "has a no-break space; replace it with an ordinary one"
		case strings.ContainsAny(text, "\u200b\ufeff"):
			cause = "has an invisible character; type it again"
		case strings.HasPrefix(rest, "```"), strings.HasPrefix(rest, "~~~"):
			cause = "is a Markdown fence; remove it"
		default:
			continue
		}
		return &Problem{line, 1, "is not YAML: the line " + cause}
	}
	return nil
}
