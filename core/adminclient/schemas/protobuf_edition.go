package schemas

import (
	"strings"
	"text/scanner"
)

// asEdition2023 rewrites a text of edition 2024, which the library cannot parse. That edition encodes as 2023 does, and adds
// the words export and local, and imports for options. They become blanks, so that errors keep their positions.
func asEdition2023(text string) string {
	type token struct {
		text string
		at   int
	}
	var s scanner.Scanner
	s.Init(strings.NewReader(text))
	s.Error = func(*scanner.Scanner, string) {} // the parser judges the text
	next := func() token {
		s.Scan()
		return token{s.TokenText(), s.Offset}
	}
	first, second, third := next(), next(), next()
	if first.text != "edition" || strings.Trim(third.text, `"'`) != "2024" {
		return text
	}
	out := []byte(text)
	copy(out[third.at:], strings.Replace(third.text, "2024", "2023", 1))
	for third.text != "" {
		first, second, third = second, third, next()
		switch declares := third.text != "="; { // a field may have any of these words as its type and name
		case declares && (first.text == "export" || first.text == "local") && (second.text == "message" || second.text == "enum"):
			copy(out[first.at:], strings.Repeat(" ", len(first.text)))
		case declares && first.text == "import" && second.text == "option":
			copy(out[second.at:], strings.Repeat(" ", len(second.text)))
		}
	}
	return string(out)
}
