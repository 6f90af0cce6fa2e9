package main

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"go/token"
	"slices"
	"strings"
)

// A mutant is one change to one operator.
type mutant struct {
	id       int
	position token.Position
	function string
	checksum string // hash of the function's source
	// key names the mutant without a line number: "Log.trim: n [< to <=] limit".
	// The keys of duplicates within a function end in " #2", " #3" and so on.
	key string
}

// inFiles returns the mutants in a comma-separated list of files, or all mutants if the list is empty.
func inFiles(mutants []mutant, pkg *goPackage, list string) ([]mutant, error) {
	if list == "" {
		return mutants, nil
	}
	files := strings.Split(list, ",")
	for _, name := range files {
		if !slices.Contains(pkg.GoFiles, name) {
			return nil, fmt.Errorf("%q is not one of the package's source files: %s", name, strings.Join(pkg.GoFiles, ", "))
		}
	}
	return slices.DeleteFunc(slices.Clone(mutants), func(m mutant) bool {
		return !slices.Contains(files, m.position.Filename)
	}), nil
}

// sample returns n of the mutants, in their original order. It ranks them by a hash of
// their keys, so that an edit to the package changes little of the sample.
func sample(mutants []mutant, n, seed int) []mutant {
	if n <= 0 || n >= len(mutants) {
		return mutants
	}
	rank := func(m mutant) string { return checksum(fmt.Sprint(seed, " ", m.key)) }
	mutants = slices.Clone(mutants)
	slices.SortFunc(mutants, func(a, b mutant) int { return cmp.Compare(rank(a), rank(b)) })
	slices.SortFunc(mutants[:n], func(a, b mutant) int { return cmp.Compare(a.id, b.id) })
	return mutants[:n]
}

func checksum(s string) string { return fmt.Sprintf("%.8x", sha256.Sum256([]byte(s))) }
