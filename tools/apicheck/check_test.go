package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestCheck(t *testing.T) {
	const (
		process = "type Process interface{ PID() int };"
		exit    = "type ExitError struct{ Code int };"
		grown   = "type Process interface{ PID() int; Broken() error };"
		added   = "kit: Process.Broken: added"
	)
	for _, tt := range []struct {
		name, source, exceptions string
		want                     string // part of the error; empty if there is none
	}{
		{name: "unchanged", source: process + exit},
		{name: "new function", source: process + exit + "func New() {}"},
		{name: "new interface method", source: grown + exit, want: added},
		{name: "no longer comparable", source: process + "type ExitError struct{ Code int; words []string }", want: "kit: ExitError: old is comparable, new is not"},
		{name: "removed type", source: process, want: "kit: ExitError: removed"},
		{name: "removed package", want: "kit: package removed"},
		{name: "exception", source: grown + exit, exceptions: "# A reason.\n" + added + "\n"},
		{name: "exception without a reason", source: grown + exit, exceptions: "# A heading.\n\n" + added + "\n", want: "exceptions.txt:3: the exception has no reason"},
		{name: "stale exception", source: process + exit, exceptions: "# A reason.\n" + added + "\n", want: "match no change"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			dir := t.TempDir()
			must(t, apiOf(t, process+exit).save(filepath.Join(dir, releaseFile)))
			must(t, os.WriteFile(filepath.Join(dir, "exceptions.txt"), []byte(tt.exceptions), 0o644))
			err := check(apiOf(t, tt.source), dir)
			if (err == nil) != (tt.want == "") || err != nil && !strings.Contains(err.Error(), tt.want) {
				t.Errorf("got %v, want %q", err, tt.want)
			}
		})
	}
}

func TestCheckNeedsARelease(t *testing.T) {
	if err := check(api{}, t.TempDir()); err == nil || !strings.Contains(err.Error(), releaseFile) {
		t.Errorf("got %v, want an error about %s", err, releaseFile)
	}
}

func TestPublicPackages(t *testing.T) {
	const section = "## Go packages\n\nRun `make`.\n\n| for | packages |\n|---|---|\n| x | `a`, `a/b` |\n| y | `c` |\n\n"
	const other = "## Other\n\n| `d` |\n\n"
	got, err := publicPackages([]byte(other + section + other))
	must(t, err)
	if want := "./a ./a/b ./c"; strings.Join(got, " ") != want {
		t.Errorf("got %q, want %s", got, want)
	}
	if got, err := publicPackages([]byte(other)); err == nil {
		t.Errorf("got %q without the section, want an error", got)
	}
}

// apiOf returns an API with the declarations in package conformance, or an empty API if there are none.
func apiOf(t *testing.T, declarations string) api {
	t.Helper()
	if declarations == "" {
		return api{}
	}
	fset := token.NewFileSet()
	file, err := parser.ParseFile(fset, "kit.go", "package kit;"+declarations, 0)
	must(t, err)
	pkg, err := new(types.Config).Check(modulePrefix+"kit", fset, []*ast.File{file}, nil)
	must(t, err)
	return api{pkg.Path(): pkg}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
