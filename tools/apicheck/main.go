// Command apicheck compares the public Go packages with those of the last release, and fails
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

// public matches the packages that other modules may import. A pattern whose folder is missing is an error.
var public = []string{"./consensus/...", "./protocol/...", "./plugins/...", "./test/quoratetest/..."}

func run(module, dir string, record bool) error {
	current, err := loadAPI(module, public...)
	if err != nil {
		return err
	}
	if record {
		return current.save(filepath.Join(dir, releaseFile))
	}
	return check(current, dir)
}
