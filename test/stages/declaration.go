package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
)

// The tiers. make test runs the first, the gate the first two, and make test-all the first four. Those are
// checks, which end. The last holds searches, which make stress repeats with new seeds.
const (
	quick  = "quick"
	gate   = "gate"
	long   = "long" // of the broker
	dist   = "dist" // packages, images, other platforms and the previous release
	stress = "stress"
)

var tiers = []string{quick, gate, long, dist, stress}

// variants are the ways in which the unit tests are repeated.
var variants = []string{"race", "race:gate", "portable", "mutate", "flakes"}

// A test is a top-level test function, with what its //test: comments declare.
type test struct {
	dir, name   string
	integration bool
	runs        []declaredRun // empty for a unit test that runs with the rest of its package
	omit        []string      // variants
	load        load          // overrides that of its stage, unless light
}

// A declaredRun is one //test:TIER comment.
type declaredRun struct {
	tier string
	args []string
}

var integrationTag = regexp.MustCompile(`(?m)^//go:build .*\bintegration\b`)

// readTests returns the tests of the module at the root of tree.
func readTests(tree fs.FS) (tests []test, err error) {
	err = fs.WalkDir(tree, ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && name != "." && outsideModule(tree, name):
			return fs.SkipDir
		case !strings.HasSuffix(name, "_test.go"):
			return nil
		}
		found, err := readFile(tree, name)
		tests = append(tests, found...)
		return err
	})
	return tests, err
}

func outsideModule(tree fs.FS, dir string) bool {
	_, err := fs.Stat(tree, path.Join(dir, "go.mod"))
	return err == nil || dir == "bin" || path.Base(dir) == "testdata" || path.Base(dir)[0] == '.'
}

func readFile(tree fs.FS, name string) (tests []test, err error) {
	text, err := fs.ReadFile(tree, name)
	if err != nil {
		return nil, err
	}
	file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	integration, unused := integrationTag.Match(text[:file.Package]), len(directives(file.Comments...))
	for _, decl := range file.Decls {
		f, ok := decl.(*ast.FuncDecl)
		if !ok || f.Recv != nil || !strings.HasPrefix(f.Name.Name, "Test") || f.Name.Name == "TestMain" {
			continue
		}
		t := test{dir: path.Dir(name), name: f.Name.Name, integration: integration}
		for _, line := range directives(f.Doc) {
			if err := t.declare(line); err != nil {
				return nil, fmt.Errorf("%s: %s: %w", name, t.name, err)
			}
			unused--
		}
		if len(t.runs) == 0 && (integration || t.load != light) {
			t.runs = []declaredRun{{tier: gate}}
		}
		tests = append(tests, t)
	}
	if unused > 0 {
		return nil, fmt.Errorf("%s: a //test: comment must stand directly above its test", name)
	}
	return tests, nil
}

func directives(groups ...*ast.CommentGroup) (lines []string) {
	for _, g := range groups {
		if g == nil {
			continue
		}
		for _, c := range g.List {
			if line, ok := strings.CutPrefix(c.Text, "//test:"); ok {
				lines = append(lines, line)
			}
		}
	}
	return lines
}

func (t *test) declare(line string) error {
	word, rest, _ := strings.Cut(line, " ")
	args := strings.Fields(rest)
	switch {
	case slices.Contains(tiers, word):
		t.runs = append(t.runs, declaredRun{word, args})
	case line == "alone":
		t.load = alone
	case line == "wide":
		t.load = wide
	case line == "heavy":
		t.load = heavy
	case word == "omit" && !slices.ContainsFunc(args, func(v string) bool { return !slices.Contains(variants, v) }):
		t.omit = append(t.omit, args...)
	default:
		return fmt.Errorf("//test:%s is not a tier %v, alone, wide, heavy, or omit with some of %v", line, tiers, variants)
	}
	return nil
}

// omitted returns a pattern for go test's -skip: the unit tests that declare a tier, or omit the variant by one of its names.
func omitted(tests []test, variant ...string) (string, error) {
	left, kept := map[string]string{}, map[string]string{}
	for _, t := range tests {
		switch {
		case t.integration:
		case len(t.runs) > 0 || slices.ContainsFunc(t.omit, func(v string) bool { return slices.Contains(variant, v) }):
			left[t.name] = t.dir
		default:
			kept[t.name] = t.dir
		}
	}
	names := slices.Sorted(maps.Keys(left))
	for _, name := range names {
		if dir, ok := kept[name]; ok {
			return "", fmt.Errorf("the //test: comment of %s in %s would also leave out the test in %s; rename one", name, left[name], dir)
		}
	}
	return exactly(names), nil
}

func exactly(names []string) string { return "^(" + strings.Join(names, "|") + ")$" }
