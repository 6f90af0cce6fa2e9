package main

import (
	"bytes"
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

//go:embed switches/switches.go
var switches string

// listing is the output of "go list" for a package.
type listing struct {
	Dir, ImportPath, Name, Export string
	GoFiles                       []string
}

// goPackage is a type-checked package without its tests.
type goPackage struct {
	listing
	fset    *token.FileSet
	syntax  []*ast.File // in the order of GoFiles
	sources []string    // in the order of GoFiles
	info    types.Info
}

func load(ctx context.Context, dir string) (*goPackage, error) {
	out, err := goCommand(ctx, dir, "list", "-deps", "-export", "-json=Dir,ImportPath,Name,Export,GoFiles")
	if err != nil {
		return nil, err
	}
	pkg := &goPackage{fset: token.NewFileSet(), info: types.Info{Types: map[ast.Expr]types.TypeAndValue{}}}
	exports := map[string]string{}
	for dec := json.NewDecoder(bytes.NewReader(out)); dec.More(); {
		var l listing
		if err := dec.Decode(&l); err != nil {
			return nil, fmt.Errorf("decode the output of go list: %w", err)
		}
		exports[l.ImportPath] = l.Export
		pkg.listing = l // A package is listed after its dependencies.
	}
	for _, name := range pkg.GoFiles {
		source, err := os.ReadFile(filepath.Join(pkg.Dir, name))
		if err != nil {
			return nil, err
		}
		file, err := parser.ParseFile(pkg.fset, name, source, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		pkg.syntax = append(pkg.syntax, file)
		pkg.sources = append(pkg.sources, string(source))
	}
	config := types.Config{Importer: importer.ForCompiler(pkg.fset, "gc", func(path string) (io.ReadCloser, error) {
		return os.Open(exports[path])
	})}
	if _, err := config.Check(pkg.ImportPath, pkg.fset, pkg.syntax, &pkg.info); err != nil {
		return nil, err
	}
	return pkg, nil
}

// build compiles the package's tests with sources in place of its files, and returns the
// path of the binary. It writes only to the work directory.
func build(ctx context.Context, pkg *goPackage, sources map[string]string, mutants int, work string) (string, error) {
	sources = maps.Clone(sources)
	sources["mutate_switches.go"] = strings.NewReplacer(
		"package switches", "package "+pkg.Name,
		"mutateCount = 0", fmt.Sprint("mutateCount = ", mutants),
	).Replace(switches)
	replace := map[string]string{}
	for name, source := range sources {
		path := filepath.Join(work, name)
		if err := os.WriteFile(path, []byte(source), 0o600); err != nil {
			return "", err
		}
		replace[filepath.Join(pkg.Dir, name)] = path
	}
	overlay, path := filepath.Join(work, "overlay.json"), filepath.Join(work, pkg.Name+".test")
	if err := writeJSON(overlay, map[string]any{"Replace": replace}); err != nil {
		return "", err
	}
	if _, err := goCommand(ctx, pkg.Dir, "test", "-c", "-vet=off", "-ldflags=-w", "-overlay", overlay, "-o", path); err != nil {
		return "", err
	}
	if _, err := os.Stat(path); err != nil {
		return "", fmt.Errorf("the package has no tests: %w", err)
	}
	return path, nil
}

func goCommand(ctx context.Context, dir string, args ...string) ([]byte, error) {
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Dir, cmd.Stderr = dir, &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go %s: %w\n%s", args[0], err, &stderr)
	}
	return out, nil
}
