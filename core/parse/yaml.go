package parse

import (
	"bytes"
	"errors"
	"io"
	"regexp"
	"strconv"

	"go.yaml.in/yaml/v3"
)

// MaxYAMLBytes bounds a config file or a profile.
const MaxYAMLBytes = 1 << 20

// Problem says what is wrong with a file, and where.
type Problem struct {
	Line, Column int    // 0 if unknown
	Message      string // follows the file's name
}

// YAML returns the root of the only document in text, or nil if text is empty or unreadable.
func YAML(text []byte) (root *yaml.Node, problem *Problem) {
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	for {
		var doc yaml.Node
		switch err := decoder.Decode(&doc); {
		case errors.Is(err, io.EOF):
			return root, nil
		case err != nil:
			return root, syntax(err)
		case root == nil:
			root = doc.Content[0]
		case doc.Content[0].Tag != "!!null": // templates leave empty documents
			return root, &Problem{doc.Content[0].Line, doc.Content[0].Column, "has a second YAML document"}
		}
	}
}

var (
	yamlError = regexp.MustCompile(`(?s)^(?:yaml: )?(?:line (\d+): )?(.*)`)
	// withoutLine matches the errors for which the YAML library knows no line.
	withoutLine = regexp.MustCompile(`^unknown anchor|^control characters|UTF-8|^invalid Unicode character$`)
)

// syntax converts a YAML parser error, whose message contains the line number.
func syntax(err error) *Problem {
	m := yamlError.FindStringSubmatch(err.Error())
	digits, cause := m[1], m[2]
	problem := &Problem{Message: "is not YAML: " + cause + " (expected UTF-8, indented with plain spaces)"}
	if !withoutLine.MatchString(cause) {
		problem.Line, problem.Column = lineOf(digits, cause), 1
	}
	return problem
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
