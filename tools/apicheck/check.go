package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// releaseFile holds the packages of the last release.
const releaseFile = "released.zip"

// check compares current with the release in dir. An incompatible change that is not an
// exception is an error, and so is an exception that matches no change.
func check(current api, dir string) error {
	released, err := readAPI(filepath.Join(dir, releaseFile))
	if err != nil {
		return err
	}
	changes := released.brokenBy(current)
	file := filepath.Join(dir, "exceptions.txt")
	exceptions, err := readExceptions(file)
	if err != nil {
		return err
	}
	return errors.Join(
		listError(without(changes, exceptions), "these changes break programs written against the last release; undo them, or list them with a reason in "+file),
		listError(without(exceptions, changes), "these exceptions match no change; remove them from "+file),
	)
}

// readExceptions reads paragraphs that each hold a reason, in lines that begin with #, followed by
// the changes that it excuses.
func readExceptions(file string) (exceptions []string, err error) {
	content, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	hasReason := false
	for n, line := range strings.Split(string(content), "\n") {
		switch line = strings.TrimSpace(line); {
		case line == "":
			hasReason = false
		case strings.HasPrefix(line, "#"):
			hasReason = true
		case !hasReason:
			return nil, fmt.Errorf("%s:%d: the exception has no reason; give one in a comment above it", file, n+1)
		default:
			exceptions = append(exceptions, line)
		}
	}
	return exceptions, nil
}

func without(lines, others []string) []string {
	return slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return slices.Contains(others, line) })
}

// listError returns an error that shows the lines under a heading, or nil if there are none.
func listError(lines []string, heading string) error {
	if len(lines) == 0 {
		return nil
	}
	return fmt.Errorf("%s:\n\t%s", heading, strings.Join(lines, "\n\t"))
}
