package main

import (
	"bytes"
	"debug/buildinfo"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
)

const rootModule = "github.com/quorate/quorate"

// licenceFile matches the files whose text a licence may require in a binary distribution.
var licenceFile = regexp.MustCompile(`(?i)^(licen[sc]e|unlicense|copying|notice)([.-].*)?$`)

// copyright returns our licence, followed by the licences and notices of all other code in some executables.
func copyright(executables ...string) ([]byte, error) {
	own, err := os.ReadFile("LICENSE")
	if err != nil {
		return nil, fmt.Errorf("%w: run pack at the repository's root", err)
	}
	var modules strings.Builder
	for _, executable := range executables {
		lines, err := modulesOf(executable)
		if err != nil {
			return nil, fmt.Errorf("find the modules of %s: %w", executable, err)
		}
		modules.WriteString(lines)
	}
	out, seen := bytes.NewBuffer(own), map[string]bool{}
	for line := range strings.Lines(modules.String() + "uPlot\t" + filepath.Dir(chartLibrary)) {
		name, dir, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "\t")
		if seen[name] {
			continue
		}
		seen[name] = true
		if err := appendLicences(out, name, dir); err != nil {
			return nil, fmt.Errorf("read the licence of %s: %w", name, err)
		}
	}
	fmt.Fprint(out, "\n==== Protobuf definitions in google/type ====\n\nCopyright Google LLC. Licensed under the Apache License, Version 2.0, whose text is above.\n")
	return out.Bytes(), nil
}

// modulesOf returns a line for each module in an executable, with its name, a tab and its directory.
func modulesOf(executable string) (string, error) {
	info, err := buildinfo.ReadFile(executable)
	if err != nil {
		return "", err
	}
	// The standard library has the same licence as golang.org/x/sys. Distributions move its own copy out of GOROOT.
	list := []string{"list", "-m", "-f", `{{.Path}}{{if eq .Path "golang.org/x/sys"}} and the Go standard library{{end}}` + "\t{{.Dir}}"}
	for _, m := range info.Deps {
		list = append(list, m.Path)
	}
	cmd := exec.Command("go", list...)
	cmd.Dir, cmd.Stderr = filepath.Join(".", strings.TrimPrefix(info.Main.Path, rootModule)), os.Stderr
	lines, err := cmd.Output()
	return string(lines), err
}

func appendLicences(out *bytes.Buffer, name, dir string) error {
	files, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	before := out.Len()
	for _, f := range files {
		if f.IsDir() || !licenceFile.MatchString(f.Name()) {
			continue
		}
		text, err := os.ReadFile(filepath.Join(dir, f.Name()))
		if err != nil {
			return err
		}
		fmt.Fprintf(out, "\n==== %s: %s ====\n\n%s\n", name, f.Name(), bytes.TrimRight(text, "\r\n"))
	}
	if out.Len() == before {
		return fmt.Errorf("%s has no licence file, so it may not be shipped", dir)
	}
	return nil
}

func writeCopyright(out, executable string) error {
	text, err := copyright(executable)
	if err != nil {
		return err
	}
	return os.WriteFile(out, text, 0o644)
}
