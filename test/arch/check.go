package arch

import (
	"fmt"
	"slices"
	"strings"
)

// rule forbids the packages in from to import those in to.
type rule struct {
	from, to paths
	tests    bool // the rule applies to test files too
	because  string
}

// paths is a set of packages. "a" stands for a and everything below it, "a/" only for what is below it, and "!a" takes
// a out of the set.
type paths []string

func (p paths) has(path string) (found bool) {
	for _, entry := range p {
		if folder, excluded := strings.CutPrefix(entry, "!"); under(path, folder) {
			found = !excluded
		}
	}
	return found
}

// Check returns every violation in the tree, one sentence each.
func Check(tree Tree) []string {
	var out []string
	for _, i := range tree.Imports {
		if why := whyForbidden(i); why != "" {
			out = append(out, fmt.Sprintf("%s: %s must not import %s: %s", i.Where, i.From, i.To, why))
		}
	}
	for _, p := range tree.Packages {
		if rank(p.Path) < 0 {
			out = append(out, p.Path+" is in none of the folders of test/arch/rules.go: see docs/architecture.md for where it belongs")
		}
		if n := len(p.Comments); n != 1 {
			out = append(out, fmt.Sprintf("%s: %d package comments %v, want exactly one that says what the package is for", p.Path, n, p.Comments))
		}
	}
	slices.Sort(out)
	return out
}

// whyForbidden returns the reason against an import, or "".
func whyForbidden(i Import) string {
	for _, r := range rules {
		if (r.tests || !i.Test) && r.from.has(i.From) && r.to.has(i.To) {
			return r.because
		}
	}
	if i.Test {
		return ""
	}
	if from, to := rank(i.From), rank(i.To); from >= 0 && to > from {
		return fmt.Sprintf("%s is above %s", order[to], order[from])
	}
	for _, folder := range apart {
		if from, to := childOf(folder, i.From), childOf(folder, i.To); from != "" && to != "" && from != to && apart.has(i.To) {
			return fmt.Sprintf("the children of %s do not import each other", folder)
		}
	}
	return ""
}

// rank returns the position of a package's folder in order, or -1.
func rank(path string) int {
	return slices.IndexFunc(order, func(folder string) bool { return under(path, folder) })
}

// childOf returns the name of the child of folder that contains path, or "".
func childOf(folder, path string) string {
	rest, ok := strings.CutPrefix(path, folder+"/")
	if !ok {
		return ""
	}
	child, _, _ := strings.Cut(rest, "/")
	return child
}

// under reports whether path is folder or one of its descendants.
func under(path, folder string) bool {
	return path == folder || strings.HasPrefix(path, strings.TrimSuffix(folder, "/")+"/")
}
