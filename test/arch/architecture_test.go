package arch

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var (
	diagram   = regexp.MustCompile("(?s)```.*?```")
	paragraph = regexp.MustCompile(`\n\n|\n\d+\. `)
	link      = regexp.MustCompile(`\]\(([^)#]+)`)
	codeSpan  = regexp.MustCompile("`([^`=]+)`|`[^`]+`") // a setting with its value is not captured
)

// Everything in code style on the architecture page is a path from the root of the repository, or is declared
// in a Go file that the same paragraph or step links to.
func TestArchitecturePageMatchesTheCode(t *testing.T) {
	page, err := os.ReadFile("../../docs/architecture.md")
	if err != nil {
		t.Fatal(err)
	}
	symbols := 0
	for _, text := range paragraph.Split(diagram.ReplaceAllString(string(page), ""), -1) {
		declared := map[string]bool{}
		for _, m := range link.FindAllStringSubmatch(text, -1) {
			path := filepath.Join("../../docs", m[1])
			if _, err := os.Stat(path); err != nil {
				t.Errorf("broken link: %v", err)
			} else if strings.HasSuffix(path, ".go") {
				addDeclarations(t, declared, path)
			}
		}
		for _, m := range codeSpan.FindAllStringSubmatch(text, -1) {
			if declared[m[1]] {
				symbols++
			} else if _, err := os.Stat(filepath.Join("../..", m[1])); err != nil {
				t.Errorf("%s is neither a path nor declared in a file that its paragraph links to", m[0])
			}
		}
	}
	if symbols == 0 {
		t.Error("the page names no functions")
	}
}

// addDeclarations adds a file's types, functions and methods, the latter as Type.method.
func addDeclarations(t *testing.T, declared map[string]bool, path string) {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	for node := range ast.Preorder(file) {
		switch d := node.(type) {
		case *ast.TypeSpec:
			declared[d.Name.Name] = true
		case *ast.FuncDecl:
			name := d.Name.Name
			if d.Recv != nil {
				name = strings.TrimPrefix(types.ExprString(d.Recv.List[0].Type), "*") + "." + name
			}
			declared[name] = true
		}
	}
}
