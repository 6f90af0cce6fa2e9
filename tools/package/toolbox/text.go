package main

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
)

const maxLine = 1 << 20

// read passes f the content of a file, or standard input for "" and "-".
func (c call) read(path string, f func(io.Reader) error) error {
	if path == "" || path == "-" {
		return f(c.stdin)
	}
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	return f(file)
}

// eachLine passes f the lines of a file. It stops without an error if f returns io.EOF.
func (c call) eachLine(path string, f func(line string) error) error {
	return c.read(path, func(r io.Reader) error {
		lines := bufio.NewScanner(r)
		lines.Buffer(nil, maxLine)
		for lines.Scan() {
			if err := f(lines.Text()); errors.Is(err, io.EOF) {
				return nil
			} else if err != nil {
				return err
			}
		}
		return lines.Err()
	})
}

func (c call) println(a ...any) error {
	_, err := fmt.Fprintln(c.stdout, a...)
	return err
}

func cat(c call) error {
	o := c.options("[FILE...]")
	if err := o.parse(0, unlimited); err != nil {
		return err
	}
	for i := range max(o.NArg(), 1) {
		err := c.read(o.Arg(i), func(r io.Reader) error {
			_, err := io.Copy(c.stdout, r)
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func cut(c call) error {
	o := c.options("[-d CHARACTER] -f NUMBER [FILE]")
	delimiter, field := o.StringP("delimiter", "d", "\t", ""), o.IntP("fields", "f", 0, "")
	if err := o.parse(0, 1); err != nil {
		return err
	}
	if *field < 1 || len(*delimiter) != 1 {
		return o.unsupported("-f needs a number from 1, and -d one character")
	}
	return c.eachLine(o.Arg(0), func(line string) error {
		switch fields := strings.Split(line, *delimiter); {
		case len(fields) == 1:
			return c.println(line)
		case len(fields) < *field:
			return c.println()
		default:
			return c.println(fields[*field-1])
		}
	})
}

func grep(c call) error {
	o := c.options("[-EFciqvwx] PATTERN [FILE]")
	flag := func(name, letter string) *bool { return o.BoolP(name, letter, false, "") }
	extended, fixed, anyCase := flag("extended-regexp", "E"), flag("fixed-strings", "F"), flag("ignore-case", "i")
	words, whole, invert := flag("word-regexp", "w"), flag("line-regexp", "x"), flag("invert-match", "v")
	count, quiet := flag("count", "c"), flag("quiet", "q")
	if err := o.parse(1, 2); err != nil {
		return err
	}
	patterns := strings.Split(o.Arg(0), "\n")
	for i, p := range patterns {
		patterns[i] = regexp.QuoteMeta(p)
		if !*fixed {
			patterns[i] = fromPOSIX(p, *extended)
		}
	}
	pattern := "(?:" + strings.Join(patterns, "|") + ")"
	if *whole {
		pattern = "^" + pattern + "$"
	} else if *words {
		pattern = `(?:^|\W)` + pattern + `(?:\W|$)`
	}
	if *anyCase {
		pattern = "(?i)" + pattern
	}
	re, err := regexp.Compile(pattern)
	if err != nil {
		return o.unsupported("%v", err)
	}
	found := 0
	err = c.eachLine(o.Arg(1), func(line string) error {
		if re.MatchString(line) == *invert {
			return nil
		}
		found++
		switch {
		case *quiet:
			return io.EOF
		case *count:
			return nil
		default:
			return c.println(line)
		}
	})
	if err == nil && *count && !*quiet {
		err = c.println(found)
	}
	switch {
	case err != nil:
		return exitError{2, err}
	case found == 0:
		return exitError{code: 1}
	}
	return nil
}

// posixToken matches a bracket expression, an escape, or a character that is an operator only in an extended expression.
var posixToken = regexp.MustCompile(`\[\^?\]?(?:\[:\w+:\]|[^\]])*\]|\\.|[+?|(){}]`)

// fromPOSIX translates a basic or an extended regular expression, with GNU's escapes, into Go's syntax.
func fromPOSIX(pattern string, extended bool) string {
	return posixToken.ReplaceAllStringFunc(pattern, func(token string) string {
		switch {
		case token[0] == '[':
			return strings.ReplaceAll(token, `\`, `\\`)
		case token == `\<` || token == `\>`:
			return `\b`
		case extended:
			return token
		case len(token) == 1:
			return `\` + token
		case strings.ContainsAny(token[1:], "+?|(){}"):
			return token[1:]
		default:
			return token
		}
	})
}

var deleteLines = regexp.MustCompile(`^/((?:[^/\\]|\\.)+)/d$`)

// sed has the one command with which Testcontainers edits Confluent's scripts.
func sed(c call) error {
	o := c.options("[-i] /PATTERN/d [FILE]")
	inPlace := o.BoolP("in-place", "i", false, "")
	if err := o.parse(1, 2); err != nil {
		return err
	}
	script := deleteLines.FindStringSubmatch(o.Arg(0))
	if script == nil {
		return o.unsupported("unknown script %q", o.Arg(0))
	}
	re, err := regexp.Compile(fromPOSIX(script[1], false))
	if err != nil {
		return o.unsupported("%v", err)
	}
	var edited bytes.Buffer
	if *inPlace {
		c.stdout = &edited
		if o.NArg() < 2 {
			return o.unsupported("-i needs a file")
		}
	}
	err = c.eachLine(o.Arg(1), func(line string) error {
		if re.MatchString(line) {
			return nil
		}
		return c.println(line)
	})
	if err != nil || !*inPlace {
		return err
	}
	return os.WriteFile(o.Arg(1), edited.Bytes(), 0o644)
}
