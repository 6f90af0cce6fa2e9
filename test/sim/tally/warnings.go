package tally

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
)

// simulated is the folders whose code the simulation runs. It replaces most of core/node, and asks nothing of core/ops.
var simulated = []string{"core/broker", "core/cluster", "core/coordinator", "core/kafka", "core/replication", "core/storage"}

// A warning is a call that logs a constant message at the level Warn or Error.
type warning struct {
	at      token.Position
	message string
}

// PrintUnreached lists the broker's warnings that no seed has logged. module is the root of the repository.
func (t Tally) PrintUnreached(w io.Writer, module fs.FS) error {
	all, err := readWarnings(module)
	if err != nil {
		return fmt.Errorf("find the broker's warnings: %w", err)
	}
	logged := map[string]bool{}
	for _, b := range t {
		for _, message := range b.Logged {
			logged[message] = true
		}
	}
	unreached := slices.DeleteFunc(slices.Clone(all), func(each warning) bool { return logged[each.message] })
	fmt.Fprintf(w, "\nno seed has reached %d of the broker's %d warnings and errors:\n", len(unreached), len(all))
	for _, each := range unreached {
		fmt.Fprintf(w, "  %s:%d: %s\n", each.at.Filename, each.at.Line, each.message)
	}
	return nil
}

func readWarnings(module fs.FS) (all []warning, err error) {
	for _, root := range simulated {
		err := fs.WalkDir(module, root, func(name string, _ fs.DirEntry, err error) error {
			if err != nil || !isProduct(name) {
				return err
			}
			found, err := warningsIn(module, name)
			all = append(all, found...)
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}

// isProduct reports whether a file is Go code, and neither a test nor part of a package for tests, such as disktest.
func isProduct(name string) bool {
	return path.Ext(name) == ".go" && !strings.HasSuffix(name, "_test.go") && !strings.HasSuffix(path.Dir(name), "test")
}

func warningsIn(module fs.FS, name string) (found []warning, err error) {
	text, err := fs.ReadFile(module, name)
	if err != nil {
		return nil, err
	}
	positions := token.NewFileSet()
	file, err := parser.ParseFile(positions, name, text, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	for node := range ast.Preorder(file) {
		if message, ok := messageOf(node); ok {
			found = append(found, warning{positions.Position(node.Pos()), message})
		}
	}
	return found, nil
}

// messageOf returns the message of a call such as log.Warn("message", ...).
func messageOf(node ast.Node) (message string, ok bool) {
	call, ok := node.(*ast.CallExpr)
	if !ok || len(call.Args) == 0 {
		return "", false
	}
	method, ok := call.Fun.(*ast.SelectorExpr)
	if !ok || (method.Sel.Name != "Warn" && method.Sel.Name != "Error") {
		return "", false
	}
	literal, ok := call.Args[0].(*ast.BasicLit)
	if !ok {
		return "", false
	}
	message, err := strconv.Unquote(literal.Value)
	return message, err == nil
}
