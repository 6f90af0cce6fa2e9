package main

import (
	"archive/zip"
	"bytes"
	"errors"
	"fmt"
	"go/token"
	"go/types"
	"maps"
	"os"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/gcexportdata"
	"golang.org/x/tools/go/packages"
)

// api holds the importable packages of one version, by import path.
type api map[string]*types.Package

// loadAPI compiles the packages of a module that match the patterns.
func loadAPI(module string, patterns ...string) (api, error) {
	loaded, err := packages.Load(&packages.Config{Dir: module, Mode: packages.NeedName | packages.NeedTypes}, patterns...)
	if err != nil {
		return nil, fmt.Errorf("load the packages of %s: %w", module, err)
	}
	a := api{}
	for _, p := range loaded {
		if len(p.Errors) > 0 {
			return nil, fmt.Errorf("load %s: %w", p.ID, p.Errors[0])
		}
		a[p.PkgPath] = p.Types
	}
	return a, nil
}

// save writes a zip file with the export data of each package, named by its import path.
func (a api) save(file string) error {
	var buf bytes.Buffer
	archive := zip.NewWriter(&buf)
	for _, path := range slices.Sorted(maps.Keys(a)) {
		w, err := archive.Create(path)
		if err == nil {
			// An empty file set leaves out source positions, which name the checkout.
			err = gcexportdata.Write(w, token.NewFileSet(), a[path])
		}
		if err != nil {
			return fmt.Errorf("export %s: %w", path, err)
		}
	}
	if err := archive.Close(); err != nil {
		return err
	}
	return os.WriteFile(file, buf.Bytes(), 0o644)
}

// readAPI reads a file written by save.
func readAPI(file string) (api, error) {
	archive, err := zip.OpenReader(file)
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", file, err)
	}
	defer archive.Close()
	a, fset, imports := api{}, token.NewFileSet(), map[string]*types.Package{}
	for _, f := range archive.File {
		r, err := f.Open()
		if err == nil {
			a[f.Name], err = gcexportdata.Read(r, fset, imports, f.Name)
			err = errors.Join(err, r.Close())
		}
		if err != nil {
			return nil, fmt.Errorf("read %s in %s: %w; record the release again with -record", f.Name, file, err)
		}
	}
	return a, nil
}

// brokenBy returns the changes in next that can break a program written against a, a line each.
func (a api) brokenBy(next api) (changes []string) {
	for _, path := range slices.Sorted(maps.Keys(a)) {
		name := strings.TrimPrefix(path, modulePrefix)
		if next[path] == nil {
			changes = append(changes, name+": package removed")
			continue
		}
		for _, c := range apidiff.Changes(a[path], next[path]).Changes {
			if !c.Compatible {
				changes = append(changes, name+": "+c.Message)
			}
		}
	}
	return changes
}

// modulePrefix is left out of reports, to keep them short.
const modulePrefix = "github.com/quorate/quorate/"
