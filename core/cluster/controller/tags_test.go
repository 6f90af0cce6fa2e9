package controller

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

// The tagged fields are declared beside their uses. Two with one number would silently overwrite each other.
func TestTagsAreDistinct(t *testing.T) {
	names, _ := filepath.Glob("*.go") // the pattern is valid
	declaration, taken := regexp.MustCompile(`(\w+Tag) += (\d+)`), map[string]string{}
	for _, name := range names {
		source, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range declaration.FindAllStringSubmatch(string(source), -1) {
			if other, ok := taken[m[2]]; ok {
				t.Errorf("%s and %s are both %s", other, m[1], m[2])
			}
			taken[m[2]] = m[1]
		}
	}
	if len(taken) == 0 {
		t.Error("found no tags")
	}
}
