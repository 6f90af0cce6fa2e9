// Command apicheck compares the Go packages that the manual names with the last release, and fails
// if a program written against that release may no longer compile. `make api-check` runs it.
//
// released.zip holds the release's type information, so the check needs no git history.
// exceptions.txt lists the incompatible changes that are accepted, each with its reason.
//
// After a release, check out its commit somewhere, remove the exceptions, and run in tools:
//
//	go run ./apicheck -record -module PATH-OF-THE-CHECKOUT
package main

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
)

func main() {
	module := flag.String("module", "..", "root of the module whose packages are read")
	dir := flag.String("dir", "apicheck", "directory that holds "+releaseFile+" and exceptions.txt")
	record := flag.Bool("record", false, "save the module's packages as the last release, instead of checking them")
	flag.Parse()
	if err := run(*module, *dir, *record); err != nil {
		fmt.Fprintln(os.Stderr, "apicheck:", err)
		os.Exit(1)
	}
}

// manualPage names the public packages, in a table under the heading "Go packages".
const manualPage = "docs/formats/versions.md"

var (
	packageTable = regexp.MustCompile(`(?sm)^## Go packages\n.*?^(\|.*?)\n\n`)
	quotedPath   = regexp.MustCompile("`([^`]+)`")
)

// publicPackages returns a pattern for each package that the manual's page promises to keep compatible.
func publicPackages(page []byte) (patterns []string, err error) {
	table := packageTable.FindSubmatch(page)
	if table == nil {
		return nil, fmt.Errorf("%s has no table under the heading Go packages", manualPage)
	}
	for _, path := range quotedPath.FindAllSubmatch(table[1], -1) {
		patterns = append(patterns, "./"+string(path[1]))
	}
	return patterns, nil
}

func run(module, dir string, record bool) error {
	page, err := os.ReadFile(filepath.Join(module, manualPage))
	if err != nil {
		return err
	}
	public, err := publicPackages(page)
	if err != nil {
		return err
	}
	current, err := loadAPI(module, public...)
	if err != nil {
		return err
	}
	if record {
		return current.save(filepath.Join(dir, releaseFile))
	}
	return check(current, dir)
}
