// Command apicheck compares the public Go packages with those of every released commit, and fails
// if a program written against a release may no longer compile. `make api-check` runs it.
//
// released/COMMIT.zip holds the type information of one release, so the check needs no git history.
// exceptions.txt lists the incompatible changes that are accepted, each with its reason.
//
// To add a release, check out its commit somewhere and run, in tools:
//
//	go run ./apicheck -record COMMIT -module PATH-OF-THE-CHECKOUT
package main

import (
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

func main() {
	module := flag.String("module", "..", "root of the module whose packages are read")
	dir := flag.String("dir", "apicheck", "directory that holds released/ and exceptions.txt")
	release := flag.String("record", "", "save the module's packages as this release, instead of checking them")
	flag.Parse()
	if err := run(*module, *dir, *release); err != nil {
		fmt.Fprintln(os.Stderr, "apicheck:", err)
		os.Exit(1)
	}
}

// public lists the folders whose packages other modules may import.
var public = []string{"consensus", "protocol", "plugins", "test/quoratetest"}

// patterns returns the patterns of the public packages. An older release lacks some of the folders.
func patterns(module string) (all []string) {
	for _, folder := range public {
		if _, err := os.Stat(filepath.Join(module, folder)); !errors.Is(err, fs.ErrNotExist) {
			all = append(all, "./"+folder+"/...")
		}
	}
	return all
}

func run(module, dir, release string) error {
	current, err := loadAPI(module, patterns(module)...)
	if err != nil {
		return err
	}
	if release != "" {
		return current.save(filepath.Join(dir, "released", release+".zip"))
	}
	return check(current, dir)
}
