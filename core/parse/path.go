package parse

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"strings"
)

// Stream is the path that stands for standard input or output.
const Stream = "-"

// Path reads a path that no shell may have seen: it removes quotes, and expands ~ and ~user. Variables are not expanded,
// so a path that begins with one is ambiguous. A file that exists under the literal name is never passed over.
func Path(text string) (string, error) { return PathFrom("", text) }

// PathFrom is like Path, but a relative path begins at dir.
func PathFrom(dir, text string) (string, error) {
	if Clean(text) == "" {
		return text, nil
	}
	resolve := func(path string) string {
		if dir == "" || filepath.IsAbs(path) {
			return path
		}
		return filepath.Join(dir, path)
	}
	expanded, err := expandHome(Clean(text))
	literal, meant := resolve(text), resolve(expanded)
	asTyped := Reading{"exactly that name", "./" + text}
	switch {
	case !exists(literal):
	case err == nil && strings.HasPrefix(text, "~") && meant != literal && exists(meant):
		return "", &AmbiguousError{text, Reading{"the one in the home directory", meant}, asTyped}
	default:
		return literal, nil
	}
	if first, _, _ := strings.Cut(expanded, "/"); strings.HasPrefix(first, "$") && !exists(resolve(first)) {
		return "", &AmbiguousError{text, Reading{"the value of " + first, "the full path"}, asTyped}
	}
	return meant, err
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

func expandHome(path string) (string, error) {
	first, _, _ := strings.Cut(path, "/")
	home := first // as in a shell, ~name is an ordinary name unless there is such a user
	if first == "~" {
		var err error
		if home, err = os.UserHomeDir(); err != nil {
			return "", fmt.Errorf("%q begins with ~, but %w: write the full path", path, err)
		}
	} else if name, ok := strings.CutPrefix(first, "~"); ok {
		if u, err := user.Lookup(name); err == nil {
			home = u.HomeDir
		}
	}
	return home + path[len(first):], nil
}

// Open opens a file for reading, or returns standard input for Stream. The file may be a pipe, so open it only once.
func Open(path string) (fs.File, error) {
	switch {
	case path != Stream:
		return os.Open(path)
	case exists(path):
		return nil, &AmbiguousError{path, Reading{"standard input", "/dev/stdin"}, Reading{"the file of that name", "./-"}}
	}
	return unclosed{os.Stdin}, nil
}

// unclosed is a file that belongs to the process, and stays open.
type unclosed struct{ *os.File }

func (unclosed) Close() error { return nil }

// ReadFile returns the text in the file that Open opens, decoded by TextReader.
func ReadFile(path string) ([]byte, error) {
	f, err := Open(path)
	if err != nil {
		return nil, err
	}
	content, err := io.ReadAll(TextReader(f))
	return content, errors.Join(err, f.Close())
}
