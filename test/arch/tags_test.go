package arch

import (
	"regexp"
	"testing"
)

// Many features add a tagged field to the same heartbeat or registration. One that reuses a number silently replaces another.
func TestTaggedFieldsOfTheControllerDiffer(t *testing.T) {
	declaration := regexp.MustCompile(`(\w+Tag) += (\d+)`)
	names := map[string]string{} // by number
	for file, source := range filesBelow(t, ".go", "core/cluster", "core/adminclient") {
		for _, m := range declaration.FindAllStringSubmatch(source, -1) {
			if other, taken := names[m[2]]; taken {
				t.Errorf("%s: %s and %s are both %s", file, m[1], other, m[2])
			}
			names[m[2]] = m[1]
		}
	}
	if len(names) == 0 {
		t.Error("found no tagged field")
	}
}
